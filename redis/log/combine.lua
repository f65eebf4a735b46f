-- Logs: runs coalesced pushes or acks as one operation, so that they share
-- their reads and writes.

-- Returns a handler for L.register_coalesced().
--
-- plan(context, requests) decides without writing.  It returns the replies, or
-- nothing and an error.  write(context) then stores the result.  If requests
-- cannot be planned together, each runs alone and gets its own result.
function L.log_combined(plan, write)
    local separately = L.each_request(function(root, request)
        local context = L.log_call(root)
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

        local context = L.log_call(root)

        context.combined = true

        local succeeded, replies = pcall(plan, context, requests)

        if not (succeeded and replies) then
            L.work = 0
            return separately(root, requests)
        end

        write(context)

        for index = 1, #requests do
            requests[index].reply = replies[index]
        end
    end
end
