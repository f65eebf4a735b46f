-- Runs the concurrent requests of one project in one function call.  The other
-- half is ngx_queues_store_coalesce.c.
--
-- A request is the array of its arguments.  A handler, run(root, requests),
-- sets request.reply of each to a string, an integer, an error or an array.  If
-- it raises an error, every request without a reply gets that error, so it must
-- set a successful reply only after the request's last write.
--
-- Once L.spent(), a handler may leave requests after the first without a reply
-- and without any effect.  The worker sends those again, one per call.

do
    local DEFERRED, INTEGER = -1, -2


    local function error_reply(problem)
        return type(problem) == 'table' and problem or { err = problem }
    end


    -- Returns the requests in order, and the lists of them that run together.
    local function split(args, by_resource)
        local counts, first = args[1], 2
        local requests, groups, group_of = {}, {}, {}

        for index = 1, #counts do
            local last = first + byte(counts, index) - 1
            local request = { reply = false, unpack(args, first, last) }
            local resource = by_resource and request[1] or ''
            local group = group_of[resource]

            if group then
                group[#group + 1] = request
            else
                group = { request }
                group_of[resource], groups[#groups + 1] = group, group
            end

            requests[index], first = request, last + 1
        end

        return first == #args + 1 and requests, groups
    end


    -- Redis converts a flat array much faster than nested ones.
    local function join(requests)
        local flat, size = {}, 0

        for index = 1, #requests do
            local reply = requests[index].reply
            local kind = type(reply)

            size = size + 1

            if kind == 'table' and not reply.err then
                local length = #reply

                flat[size] = length

                for position = 1, length do
                    flat[size + position] = reply[position]
                end

                size = size + length

            elseif kind == 'number' then
                flat[size], flat[size + 1], size = INTEGER, reply, size + 1

            else
                flat[size] = reply or DEFERRED
            end
        end

        return flat
    end


    -- Registers NAME, which takes one request, and NAME_many.  If by_resource
    -- is set, run is called once for each distinct first argument.
    --
    -- Arguments of NAME_many: a string with one byte per request, its number of
    -- arguments; then all arguments.  Reply, for each request: a string; an
    -- error; the length of an array and its elements; -2 and an integer; or -1
    -- if the request did not run.
    function L.register_coalesced(name, flags, run, by_resource)
        L.register(name, flags, function(root, request)
            run(root, { request })

            return request.reply
        end)

        L.register(name .. '_many', flags, function(root, args)
            local requests, groups

            if args[1] then
                requests, groups = split(args, by_resource)
            end

            if not requests then
                return L.wrong(name .. '_many')
            end

            for index = 1, #groups do
                L.repaired = false

                local succeeded, problem = pcall(run, root, groups[index])

                if not succeeded then
                    for _, request in ipairs(groups[index]) do
                        request.reply = request.reply or error_reply(problem)
                    end
                end

                if L.spent() then
                    break
                end
            end

            return join(requests)
        end)
    end


    -- Counts the strings of an array reply towards the work limit of the call.
    function L.spend_reply(reply)
        local bytes = 0

        for index = 1, type(reply) == 'table' and #reply or 0 do
            if type(reply[index]) == 'string' then
                bytes = bytes + #reply[index]
            end
        end

        L.work = L.work + bytes
    end


    -- Returns what serve(root, request) returns, or the error that it raises.
    function L.reply_of(serve, root, request)
        local succeeded, reply = pcall(serve, root, request)

        return succeeded and reply or error_reply(reply)
    end


    -- Returns a handler for requests that share no writes.  serve(root, request)
    -- returns the reply, which must not be a reused table.
    function L.each_request(serve)
        return function(root, requests)
            if not requests[2] then
                requests[1].reply = serve(root, requests[1])
                return
            end

            for _, request in ipairs(requests) do
                request.reply = L.reply_of(serve, root, request)
                L.spend_reply(request.reply)

                if L.spent() then
                    return
                end
            end
        end
    end
end
