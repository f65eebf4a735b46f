-- Logs: consumer group listings and lag.

local Group = ...
local Lib, Lane = require('lib.lib'), require('log.lane')
local Log, LogQueue = require('log.log'), require('log.queue')
local Page = require('lib.page')
local call, match, sub, max = redis.call, string.match, string.sub, math.max
local min = math.min

local PAGE = 100            -- rows of a call
local LANES = 1000          -- lanes of a call
local LOOK = 10             -- lanes in which the oldest message is looked for
local SEARCHES = 20         -- most partitions that a call searches by time
local COUNTED = 2000        -- most partitions whose lag a call adds up


-- How many messages of a queue a group has not consumed.  With those of before
-- the moment that it begins with, in lanes on which it has no cursor yet.
function Group.lag(t, g)
    Log.numbers(t)

    return max(0, min(t.n, t.pushed - g.base - g.passed))
end


-- The moment and the offset of the first message of a lane that a group has
-- not consumed and will get, or nothing; cur is its cursor, or nothing.
-- b.bytes counts what is read: where it is much, the last message is told.
local function oldest_of(t, g, lane, cur, b)
    local at, first = lane.head, lane.head

    if cur then
        at, first = max(cur.seg, lane.head), max(cur.committed + 1, lane.head)
    elseif g.mode == 't' then
        first = Lane.since(t.p, lane, g.from)
        at = first
    end

    if not first or first >= lane.next then
        return
    end

    if b.bytes >= Lib.BYTES then
        return lane.last, first
    end

    local _, text = Lane.seek(t, lane, at, first)

    b.bytes = b.bytes + #(text or '')

    return tonumber(Lane.head(text or '') or lane.last), first
end


