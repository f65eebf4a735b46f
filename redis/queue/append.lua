-- Appending messages to standard queues.  The callers validate and admit them.

local Append = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Key, Keys = require('queue.key'), require('queue.keys')
local Groups, Moved = require('groups.groups'), require('queue.moved')
local Packing, Delay = require('backlog.packing'), require('queue.delay')
local Folders, Packed = require('backlog.folders'), require('backlog.packed')
local Entry, Settings = require('queue.entry'), require('queue.settings')
local append_pair, call, concat = Lib.append_pair, redis.call, table.concat
local max, min, new_list = math.max, math.min, Lib.new_list

local SHORT_DELAY = 900         -- seconds; see queue/delay.lua


-- Returns the id argument of XADD.  Ids stay above the floor of a purge,
-- even if the clock went back.
function Append.next_id(queue, stream)
    local floor_time = queue.low and Lib.sent(queue.low)

    -- XADD may use a clock that was frozen up to a second earlier.
    if not floor_time or Context.now() > floor_time + 1000 then
        return '*'
    end

    local earliest = max(floor_time + 1, Context.now())

    if call('EXISTS', stream) == 1
        and Lib.sent(Entry.last_id(stream, '0-0')) > earliest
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
    local id = Append.next_id(queue, stream)
    local added = attributes == ''
                  and call('XADD', stream, id, 'b', body, 'o', origin)
                  or call('XADD', stream, id, 'b', body, 'a', attributes, 'o', origin)

    if Packed.is_packed(body) then
        Folders.enter(queue, body, added)
    end

    return added
end


-- Appends a message that comes from another queue, and returns its id.  Dead
-- letters join no group, since a redrive looks for them in the plain stream.
function Append.put(queue, body, attributes, origin, is_dead_letter)
    local group = not is_dead_letter and Groups.of(body, attributes)
    local limit = group and Settings.read_options(queue.hot).group_limit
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


-- Append.store_each() for one undelayed message of a group.
local function store_grouped(queue, turns, group, body, attributes)
    local stream = queue[Key.delayed]

    call('ZCARD', queue[Key.delays])        -- a key of a wrong type fails here
    Groups.enter(queue, turns, { group })

    local id = 'z' .. add(stream, Append.next_id(queue, stream), body, attributes)

    call('ZADD', queue[Key.delays], '-' .. group, id)

    return id
end


-- Stores the messages of a send_each request, whose delays check_each_delay()
-- has resolved, and returns their ids.  turns is that of Groups.open().
function Append.store_each(queue, request, new_id, _, turns)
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
            delays, delayed_id = {}, Append.next_id(queue, delayed_stream)
        end
    end

    local group_at = turns and enter_groups(queue, request, turns)

    if group_at and not delays then
        delays = new_list(#request)
        delayed_id = Append.next_id(queue, delayed_stream)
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

        if Settings.options(options).group_limit then       -- see groups/repair.lua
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
function Append.store_bodies(queue, request, new_id, header, turns)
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

        return Append.store_each(queue, expanded, new_id, header, turns)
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
function Append.store_packed(store, queue, request, new_id, header, width, turns)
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
