-- The reply of receive.

local Reply = ...
local Keys = require('queue.keys')
local max = math.max

-- Positions in the reply.
Reply.WAIT, Reply.NEXT, Reply.WORDS, Reply.MESSAGES = 3, 4, 5, 6


-- The nils reserve space for ten messages.
function Reply.new(queue, claim)
    return { queue.q, queue.number, claim.wait, -1, '',
             nil, nil, nil, nil, nil, nil, nil, nil, nil, nil }
end


-- Completes a reply without messages.  retry_at may be nil.
function Reply.empty(queue, reply, retry_at, now)
    if reply[Reply.WAIT] > 0 then
        Keys.wait(queue)
    end

    reply[Reply.NEXT] = retry_at and max(1, retry_at - now) or -1

    return reply
end
