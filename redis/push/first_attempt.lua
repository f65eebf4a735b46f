-- Claims that skip the retries of a Pub/Sub subscription, so that messages
-- which its endpoint rejects cannot keep the others waiting.

local FirstAttempt = ...
local FifoDue, Context = require('fifo.due'), require('lib.context')
local Lib, Key = require('lib.lib'), require('queue.key')
local Keys, Limits = require('queue.keys'), require('queue.limits')
local Clock, Receive = require('lib.clock'), require('queue.receive')
local ReceiveDue, Reply = require('queue.receive_due'), require('queue.reply')
local State = require('queue.state')
local call, sub, max = redis.call, string.sub, math.max

local PAGE = 100                    -- ordering keys inspected per call


-- Moves the first ready group without redeliveries to the front.  Returns
-- whether there is one, or nil if the search must continue in another call.
-- Groups become ready with the current time as their score, so the search
-- resumes at the score in the record's field nc, unless the clock went back.
local function promote_new_group(queue, record_key, now)
    local ready = queue[Key.ready_groups]
    local from = call('HGET', record_key, 'nc') or '0'

    if Clock.is_ahead(from - 1, now) then
        from = '0'
    end

    local page = call('ZRANGEBYSCORE', ready, from,
                      Lib.text(now + Clock.TOLERANCE), 'WITHSCORES',
                      'LIMIT', '0', PAGE)

    for index = 1, #page, 2 do
        local record = call('HGET', queue[Key.groups], page[index]) or ''

        if sub(record, -2) ~= ':d' then
            call('HSET', record_key, 'nc', page[index + 1])
            call('ZADD', ready, '0', page[index])

            return true
        end
    end

    if #page < 2 * PAGE then
        call('HSET', record_key, 'nc', page[#page] or from)
        return false
    end

    call('HSET', record_key, 'nc',
         Lib.text(max(tonumber(page[#page]), from + 1)))
end


local function receive_ordered(queue, fields, claim, visibility, now,
                               record_key)
    if now >= tonumber(fields[3]) then
        FifoDue.catch_up_fifo(queue, now, Limits.PACK)
        queue, fields = State.reread(queue)
    end

    local is_found = promote_new_group(queue, record_key, now)

    if is_found then
        return Receive.receive(queue, fields, claim.max, claim.token, visibility,
                               claim.wait, now)
    end

    if is_found == false then
        return Reply.nothing(queue, claim, now, now)
    end
end


-- Receives one message that was never delivered.  Returns the reply of a
-- receive, or nothing if the call must be repeated.  fields are those of
-- State.read().
function FirstAttempt.receive_first_attempt(subscription, queue, fields, token,
                                            visibility, now)
    local claim = { max = 1, token = token, wait = 1, new_only = true }

    Context.pull_bytes = Lib.PULL

    if queue.fifo then
        return receive_ordered(queue, fields, claim, visibility, now,
                               Keys.subscription(queue.root, subscription.k))
    end

    return ReceiveDue.receive_claim(queue, fields, claim, visibility, now)
end
