-- Logs: runs coalesced pushes or acks as one operation, so that they share
-- their reads and writes.

local Combine = ...
local Coalesce, Context = require('lib.coalesce'), require('lib.context')
local Log = require('log.log')


-- Returns the handler of a coalesced function.
--
-- plan(context, requests) decides without writing.  It returns the replies, or
-- nothing and an error.  write(context) then stores the result.  If requests
-- cannot be planned together, each runs alone and gets its own result.
function Combine.combined(plan, write)
    local separately = Coalesce.each_request(function(root, request)
        local context = Log.call(root)
        local replies, failure = plan(context, { request })

        if not replies then
            return failure
        end

        write(context)

        return replies[1]
    end)

    return function(root, requests)
        if not requests[2] then
            return separately(root, requests)
        end

        local context = Log.call(root)

        context.combined = true

        local succeeded, replies = pcall(plan, context, requests)

        if not (succeeded and replies) then
            Context.work = 0
            return separately(root, requests)
        end

        write(context)

        for index = 1, #requests do
            requests[index].reply = replies[index]
        end
    end
end
