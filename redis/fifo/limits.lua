-- Applies maxBacklog and the project's limit to a send to a FIFO queue, after
-- its duplicates have been removed.

local FifoLimits = ...
local Context, Quota = require('lib.context'), require('lib.quota')
local Admission = require('queue.admission')

local MESSAGE_OVERHEAD = 800    -- bytes that a project is charged per message


-- Returns an error if the queue or its project has no room for the messages.
function FifoLimits.check(queue, state, messages)
    local room = state.max_backlog and state.max_backlog - state.stored

    if room and #messages > room then
        return Admission.queue_full(queue, state.max_backlog, room, #messages)
    end

    if not Context.limit then
        return false
    end

    local bytes = #messages * MESSAGE_OVERHEAD

    for index = 1, #messages do
        local message = messages[index]

        bytes = bytes + #message.body + #message.attributes + #message.group
                + #message.key
    end

    return Quota.admit(queue.root, bytes)
end
