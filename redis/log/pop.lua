-- Logs: scans a consumer group's partitions for a pop.  In this file and in
-- collect.lua, c is the scan that Pop.read_pop() returns.
--
-- A push gives its partition the next activity number in la, unless no group
-- has read the previous one.  A pop copies some entries above its group's
-- "seen" from la to lr, then tries the partitions that have been ready for
-- longest.  After 32 empty partitions, the worker must call again.
--
-- An exhausted partition leaves lr.  A leased one is scored with its lease
-- deadline, so expired leases need no sweep.  A delayed one is rechecked within
-- 10 s, because the settings and the clock may change.

local Pop = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Convert, LogDue = require('log.convert'), require('log.due')
local Gap, Lane = require('log.gap'), require('log.lane')
local Lease, Log = require('log.lease'), require('log.log')
local DefaultLimit = require('lib.default_limit')
local LogClock, NewGroup = require('log.clock'), require('log.new_group')
local LogRepair, Quota = require('log.repair'), require('lib.quota')
local RepairGroup, Start = require('log.repair_group'), require('log.start')
local append_pair, new_list, call = Lib.append_pair, Lib.new_list, redis.call
local find, table_remove, floor = string.find, table.remove, math.floor
local max, min = math.max, math.min

local MORE = 16             -- lanes taken from those noted, besides those
                            -- that are wanted
local LUMP = 16             -- or so many at once, where enough are ready
local KNOWN = 1000          -- groups of which is kept how many are due
local TRIES = 32            -- lanes that may yield nothing, besides those
local ROUND = 4             -- lanes looked at together, at first

-- key of a group's ready lanes → how many of those noted are due to it, from
-- call to call
local due, remember_due = Lib.bounded_cache(KNOWN)


-- How many lanes a pop takes from those noted where enough are ready: one
-- for each eight that it may give, but as taking one costs what taking a few
-- does, a lump at once after some pops.  A group of which nothing is kept
-- gets it now, so that none waits for ever.
local function share(g, lanes)
    local n = (due[g.ready] or LUMP) + floor((lanes + 7) / 8)

    remember_due(g.ready, n < LUMP and n or 0)

    return n < LUMP and 0 or n
end


-- Takes lanes that were pushed to since the group took the last ones.  With
-- windowBuffer a lane that was put off is looked at where it is full now.
local function take_noted(c, t, g, count)
    local p = t.p
    local list = call('ZRANGEBYSCORE', p.noted, '(' .. Lib.text(g.seen),
                      '+inf', 'WITHSCORES', 'LIMIT', '0', Lib.text(count))
    local n = #list / 2
    local args, ls = new_list(n * 2), new_list(n)

    for i = 1, n do
        ls[i] = list[i * 2 - 1]
        args[i * 2 - 1], args[i * 2] = c.text, ls[i]
    end

    if n > 0 then
        c.tries = c.tries + n - call('ZADD', g.ready, 'NX', unpack(args))
    end

    if n > 0 and p.window > 0 then
        local records = call('HMGET', p.records, unpack(ls))
        local cursors = call('HMGET', g.cursors, unpack(ls))

        for i = 1, n do
            local cur = cursors[i] and Lane.cursor(cursors[i])

            if records[i] and cur and cur.expiry <= c.now
                and Lane.lane(ls[i], records[i]).next - cur.committed
                    > Log.FULL
            then
                call('ZADD', g.ready, c.text, ls[i])
            end
        end
    end

    g.seen, g.dirty = n < count and t.act or tonumber(list[n * 2]), true

    if g.seen > t.seen then
        Log.set(t, 'seen', g.seen)
    end
end


-- Looks at a lane.  Returns its cursor where it may have messages for the
-- group; else nothing, or nothing and a moment.
local function examine(c, t, g, w, lane, text)
    local cur = text and Lane.cursor(text)
                or Start.first_cursor(c, t, g, lane)

    if not cur then
        return
    end

    if cur.expiry > c.now then
        return nil, cur.expiry
    end

    -- what the group has passed so is counted: the cursor is kept
    if not text or cur.seg < lane.head or cur.committed + 1 < lane.head then
        cur.moved = Lane.skip_hole(g, cur, lane) or cur.fresh
    end

    if cur.committed + 1 < lane.next then
        return cur
    end

    if cur.moved then
        append_pair(w.cursors, lane.l, Lane.cursor_text(cur))
    end
end


