-- Logs: moving the offsets of a consumer group, and deleting a group.

local GroupChange = ...
local Report, Group = require('lib.report'), require('log.group')
local Lane, Log = require('log.lane'), require('log.log')
local LogQueue, Settle = require('log.queue'), require('log.settle')
local Start, Wake = require('log.start'), require('log.wake')
local Page, Quota = require('lib.page'), require('lib.quota')
local Context = require('lib.context')
local NewGroup = require('log.new_group')
local call, concat = redis.call, table.concat

local QUEUES = 1000         -- queues of a call


-- Reads the logs first, so that an unknown format fails before any write.
local function preload(context, names)
    for _, name in ipairs(names) do
        Log.by_name(context, name)
    end
end


-- log_subscription: where a group begins on lanes on which it has no cursor
-- yet, on all its queues.
-- from is in ms.  Returns the number of changed records.
-- Cost: O(queues of the group).
function GroupChange.log_subscription(root, args)
    local c, from, n = Log.call(root), args.from, 0
    local names = Page.after(Log.of_group(root, args.group), '', Log.GROUPS)

    preload(c, names)

    for _, name in ipairs(names) do
        local t = Log.by_name(c, name)
        local g = t and Lane.group_named(t, args.group)

        if g then
            Start.set_start(t, g, from)
            Lane.write_group(t, g)
            Log.write_numbers(t)
            Wake.wake(t)
            n = n + 1
        end
    end

    return n
end


-- A group has no cursors any more.  Returns how many there were.
local function forget_cursors(t, g)
    local n = call('HLEN', g.cursors)

    call('UNLINK', g.cursors, g.ready)
    Lane.set_passed(g, 0)
    g.seen, g.consumed = 0, 0

    if Context.limit and n > 0 then
        Quota.refund(t.p.root, n * Log.CURSOR_BYTES)
    end

    return n
end


-- All lanes of a group: its record begins anew.
local function seek_all(t, g, to)
    local p = t.p

    forget_cursors(t, g)
    Start.close_start(t, g)
    g.base = 0
    Log.numbers(t)

    -- A time after every message means the end.
    if to and to <= t.last then
        Lane.begin_at(t, g, to)

        -- No later push may get an earlier time, even if the clock went back.
        Log.set(t, 'reg', math.max(t.reg, to - 1))
    else
        Lane.begin_now(t, g)
    end

    Start.mark_seek(t, g)
    Lane.write_group(t, g)
    Log.write_numbers(t)

    return call('HLEN', p.records)
end


-- One lane of a group: its cursor is set.
local function seek_lane(t, g, l, to)
    local p = t.p
    local one = Group.group_lanes(t, g, { l })[1]
    local lane = one.lane
    local at = to and Lane.since(p, lane, to) or lane.next

    if one.cur and one.cur.lease ~= '' then
        Settle.release(t.c, one.cur.lease, concat({ p.q, g.g, l }, ':'))
    end

    local cur = Lane.move_cursor(t, g, lane, one.cur, at)

    call('HSET', g.cursors, l, Lane.cursor_text(cur))
    Lane.write_group(t, g)

    if at < lane.next then
        call('ZADD', g.ready, t.c.text, l)
    else
        call('ZREM', g.ready, l)
    end

    return 1
end


-- log_seek: a group goes on from another place: the first message of a moment
-- or later, or the end.  Its leases are over.
-- to is in ms, or "end".  An empty partition_name means all.  Returns the
-- number of partitions.  It registers a missing group, unless must_exist is set.
-- Errors: NOQUEUE, NOLANE, NOSUB, GROUPS, PROJECTLIMIT.
-- Cost: O(log lanes).
function GroupChange.log_seek(root, args)
    local c, to = Log.call(root), tonumber(args.to)

    if not (args.to == 'end' or (to and to >= 0)) then
        return Report.wrong('log_seek')
    end

    local t = Log.open(c, args.name)

    if not t then
        return Report.noqueue()
    end

    local l = args.partition_name ~= ''
              and call('HGET', t.p.lanes, args.partition_name)

    if args.partition_name ~= '' and not l then
        return Report.err('NOLANE', 'no such partition')
    end

    local g, failed = Lane.group_named(t, args.group)

    if not g and args.must_exist then
        return Report.err('NOSUB', 'no such group')
    elseif not g then
        g, failed = NewGroup.register(t, args.group, 'a')
    end

    if failed then
        return failed
    end

    call('ZCARD', g.ready)              -- keys of a wrong type fail here
    call('HLEN', g.cursors)

    local n = l and seek_lane(t, g, l, to) or seek_all(t, g, to)

    Wake.wake(t)

    return n
end


-- A group leaves a queue.  Dead letters of it stay, and with them its number.
local function forget_group(t, g)
    local p = t.p

    if call('EXISTS', p.rows .. ':' .. g.g) == 1 then
        call('HSET', p.former, g.name, g.g)
    end

    call('HDEL', p.groups, g.name)
    call('HDEL', p.hot, 'x' .. g.g)
    Start.forget_start(t, g)
    LogQueue.leave(p.root, g.name, p.name)
end


-- log_forget: removes the cursors of a group, on one queue or all.
-- With metadata, it also removes the group's records; otherwise the group
-- restarts where it began.  With all_logs, it covers up to 1,000 queues per
-- call.
-- Cost: O(queues of the group).
function GroupChange.log_forget(root, args)
    local c, names, cursors, records = Log.call(root), { args.name }, 0, 0
    local metadata, all_logs = args.metadata == '1', args.all_logs == '1'

    if all_logs then
        names = Page.after(Log.of_group(root, args.group), '',
                           metadata and QUEUES or Log.GROUPS)
    end

    preload(c, names)

    for i = 1, #names do
        local t = Log.by_name(c, names[i])
        local g = t and Lane.group_named(t, args.group)

        if g then
            call('ZCARD', LogQueue.groups(root))
            call('HLEN', t.p.former)    -- keys of a wrong type fail here
            cursors = cursors + forget_cursors(t, g)

            if metadata then
                forget_group(t, g)
                records = records + 1
            else
                Lane.write_group(t, g)
            end

            Wake.wake(t)

        elseif metadata then
            LogQueue.leave(root, args.group, names[i])  -- its record may be lost
        end
    end

    return { cursors, records, all_logs and metadata
             and call('EXISTS', Log.of_group(root, args.group)) or 0 }
end