-- Reads lanes with a group's cursors on them.
function Group.group_lanes(t, g, ls)
    local lanes = Lane.read_many(t.p, ls)
    local cursors = Log.many('HMGET', g.cursors, ls, #ls)
    local list = {}

    for i = 1, #ls do
        if lanes[i] then
            list[#list + 1] = { lane = lanes[i],
                                cur = cursors[i] and Lane.cursor(cursors[i]) }
        end
    end

    return list
end


-- Returns the group's first unconsumed offset in a partition, or nothing if
-- finding it would exceed the work limit.
function Group.first_pending(log, group, partition, cursor)
    if cursor then
        return max(cursor.committed + 1, partition.head)
    elseif group.mode ~= 't' or partition.created >= group.from then
        return partition.head
    elseif partition.last < group.from then
        return partition.next
    end

    log.searches = (log.searches or 0) + 1

    if log.searches <= SEARCHES then
        return Lane.since(log.p, partition, group.from) or partition.next
    end
end


-- Lanes that may have something for a group: those that wait longest, and
-- the first ones that it has not taken yet; count of each, at most.
local function lanes_behind(t, g, count)
    local ready = call('ZRANGE', g.ready, '0', Lib.text(count - 1))
    local pushed = call('ZRANGEBYSCORE', t.p.noted, '(' .. Lib.text(g.seen),
                        '+inf', 'LIMIT', '0', Lib.text(count))

    return Group.group_lanes(t, g, Lib.distinct(Lib.extend(ready, pushed)))
end


-- Returns the cursor that a pop would create in a partition, if that has
-- messages for the group.  Once the call's searches by time are used up, it is
-- at the head, and the second result is true.
local function implied_cursor(log, group, partition, work)
    local first, is_estimate = partition.head, false

    if group.mode == 't' and partition.last < group.from then
        return
    elseif group.mode == 't' and partition.created < group.from then
        is_estimate = work.searched >= Lib.BYTES

        if not is_estimate then
            local found, cost = Lane.since(log.p, partition, group.from)

            first, work.searched = found, work.searched + (cost or 0)
        end
    end

    if first and first < partition.next then
        return { committed = first - 1, seg = first, lease = '', expiry = 0,
                 consumed = 0 }, is_estimate
    end
end


-- Returns in how many partitions a group lags, and by how many messages; or
-- nothing if that is too much work.  At most count partitions can lag.
local function count_lag(log, group, count, work)
    local partitions, lag = 0, 0

    if work.counted + count > COUNTED then
        return
    end

    work.counted = work.counted + count

    for _, entry in ipairs(lanes_behind(log, group, count)) do
        local partition, cursor, is_estimate = entry.lane, entry.cur, false

        if not cursor then
            cursor, is_estimate = implied_cursor(log, group, partition, work)
        end

        if is_estimate then
            return
        end

        local first = cursor and max(cursor.committed + 1, partition.head)

        if first and first < partition.next then
            partitions, lag = partitions + 1, lag + partition.next - first
        end
    end

    return partitions, lag
end


local function new_work()
    return { bytes = 0, searched = 0, counted = 0 }
end


-- Appends the 12 elements of a group on a queue.
local function tell_group(out, t, g, b)
    local lanes, lag, oldest = 0, 0, nil
    local cursors = call('HLEN', g.cursors)
    local ready = call('ZCARD', g.ready)
    local new = call('ZCOUNT', t.p.noted, '(' .. Lib.text(g.seen), '+inf')

    for _, one in ipairs(lanes_behind(t, g, LOOK)) do
        local ms, first = oldest_of(t, g, one.lane, one.cur, b)

        if ms then
            lanes, lag = lanes + 1, lag + one.lane.next - first
            oldest = min(ms, oldest or ms)
        end
    end

    -- a group that begins later gets nothing of what is there
    if ready > LOOK
       or (new > LOOK and not (cursors == 0 and g.from > t.c.now))
    then
        lanes, lag = count_lag(t, g, ready + new, b)
        lanes = lanes or min(ready + new, call('HLEN', t.p.records))
        lag = lag or Group.lag(t, g)
    end

    Lib.append(out, g.name, t.p.name, t.p.q, g.mode, Lib.text(g.from), g.ct,
               cursors, lanes, Lib.text(lag), oldest and Lib.text(oldest) or '',
               Lib.text(g.consumed), Lib.text(Lane.total_consumed(t, g)))
end


-- Calls fn for the queue and record of each group on each queue, in order,
-- after a group and a queue, till it returns true.
local function each(c, after, fn)
    local group, queue = match(after, '^(.*)\n(.*)$')

    repeat
        if group then
            local names

            repeat
                names = Page.after(Log.of_group(c.root, group), queue, PAGE)

                for i = 1, #names do
                    local t = Log.listed(c, names[i])
                    local g = t and Lane.group_named(t, group)

                    if g and fn(t, g) then
                        return true
                    end

                    queue = names[i]
                end
            until #names < PAGE
        end

        group = call('ZRANGEBYLEX', LogQueue.groups(c.root),
                     group and '(' .. group or '-', '+', 'LIMIT', '0', '1')[1]
        queue = ''
    until not group
end


-- Whether a name is before another one.  To compare bytes takes ten times as
-- long as "<", which is of the locale of the server: to that, two names may be
-- the same.
local function before(a, b)
    if a < b or b < a then
        return a < b
    end

    return redis.sha1hex(a) < redis.sha1hex(b)
end


-- The first of the groups of a queue after one, count of them, in order; from
-- the start where it is nothing.
local function groups_after(t, after, count)
    local list, n, last = {}, 0, nil

    for _, name in ipairs(Lib.names(call('HGETALL', t.p.groups))) do
        if not (last and before(last, name))
           and not (after and not before(after, name))
        then
            n = n + 1
            list[n] = name

            if n == 2 * count then
                table.sort(list, before)

                for k = count + 1, n do
                    list[k] = nil
                end

                n, last = count, list[count]
            end
        end
    end

    table.sort(list, before)

    return list
end


-- log_groups: the groups of a project, on each queue, or those of one queue.
-- after is the group and queue of the last row, separated by a line feed.  At
-- most 100 rows.  oldest is the timestamp of the first unconsumed message,
-- consumed that of the last commit.  Beyond 2,000 partitions in a call,
-- lagging_partitions is an upper bound and lag comes from Group.lag().
-- Cost: O(limit * log); of one queue O(its groups) besides.
function Group.log_groups(root, args)
    local c, limit, name = Log.call(root), min(args.limit, PAGE), args.names[1]
    local out, b, n = { 0 }, new_work(), 0

    local function tell(t, g)
        if n == limit then
            out[1] = 1
            return true
        end

        tell_group(out, t, g, b)
        n = n + 1
    end

    if not name then
        each(c, args.after, tell)
        return out
    end

    local t = Log.by_name(c, name)

    -- names may have line feeds themselves
    local after = args.after ~= '' and sub(args.after, 1, -#name - 2)
    local groups = t and groups_after(t, after, limit + 1) or {}

    for i = 1, min(#groups, limit + 1) do
        tell(t, Lane.group_named(t, groups[i]))
    end

    return out
end


-- Appends the 9 elements of a lane of a group.
local function tell_lane(out, t, g, one, b)
    local lane, cur = one.lane, one.cur
    local live = Lane.is_leased(cur, t.c.now)
    local oldest = oldest_of(t, g, lane, cur, b)

    Lib.append(out, lane.l, lane.name, Lib.text(cur.committed),
               Lib.text(lane.head), Lib.text(lane.next),
               live and cur.lease or '', live and Lib.text(cur.expiry) or '',
               Lib.text(cur.consumed), oldest and Lib.text(oldest) or '')
end


-- Returns the numbers of up to count partitions, in order: those with the group's
-- cursors, but with unread, first those in which it may lag.
local function select_partitions(log, group, count, unread)
    if count == 0 then
        return {}
    end

    local numbers = {}

    if unread then
        -- leased partitions have the highest scores
        numbers = call('ZRANGE', group.ready, '0', Lib.text(count - 1), 'REV')

        Lib.extend(numbers, call('ZRANGEBYSCORE', log.p.noted,
                                 '(' .. Lib.text(group.seen), '+inf',
                                 'LIMIT', '0', Lib.text(count)))
    end

    Lib.extend(numbers, Lib.names(call('HSCAN', group.cursors, '0', 'COUNT',
                                       Lib.text(count))[2]))
    numbers = Lib.distinct(numbers)
    numbers = { unpack(numbers, 1, min(#numbers, count)) }

    table.sort(numbers, function(x, y)
        return tonumber(x) < tonumber(y)
    end)

    return numbers
end


-- log_group: a group on one queue, or on its first 100, with the lanes in which
-- it has a cursor, 1,000 in all.  unread adds the others in which it lags.
-- Cost: O(queues + lanes).
function Group.log_group(root, args)
    local c, out, left = Log.call(root), {}, LANES
    local b, summary_work = new_work(), new_work()
    local names = args.names[1] and args.names
                  or Page.after(Log.of_group(root, args.group), '', PAGE)

    for _, name in ipairs(names) do
        local t = Log.listed(c, name)
        local g = t and Lane.group_named(t, args.group)

        if g then
            local ls, lanes = select_partitions(t, g, left, args.unread), {}

            for _, one in ipairs(Group.group_lanes(t, g, ls)) do
                one.cur = one.cur or implied_cursor(t, g, one.lane, b)
                lanes[#lanes + 1] = one.cur and one or nil
            end

            tell_group(out, t, g, summary_work)
            out[#out + 1] = #lanes
            left = left - #ls

            for i = 1, #lanes do
                tell_lane(out, t, g, lanes[i], b)
            end
        end
    end

    return out
end


-- log_lagging: lanes with a message that is older than so many seconds and not
-- consumed by some group, the oldest one first; 1,000 lanes are looked at, 100
-- of a group on a queue.
-- min_lag is in seconds.  At most 1,000 rows.
-- Cost: O(1000).
function Group.log_lagging(root, args)
    local c, seconds, limit = Log.call(root), args.min_lag, args.limit
    local b, left, list, out = { bytes = 0 }, LANES, {}, {}

    each(c, '', function(t, g)
        left = left - 1

        for _, one in ipairs(lanes_behind(t, g, PAGE)) do
            one.oldest, one.first = oldest_of(t, g, one.lane, one.cur, b)
            one.t, one.g, left = t, g, left - 1

            if one.oldest and one.oldest < c.now - seconds * 1000 then
                list[#list + 1] = one
            end
        end

        return left <= 0
    end)

    table.sort(list, function(x, y)
        return x.oldest < y.oldest
    end)

    for i = 1, min(#list, limit, LANES) do
        local one = list[i]
        local lane, cur = one.lane, one.cur

        Lib.append(out, one.g.name, one.t.p.name, one.t.p.q, lane.l, lane.name,
                   cur and cur.expiry > c.now and cur.lease or '',
                   Lib.text(lane.next - one.first), Lib.text(one.oldest),
                   Lib.text(cur and cur.consumed or 0), Lib.text(lane.head))
    end

    return out
end
