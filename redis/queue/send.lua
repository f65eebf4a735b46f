-- Sending to standard queues.

local Send = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Report, Key = require('lib.report'), require('queue.key')
local Keys, Queue = require('queue.keys'), require('queue.queue')
local Quota, Admission = require('lib.quota'), require('queue.admission')
local Deduplication = require('queue.deduplication')
local Records = require('queue.records')
local Groups, Moved = require('groups.groups'), require('queue.moved')
local Packing, Delay = require('backlog.packing'), require('queue.delay')
local append_pair, call, concat = Lib.append_pair, redis.call, table.concat
local byte, max, min, new_list = string.byte, math.max, math.min, Lib.new_list

local SHORT_DELAY = 900         -- seconds; see queue/delay.lua
local NEEDS_FAIR = byte('+')

local fair_keys, remember_fair = Lib.bounded_cache(1000)


-- Returns the id argument of XADD.  Ids stay above the floor of a purge,
-- even if the clock went back.
local function next_id(queue, stream)
    local floor_time = queue.low and Lib.sent(queue.low)

    -- XADD may use a clock that was frozen up to a second earlier.
    if not floor_time or Context.now() > floor_time + 1000 then
        return '*'
    end

    local earliest = max(floor_time + 1, Context.now())

    if call('EXISTS', stream) == 1
        and Lib.sent(Queue.last(stream, '0-0')) > earliest
    then
        return '*'
    end

    return Lib.text(earliest) .. '-*'
end


local function add(stream, id, body, attributes)
    if attributes == '' then
        return call('XADD', stream, id, 'b', body)
    end

    return call('XADD', stream, id, 'b', body, 'a', attributes)
end


local function add_moved(queue, stream, body, attributes, origin)
    local id = next_id(queue, stream)

    if attributes == '' then
        return call('XADD', stream, id, 'b', body, 'o', origin)
    end

    return call('XADD', stream, id, 'b', body, 'a', attributes, 'o', origin)
end


-- Appends a message that comes from another queue, and returns its id.  Dead
-- letters join no group, since a redrive looks for them in the plain stream.
function Send.put(queue, body, attributes, origin, is_dead_letter)
    local group = not is_dead_letter and Groups.of(body, attributes)
    local limit = group and Groups.limit(call('HGET', queue.hot, 'op'))
    local turns = limit and Groups.open(queue, limit)

    if not turns then
        return add_moved(queue, queue[Key.messages], body, attributes, origin)
    end

    local is_first = call('XLEN', queue[Key.delayed]) == 0

    call('ZCARD', queue[Key.delays])        -- a key of a wrong type fails here
    Groups.enter(queue, turns, { group })

    local id = add_moved(queue, queue[Key.delayed], body, attributes, origin)

    call('ZADD', queue[Key.delays], '-' .. group, 'z' .. id)
    Moved.record_grouped(queue, id, is_first)

    return 'z' .. id
end


