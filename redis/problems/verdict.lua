-- The record VERDICT of a reply: a queue's problems, and what nginx needs to add its
-- own.

local Verdict = ...
local Lib, Rules = require('lib.lib'), require('problems.rules')

local ERROR, FIRST = 0, 0       -- a severity, and the order within it


-- queue is the result of Facts.read(), and the optional shared that of Shared.problem().
-- Returns reply.
function Verdict.append(reply, queue, shared)
    local change, found = queue.change_per_minute, {}

    Lib.append(reply, queue.id, queue.topic, queue.push and 1 or 0, queue.last_expired,
               change and 1 or 0, math.floor((change or 0) * 10 + 0.5), 0)

    local count_at = #reply

    if shared then
        reply[count_at] = 1
        Lib.append(reply, shared.code, shared.title, ERROR, FIRST, 'shared', shared.message,
                   shared.advice, 0)
    end

    for order, row in ipairs(Rules.LIST) do
        local code, title, severity, rule, scope = unpack(row)
        local message, advice, own_scope = rule(queue, found)

        if message then
            found[code], reply[count_at] = true, reply[count_at] + 1
            Lib.append(reply, code, title, severity, order, own_scope or scope or '',
                       message, advice, row.is_minor and row.is_minor(queue) and 1 or 0)
        end
    end

    return reply
end
