-- Runs the concurrent requests of one project in one function call.  The other
-- half is ngx_queues_store_coalesce_batch.c.
--
-- A request is the array of its arguments.  A handler, run(root, requests),
-- sets request.reply of each to a string, an integer, an error or an array.  If
-- it raises an error, every request without a reply gets that error, so it must
-- set a successful reply only after the request's last write.
--
-- Once Context.spent(), a handler may leave requests after the first without a
-- reply and without any effect.  The worker sends those again, one per call.
--
-- The worker can merge requests that differ only in their last argument.  Their
-- values become further arguments or, separated by spaces, a single one.
-- request.merged is their number.  Each takes its part of the request's reply.

local Coalesce = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Report = require('lib.report')
local new_list, byte, find = Lib.new_list, string.byte, string.find
local sub, table_insert = string.sub, table.insert

local DEFERRED, INTEGER, SHARED = -1, -2, -3


local function error_reply(problem)
    return type(problem) == 'table' and problem or { err = problem }
end

Coalesce.error_reply = error_reply


-- Returns the requests, or nothing if the counts are wrong.
local function split(args)
    local counts, first = { byte(args[1] or '', 1, -1) }, 2
    local requests, size = new_list(#counts), 0

    for index = 1, #counts do
        local last = first + counts[index] - 1

        if last < first and size > 0 then
            requests[size].merged = (requests[size].merged or 1) + 1
        else
            size = size + 1
            requests[size] = { reply = false, unpack(args, first, last) }
            first = last + 1
        end
    end

    return first == #args + 1 and requests[1] and requests
end


local function group_by_resource(requests)
    local resource, same = requests[1][1], 1

    while requests[same + 1] and requests[same + 1][1] == resource do
        same = same + 1
    end

    if same == #requests then
        return { { unpack(requests) } }     -- Coalesce.divide() changes a group
    end

    local groups, group_of = new_list(#requests), {}

    for index = 1, #requests do
        local request = requests[index]
        local group = group_of[request[1] or '']

        if group then
            group[#group + 1] = request
        else
            group = { request }
            group_of[request[1] or ''], groups[#groups + 1] = group, group
        end
    end

    return groups
end


-- Redis converts a flat array much faster than nested ones.  flat is a used
-- table to overwrite; the reply ends at the first nil.
local function join(requests, flat)
    local size, index, request = 0, 1, requests[1]

    while request do
        local reply = request.reply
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

        for _ = 2, request.merged or 1 do
            flat[size + 1], size = SHARED, size + 1
        end

        request = request.rest

        if not request then
            index = index + 1
            request = requests[index]
        end
    end

    flat[size + 1] = nil

    return flat
end


-- Returns the function NAME, which takes one request.
function Coalesce.one_request(run)
    local requests = {}                 -- reused, which saves an allocation

    return function(root, request)
        requests[1] = request
        run(root, requests)
        requests[1] = false

        return request.reply
    end
end


-- Returns the function NAME_many.  If by_resource is set, run is called once for
-- each distinct first argument.
--
-- Arguments of NAME_many: a string with one byte per request, its number of
-- arguments, or 0 if it is merged into the previous one; then all arguments.
-- Reply, for each request: a string; an error; the length of an array and
-- its elements; -2 and an integer; -1 if the request did not run; or -3 if
-- it shares the previous reply.
function Coalesce.many_requests(name, run, by_resource)
    return function(root, args)
        local requests = split(args)

        if not requests then
            return Report.wrong(name .. '_many')
        end

        local groups = by_resource and group_by_resource(requests)
                       or { requests }

        for index = 1, #groups do
            Context.repaired = false

            local succeeded, problem = pcall(run, root, groups[index])

            if not succeeded then
                for _, request in ipairs(groups[index]) do
                    request.reply = request.reply or error_reply(problem)
                end
            end

            if Context.spent() then
                break
            end
        end

        return join(requests, args)
    end
end


-- Keeps at most count merged requests in requests[index], and inserts the
-- others after it.  Only for values in a single argument, and for handlers
-- that are registered by resource.
function Coalesce.divide(requests, index, count)
    local request = requests[index]

    if (request.merged or 1) <= count then
        return
    end

    local rest = { reply = false, merged = request.merged - count,
                   rest = request.rest, unpack(request) }
    local values, space = request[#request], 0

    for _ = 1, count do
        space = find(values, ' ', space + 1, true)
    end

    request[#request] = sub(values, 1, space - 1)
    rest[#rest] = sub(values, space + 1)
    request.merged, request.rest = count, rest
    table_insert(requests, index + 1, rest)
end


-- Keeps the first count of the requests that were merged as further arguments,
-- and gives the others the error.
function Coalesce.fail_after(request, count, problem)
    request.rest = { reply = problem, merged = request.merged - count }

    for _ = count + 1, request.merged do
        request[#request] = nil
    end

    request.merged = count
end


-- Returns what serve(root, request) returns, or the error that it raises.
function Coalesce.reply_of(serve, root, request)
    local succeeded, reply = pcall(serve, root, request)

    return succeeded and reply or error_reply(reply)
end


-- Returns a handler for requests that share no writes.  serve(root, request)
-- returns the reply, which must not be a reused table, and adds to Context.work.
function Coalesce.each_request(serve)
    return function(root, requests)
        if not requests[2] then
            requests[1].reply = serve(root, requests[1])
            return
        end

        for _, request in ipairs(requests) do
            request.reply = Coalesce.reply_of(serve, root, request)

            if Context.spent() then
                return
            end
        end
    end
end