-- Enters the groups of a send_each request's undelayed messages.  Returns the
-- groups by the position of their messages, or nothing if there is none.
local function enter_groups(queue, request, turns)
    local group_at, groups = new_list(#request), new_list((#request - 2) / 3)

    for index = 3, #request, 3 do
        local group = request[index] == '0'
                      and Groups.of(request[index + 1], request[index + 2])

        if group then
            group_at[index], groups[#groups + 1] = group, group
        end
    end

    if not groups[1] then
        return
    end

    call('ZCARD', queue[Key.delays])        -- keys of a wrong type fail here

    if #groups * 3 + 2 < #request then
        Lib.check_types('XLEN', queue[Key.messages], queue[Key.delayed])
    end

    Groups.enter(queue, turns, groups)

    return group_at
end


-- store_each() for one undelayed message of a group.
local function store_grouped(queue, turns, group, body, attributes)
    local stream = queue[Key.delayed]

    call('ZCARD', queue[Key.delays])        -- a key of a wrong type fails here
    Groups.enter(queue, turns, { group })

    local id = 'z' .. add(stream, next_id(queue, stream), body, attributes)

    call('ZADD', queue[Key.delays], '-' .. group, id)

    return id
end


-- Stores the messages of a send_each request, whose delays check_each_delay()
-- has resolved, and returns their ids.  turns is that of Groups.open().
local function store_each(queue, request, new_id, _, turns)
    local stream, delayed_stream = queue[Key.messages], queue[Key.delayed]
    local ids, delays, delayed_id, first_due = {}, nil, nil, nil
    local is_first, scheduled, last_scheduled

    for index = 3, #request, 3 do
        if request[index] == '' then
            request[index] = queue.delay
        end

        if request[index] ~= '0' and not delays then
            call('XLEN', stream)        -- keys of a wrong type fail here
            is_first = call('XLEN', delayed_stream) == 0
            call('ZCARD', queue[Key.delays])
            delays, delayed_id = {}, next_id(queue, delayed_stream)
        end
    end

    local group_at = turns and enter_groups(queue, request, turns)

    if group_at and not delays then
        delays, delayed_id = new_list(#request), next_id(queue, delayed_stream)
    end

    for index = 3, #request, 3 do
        local delay, body, attributes = unpack(request, index, index + 2)

        if group_at and group_at[index] then
            ids[#ids + 1] = 'z' .. add(delayed_stream, delayed_id, body,
                                       attributes)
            append_pair(delays, '-' .. group_at[index], ids[#ids])

        elseif delay == '0' then
            ids[#ids + 1] = add(stream, new_id, body, attributes)
        else
            local seconds = tonumber(delay)
            local due = seconds and Context.now() + seconds * 1000
                        or Delay.due_time(delay)

            ids[#ids + 1] = 'z' .. add(delayed_stream, delayed_id, body,
                                       attributes)

            if not seconds or seconds > SHORT_DELAY then
                scheduled = scheduled or {}
                scheduled[#scheduled + 1], last_scheduled = due, ids[#ids]
            end

            append_pair(delays, Lib.text(due), ids[#ids])
            first_due = min(first_due or due, due)
        end
    end

    if delays then
        call('ZADD', queue[Key.delays], unpack(delays))
    end

    if first_due then
        local next_due, options = unpack(call('HMGET', queue.hot, 't', 'op'))

        Keys.ends(queue, next_due, first_due)

        if Groups.limit(options) then       -- see groups/repair.lua
            Keys.due(queue, first_due)
        end
    end

    if scheduled then
        Delay.record(queue, scheduled, last_scheduled, is_first)
    end

    return concat(ids, ' ')
end


-- Stores the bodies after the header, and returns their ids.  A third argument
-- of the header is their attributes.
local function store_bodies(queue, request, new_id, header, turns)
    local first, attributes = header + 1, header == 3 and request[3] or ''

    if turns or queue.delay ~= '0' then
        local group = queue.delay == '0' and not request[first + 1]
                      and Groups.of(request[first], attributes)

        if group then
            return store_grouped(queue, turns, group, request[first], attributes)
        end

        local expanded = { request[1], request[2] }

        for index = first, #request do
            expanded[#expanded + 1] = queue.delay
            append_pair(expanded, request[index], attributes)
        end

        return store_each(queue, expanded, new_id, header, turns)
    end

    local stream = queue[Key.messages]

    if not request[first + 1] then
        return add(stream, new_id, request[first], attributes)
    end

    -- Each id replaces its body, which saves a table.
    for index = first, #request do
        request[index] = add(stream, new_id, request[index], attributes)
    end

    return concat(request, ' ', first)
end


-- Calls store() for a request that may have packed messages.
local function store_packed(store, queue, request, new_id, header, width, turns)
    local bodies = {}

    for index = header + min(width, 2), #request, width do
        bodies[#bodies + 1] = request[index]
    end

    local ids = store(queue, request, new_id, header, turns)

    for number, id in ipairs(Lib.matches(ids, '%S+')) do
        Packing.stored(queue, bodies[number], id)
    end

    return ids
end


-- Returns a request's reply so far, unless the worker must send it again.
local function check_packing(queue, request, count, room, refusal)
    local reply = request.reply

    if (not reply or reply == refusal) and count <= (room or count)
        and Packing.must_resend(queue, request.packing)
    then
        return Packing.reply(queue, request.packing, count, refusal)
    end

    return reply
end


local function has_triples(request)
    for index = 3, #request, 3 do
        if request[index] ~= '' and not tonumber(request[index])
            and not Delay.has_kind(request[index])
        then
            return false
        end
    end

    return #request % 3 == 2
end


function Send.too_big(queue)
    return Report.err('TOOBIG', Lib.text(queue.limit))
end


-- Returns an error if a message with this delay (seconds) would expire
-- before it becomes visible.
function Send.outlasts_retention(queue, delay)
    return delay ~= '0' and delay * 1000 >= queue.ret
           and Report.err('LIMIT', 'The delay of ' .. delay .. ' seconds must be '
                          .. "shorter than the queue's retention of "
                          .. Lib.text(queue.ret / 1000) .. ' seconds, or the '
                          .. 'message would expire before it is delivered.')
end


local function check_default_delay(queue)
    return Send.outlasts_retention(queue, queue.delay)
end


local function check_each_delay(queue, request)
    local longest, latest = 0, nil

    for index = 3, #request, 3 do
        local delay = request[index] == '' and queue.delay or request[index]

        if delay ~= '0' then
            local seconds = tonumber(delay)

            if not seconds then
                delay = Delay.resolve(queue, delay)
                request[index], seconds = delay, tonumber(delay)
            end

            if seconds and seconds <= SHORT_DELAY then
                longest = max(longest, seconds)
            else
                latest = latest and Delay.later(latest, delay) or delay
            end
        end
    end

    return latest and Delay.check_delay(queue, latest)
           or longest > 0 and Send.outlasts_retention(queue, longest)
end


-- Both return a state hash's descriptor, and a list of that and maxBacklog.  The
-- second adds the options and, where it has seen fair groups, their state.

local function read_backlog_limit(key)
    local fields = call('HMGET', key, 's', 'mx')

    return fields[1], fields
end


local function read_with_options(key)
    local fields = fair_keys[key] and call('HMGET', key, 's', 'mx', 'op', 't', 'nb',
                                           'tn')
                   or call('HMGET', key, 's', 'mx', 'op')

    return fields[1], fields
end


-- Returns what Groups.open() does.  fields are those of read_with_options().
local function open_groups(queue, limit, fields)
    if not fields[4] then
        remember_fair(queue.hot, true)

        return Groups.open(queue, limit)
    end

    return Groups.open_with(queue, limit, fields[4], fields[5], fields[6])
end


-- An older node that rebuilds the state hash omits the options.
local function restore_group_limit(queue)
    Records.sync_copies(queue)

    return Groups.limit(call('HGET', queue.hot, 'op'))
end


-- A request has header arguments, then width arguments per message.  The
-- handler's optional refusal is the error for requests that are otherwise valid.
local function send_handler(name, header, width, check_delay, store)
    local read_state = name == 'send' and read_backlog_limit or read_with_options

    return function(root, requests, refusal, is_deduplicated)
        local queue, fields = Keys.find(root, requests[1][1] or '', read_state)

        if not queue then
            for index = 1, #requests do
                requests[index].reply = Report.noqueue()
            end

            return
        end

        if queue.cbd and not (queue.fifo or is_deduplicated) then
            return Deduplication.by_content(queue, requests, refusal, header,
                                            width)
        end

        local max_backlog = fields[2]
        local group_limit = fields[3] and Groups.limit(fields[3])
        local turns
        local new_id = not queue.fifo
                       and (queue.low and next_id(queue, queue[Key.messages])
                            or '*')
        local room = new_id and max_backlog
                     and max_backlog - call('XLEN', queue[Key.messages])
                         - call('XLEN', queue[Key.delayed])

        -- A scheduled queue without waiting receivers needs no announcement.
        local announced = queue.due and not queue.waits

        -- Before the writes, so that it is not later than their ids.
        local now = not queue.due and Context.now()

        for index = 1, #requests do
            local request = requests[index]
            local longest, lacks_groups = 0, false

            if request[2] ~= '0' then
                longest = tonumber(request[2]) or Packing.read(request, queue)

                if longest and new_id and not group_limit
                    and byte(request[2]) == NEEDS_FAIR
                then
                    group_limit = restore_group_limit(queue)
                    lacks_groups = not group_limit
                end
            end

            local packing = request.packing

            if queue.fifo then
                request.reply = Report.err('ISFIFO', 'the messages of a FIFO '
                                                     .. 'queue need a group')

            elseif not (longest and request[header + 1]
                        and (width == 1 or has_triples(request)))
            then
                request.reply = Report.wrong(name)

            elseif lacks_groups then
                request.reply = Report.err('NOTFAIR', 'it has no fair groups')

            elseif longest > queue.limit then
                request.reply = Send.too_big(queue)

            else
                request.reply = (width > 1 or queue.delay ~= '0')
                                and check_delay(queue, request) or refusal
            end

            if packing then
                request.reply = check_packing(
                    queue, request, (#request - header) / width, room, refusal)
            end

            if Context.limit and not request.reply and (room or 1) > 0 then
                request.reply = Quota.admit(root, Admission.bytes(request))
            end

            if room and not request.reply then
                request.reply, room = Admission.take_room(
                    queue, max_backlog, room, request,
                    (#request - header) / width)
            end

            if not request.reply then
                if group_limit and not turns then
                    turns = open_groups(queue, group_limit, fields)
                end

                request.reply = queue.head .. (
                    packing and store_packed(store, queue, request, new_id, header,
                                             width, turns)
                    or store(queue, request, new_id, header, turns))

                -- Not after the loop, which a later request may abort.
                if not announced then
                    Keys.stocked(queue, now)
                    Keys.wake(queue)
                    announced = true
                end
            end
        end
    end
end


-- send: stores messages, all or none, with the queue's delay and without
-- attributes.
-- Arguments: ref, the longest decoded body length (see also backlog/packing.lua),
-- then the bodies.  With "+" before the length, a queue without fair groups
-- returns NOTFAIR.
-- Reply: "Q G id id ...".  Errors: NOQUEUE, ISFIFO, TOOBIG limit, LIMIT
-- (a delay is not shorter than the retention), QUEUEFULL, PROJECTLIMIT, PACK.
-- Cost: O(n), and O(log delayed) per delayed message.
Send.send = send_handler('send', 2, 1, check_default_delay, store_bodies)

-- send_with: like send, with the attributes of all messages before the
-- bodies.
Send.send_with = send_handler('send_with', 3, 1, check_default_delay,
                              store_bodies)

-- enqueue: send_with for queues_enqueue.  Errors: also RESERVE.
Send.enqueue = Admission.with_reserve(Send.send_with)

-- send_each: like send, with three arguments per message: delay (see
-- queue/delay.lua), body, attributes (empty: none).
Send.send_each = send_handler('send_each', 2, 3, check_each_delay, store_each)