-- Reads the first segments of lanes that are wanted, from the i-th on.
-- Returns the position of the last one.
local function read_firsts(c, t, list, i)
    local n = min(#list, i + Lane.room(t, c.bytes) - 1, i + c.lanes - 1)
    local fields, digits = new_list(n - i + 1), Convert.digits

    for k = i, n do
        local lane = list[k]

        fields[k - i + 1] = lane.l .. ':' .. digits[lane.cur.seg]
    end

    local texts = call('HMGET', t.p.segments, unpack(fields))

    for k = i, n do
        list[k].segment = texts[k - i + 1]
    end

    return n
end


-- Like Lease.give(), but skips expired messages and gaps.
local function give(context, log, group, pending, lane)
    local cursor = lane.cur

    if log.p.age > 0 and LogDue.skip_old(log, group, lane, cursor) then
        cursor.moved = true
    end

    local got, due_time, gap = Lease.give(context, log, group, pending,
                                          lane, cursor)

    if not gap then
        return got, due_time
    end

    -- the lane stays ready, and the module calls again
    if context.skipped and Context.spent() then
        context.tries = context.most
        return nil, context.now
    end

    cursor.seg = Gap.skip_gap(log, lane, gap)
    cursor.moved, context.skipped = true, true
    Lane.pass(group, cursor, max(cursor.committed, cursor.seg - 1))
    lane.segment = call('HGET', log.p.segments, lane.l .. ':' .. cursor.seg)

    return give(context, log, group, pending, lane)
end


-- Tries lanes of a list of their numbers; w has what is to be written.
local function try_lanes(c, t, g, w, ls)
    local records = call('HMGET', t.p.records, unpack(ls))
    local cursors = call('HMGET', g.cursors, unpack(ls))
    local list, read = new_list(#ls), 0

    local function nothing(l, due_time)
        c.tries = c.tries + 1

        if due_time then
            append_pair(w.due, Lib.text(due_time), l)
            w.till = due_time
        else
            w.gone[#w.gone + 1] = l
        end
    end

    for i = 1, #ls do
        local lane = records[i] and Lane.lane(ls[i], records[i])
        local cur, due_time

        if lane then
            cur, due_time = examine(c, t, g, w, lane, cursors[i])
        end

        if cur then
            list[#list + 1], lane.cur = lane, cur
        else
            nothing(ls[i], due_time)
        end
    end

    for i = 1, #list do
        local lane = list[i]
        local over = c.need <= 0 or c.lanes <= 0 or c.bytes >= Lib.BYTES
        local got, due_time

        if not over then
            if i > read then
                read = read_firsts(c, t, list, i)
            end

            got, due_time = give(c, t, g, w, lane)
        end

        if not got then
            if lane.cur.moved then
                append_pair(w.cursors, lane.l, Lane.cursor_text(lane.cur))
            end

            if not over then
                nothing(lane.l, due_time)
            end
        end
    end
end


local function wanting(c)
    return c.need > 0 and c.lanes > 0 and c.tries < c.most
           and c.bytes < Lib.BYTES and not (c.leases and c.served > 0)
end


-- Tries the lanes whose moment came, the one that waits longest first; some
-- of those that were noted come after them at any rate.
local function gather(c, t, g, w)
    local tried, size, mixed, count = 0, ROUND, false, 0

    -- once lanes were taken they may come before what was tried
    local function read()
        local list = call('ZRANGEBYSCORE', g.ready, '-inf', c.text, 'LIMIT',
                          Convert.digits[mixed and 0 or tried],
                          Convert.digits[mixed and tried + count or count])

        for i = tried > 0 and #list or 0, 1, -1 do
            if w.tried[list[i]] then
                table_remove(list, i)
            end
        end

        for i = #list, count + 1, -1 do
            list[i] = nil
        end

        return list
    end

    while wanting(c) do
        count = c.leases and c.lanes or min(c.lanes, c.need, size)

        local list = read()

        if t.act > g.seen then
            if #list < count then
                mixed = true
                take_noted(c, t, g, c.lanes + MORE)
                list = read()
            elseif tried == 0 then
                local some = share(g, c.leases and c.lanes * 8 or c.lanes)

                if some > 0 then
                    mixed = true
                    take_noted(c, t, g, some)
                end
            end
        end

        if not list[1] and t.act <= g.seen then
            return
        end

        if list[1] then
            try_lanes(c, t, g, w, list)
        end

        for i = 1, wanting(c) and #list or 0 do
            w.tried[list[i]] = true
        end

        tried, size = tried + #list, size * 4
    end
end


local function write(t, g, w)
    local new_cursors = Log.many('HSET', g.cursors, w.cursors, #w.cursors)

    if w.cursors[1] and new_cursors > 0 then
        DefaultLimit.expect(new_cursors * Log.CURSOR_BYTES)

        if Context.limit then
            Quota.charge(t.p.root, new_cursors * Log.CURSOR_BYTES)
        end
    end

    Log.many('ZADD', g.ready, w.due, #w.due)
    Log.many('ZREM', g.ready, w.gone, #w.gone)

    if g.dirty then
        Lane.write_group(t, g)
    end

    Log.write_numbers(t)
end


-- In how many ms there will be something for the group by itself.
local function soonest(c, g)
    local head = Lib.first_score(g.ready, '(' .. c.text)

    return head and max(1, head - c.now) or -1
end


-- Reads the options of a pop from args[at] on.  Returns a new scan, or
-- nothing if they are malformed.
function Pop.read_pop(context, args, at)
    local messages = Convert.number[args[at]]
    local partitions = Convert.number[args[at + 1]]
    local mode, lease = args[at + 4], args[at + 7]
    local from = mode == 't' and tonumber(args[at + 5])

    if not (messages and partitions
            and (mode == 'a' or mode == 'e' or mode == 'n' or from))
    then
        return
    end

    partitions = max(1, min(partitions, Log.POPS))

    return {
        context = context, now = context.now, text = context.text,
        need = max(1, min(messages, Log.POPS)), lanes = partitions,
        auto = args[at + 2] == '1', seconds = tonumber(args[at + 3]),
        mode = mode, from = from, wait = args[at + 6] == '1', lease = lease,
        bytes = 0, tries = 0, most = partitions + TRIES, served = 0,
        held = { nil }, longest = 0,
        out = { '', -1, context.now, nil, nil, nil }
    }
end


function Pop.is_lease(text)
    return text ~= '' and not find(text, ':', 1, true)
           and not find(text, '\n', 1, true)
end


-- Makes a scan take one partition for each of the leases, in order.  The
-- results are in scan.replies.
function Pop.share_scan(scan, leases)
    scan.leases, scan.replies = leases, new_list(#leases)
    scan.held = new_list(#leases)
    scan.lanes, scan.most = #leases, #leases + TRIES
end


-- The group of a pop, which is registered where it is not yet; or nothing
-- and an error.  pinned: the partition that the pop names, if any.
function Pop.contact(c, t, name, pinned)
    local g = Lane.group_named(t, name)

    if not g then
        return Start.subscribe(c, t, name, pinned)
    end

    LogRepair.repair_group(t, name)

    local rejection = Context.limit and NewGroup.check_pop(t, g, pinned)

    if rejection then
        return nil, rejection
    end

    if not pinned then
        Start.settle_start(c, t, g)
    elseif c.mode == 'n' then
        Start.requested_start(c, t, g)          -- fixes the time of "new"
    end

    return g
end


-- Appends what a group gets of a queue, of one lane where its name is given,
-- to c.out.  Returns the milliseconds till there will be something where
-- nothing was got: -1 for ever, 0 where more lanes are to be looked at.
function Pop.take(c, t, g, name)
    local size = c.leases and c.lanes * 2 or 2
    local w = { cursors = new_list(size), due = new_list(size), gone = {},
                tried = {}, deadline = false }
    local before, is_checking = c.served, false

    if name then
        local l = call('HGET', t.p.lanes, name)

        call('ZCARD', g.ready)          -- a key of a wrong type fails here
        c.lanes = 1

        if l then
            try_lanes(c, t, g, w, { l })
        end
    else
        is_checking = LogClock.check_ready(g, c.now)
        gather(c, t, g, w)
    end

    write(t, g, w)

    if c.served > before then
        return
    end

    if name then
        return w.till and max(1, w.till - c.now) or -1
    end

    local wait = (is_checking or c.tries >= c.most) and 0 or soonest(c, g)

    if wait == -1 and RepairGroup.ready_lost(t, g) then
        g.seen, c.tries = 0, 0
        wait = Pop.take(c, t, g)

        if not wait then
            RepairGroup.ready_restored(t, g)
        end
    end

    return wait
end


-- Whether nobody gets anything at present.
function Pop.paused(root)
    return call('HGET', Log.switches(root), 'pop') == '1'
end
