-- Logs: what is due where nobody calls.  Messages leave by retention, in whole
-- segments, from the heads of lanes; windows of ids leave when they are over.
--
-- ret and maxwait remove messages by age.  cret also requires that every group
-- has consumed them.  It exempts a partition that a group of mode a has not
-- started, and one without cursors, unless a seek has set every group's start.
--
-- A step removes up to 100 segments or 2 MiB, and inspects up to 100 partitions
-- or 2,000 cursors.  Passes are ten times their duration apart, but between 5 s
-- and 10 minutes.

local LogDue = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Gap, Lane = require('log.gap'), require('log.lane')
local Log, LogRepair = require('log.log'), require('log.repair')
local Report, Start = require('lib.report'), require('log.start')
local Lifetime = require('lib.lifetime')
local call, format, match = redis.call, string.format, string.match
local concat, floor, max, min = table.concat, math.floor, math.max, math.min

local STEP = 100            -- segments, or lanes, of one call
local CURSORS = 2000        -- cursors that it reads
local PAUSE = 5000          -- ms between rounds over what may be consumed
local REST = 10             -- and how often the time that the last one took
local LONGEST_PAUSE = 600000    -- ms, even if the clock jumped during a round

local EXPIRED = 'has messages that expired unconsumed'


-- The moment at which retention first concerns a message.
function LogDue.soonest(p, ms)
    local age = p.age > 0 and p.cret > 0 and min(p.age, p.cret)
                or max(p.age, p.cret)

    return ms + age
end


-- A group's cursor passes what is older than the queue keeps messages.
-- lane.segment is the segment at the cursor.
-- Returns whether it moved.
function LogDue.skip_old(t, g, lane, cur)
    local p = t.p
    local text = p.age > 0 and lane.segment
    local ms = text and Lane.head(text)
    local limit = t.c.now - p.age

    if not ms or tonumber(ms) > limit then
        return false
    end

    local at = Lane.since(p, lane, limit + 1) or lane.next

    if at <= cur.committed + 1 then
        return false
    end

    Report.notice(p, EXPIRED)
    Lane.pass(g, cur, at - 1)
    cur.seg, lane.segment = at, nil

    return true
end


-- Finds the segments at the head of a lane that are from limit or before,
-- and end before an offset; b.left is how many may be removed.
local function old_ones(t, lane, limit, offset, b)
    local at, n, found, ahead = lane.head, 1, {}, 1
    local old = { fields = {}, at = at }

    while at < min(lane.next, offset) and b.left > 0 and not Context.spent() do
        if not found[at] then
            found = Lane.read_ahead(t.p, lane, at, n, lane.next - at,
                                    min(ahead, b.left, Lane.room(t, 0)))
            ahead = ahead * 4
        end

        local text = found[at]
        local ms, count = Lane.head(text or '')

        if not ms then
            old.gap = true
            break
        end

        n, old.next = tonumber(count), tonumber(ms)

        if old.next > limit or at + n > offset then
            old.stays = true
            break
        end

        Context.spend(#text)
        b.left = b.left - 1
        old.fields[#old.fields + 1] = lane.l .. ':' .. at
        old.ms, old.last, at = old.next, at, at + n
    end

    old.at = at

    return old
end


-- Removes them.  Returns whether there were any, and the time of the last one.
local function cut(t, lane, limit, offset, b)
    local p, old = t.p, old_ones(t, lane, limit, offset, b)

    if not old.ms then
        return old.gap and Gap.skip_gap(t, lane, lane.head)
    end

    Log.many('HDEL', p.segments, old.fields, #old.fields)
    call('ZREMRANGEBYLEX', p.times, format('[%012.0f:', lane.l),
         format('[%012.0f:%013.0f:%012.0f', lane.l, old.ms, old.last))
    Log.set(t, 'n', max(0, t.n - (old.at - lane.head)))
    lane.head = old.at
    call('HSET', p.records, lane.l, Lane.lane_text(lane))

    -- where the next one was not looked at it is no older than the last
    if lane.head == lane.next then
        call('ZREM', p.oldest, lane.l)
    else
        call('ZADD', p.oldest, Lib.text(old.stays and old.next or old.ms),
             lane.l)
    end

    return true, old.ms
end


-- What all groups of a queue have passed of lanes: for each an offset, and
-- the moment from which on messages are to be kept anyway; nothing where
-- no group has a cursor.
local function passed_by_all(t, groups, ls)
    local low, keep = {}, {}

    for i = 1, #groups do
        local g = groups[i]
        local texts = call('HMGET', g.cursors, unpack(ls))

        for k = 1, #ls do
            local text = texts[k]

            if text then
                local to = tonumber(match(text, '^%d+'))
                low[k] = min(low[k] or to, to)
            elseif g.mode == 'a' then
                keep[k] = 0
            else
                keep[k] = min(keep[k] or g.from, g.from)
            end
        end
    end

    return low, keep
end


local function all_start_from_seeks(log, groups)
    for _, group in ipairs(groups) do
        if not Start.is_from_seek(log, group) then
            return false
        end
    end

    return true
end


local function lanes_per_step(group_count)
    return max(1, min(STEP, floor(CURSORS / max(1, group_count))))
end


-- Removes what is older than the queue keeps messages.  Returns whether
-- there is more to do, else when there will be, if ever.
local function expire(t, b)
    local p, limit = t.p, t.c.now - t.p.age
    local count = lanes_per_step(call('HLEN', p.groups))
    local ls = call('ZRANGEBYSCORE', p.oldest, '-inf', Lib.text(limit),
                    'LIMIT', '0', Lib.text(count))
    local lanes = ls[1] and Lane.read_many(p, ls)
    local groups = ls[1] and Lane.groups_of(t) or {}
    local low, keep = passed_by_all(t, groups, ls)

    for i = 1, #ls do
        if b.left == 0 or Context.spent() then
            return true
        end

        local removed, last

        Context.work = Context.work + #groups * 100

        if lanes[i] then
            removed, last = cut(t, lanes[i], limit, lanes[i].next, b)
        end

        if last and (not groups[1] or keep[i] and keep[i] <= last
                     or low[i] and low[i] + 1 < lanes[i].head)
        then
            Report.notice(p, EXPIRED)
        end

        -- none was removed: what retention knew of the lane was too early
        if not lanes[i] then
            call('ZREM', p.oldest, ls[i])
        elseif not removed then
            local ms = Lane.head(call('HGET', p.segments, ls[i] .. ':'
                                      .. lanes[i].head) or '')

            call('ZADD', p.oldest, ms or t.c.text, ls[i])
        end
    end

    if #ls == count then
        return true
    end

    local head = Lib.first_score(p.oldest)

    if head then
        return head + p.age <= t.c.now, head + p.age
    end
end


-- Looks at some lanes of a round over those that have something old enough:
-- from is the moment of the last one of before, skip how many lanes of that
-- moment were seen.  Returns from, skip, and whether the round is over.
local function go_round(t, b, from, skip)
    local p, limit = t.p, t.c.now - t.p.cret
    local groups = Lane.groups_of(t)
    local count = lanes_per_step(#groups)
    local list = groups[1]
                 and call('ZRANGEBYSCORE', p.oldest, from, Lib.text(limit),
                          'WITHSCORES', 'LIMIT', skip, Lib.text(count))
                 or {}
    local ls, n = Lib.names(list), #list / 2

    if n == 0 then
        return from, skip, true
    end

    local lanes = Lane.read_many(p, ls)
    local low, keep = passed_by_all(t, groups, ls)
    local from_seeks = all_start_from_seeks(t, groups)

    for i = 1, n do
        if b.left == 0 or Context.spent() then
            return from, skip, false
        end

        Context.spend(#groups * 100)

        local score = list[i * 2]
        local moved = lanes[i] and (low[i] or from_seeks)
                      and cut(t, lanes[i], min(limit, (keep[i] or 9e15) - 1),
                              low[i] and low[i] + 1 or lanes[i].next, b)

        if score ~= from then
            from, skip = score, 0
        end

        if not moved then
            skip = skip + 1
        end
    end

    return from, skip, n < count
end


-- Removes what is consumed and old enough, in rounds over all lanes that
-- have something so old, with pauses: rr in the hot hash says where a round
-- is, "start:from:skip", or when the next may begin, ":moment".  Returns
-- whether there is more to do, else when there will be, if ever.
local function remove_consumed(t, b)
    local p, now = t.p, t.c.now
    local head = Lib.first_score(p.oldest)
    local due = head and head + p.cret
    local start, from, skip = match(call('HGET', p.hot, 'rr') or '',
                                    '^(%d*):([^:]*):?(%d*)$')

    if start == '' and due and tonumber(from) <= now + LONGEST_PAUSE then
        due = max(due, tonumber(from))
    end

    if not due or due > now then
        return false, due
    end

    if not start or start == '' then
        start, from, skip = now, '-inf', 0
    end

    local over

    from, skip, over = go_round(t, b, from, tonumber(skip))

    if not over then
        call('HSET', p.hot, 'rr', concat({ Lib.text(start), from, skip }, ':'))
        return true
    end

    due = now + max(PAUSE, min((now - start) * REST, LONGEST_PAUSE))
    call('HSET', p.hot, 'rr', ':' .. Lib.text(due))

    return false, due
end


-- Removes windows of ids that are over.  Returns when the next one is.
local function drop_windows(t)
    local p, now = t.p, t.c.now
    local function drop(w)
        Lifetime.delete(p.root, p.index .. ':' .. w, p.runs .. ':' .. w)
    end

    if t.iw == 0 or call('EXISTS', p.index .. ':' .. Lib.text(t.iw)) == 0 then
        return
    end

    if t.ip == 1 and now >= t.is + p.span then
        drop(Lib.text(t.iw - 1))
        Log.set(t, 'ip', 0)
    end

    if now >= t.is + p.span * 2 then
        drop(Lib.text(t.iw))
        return
    end

    return t.is + (t.ip == 1 and p.span or p.span * 2)
end


-- A step of what is due for a queue.  Returns when to come again, or
-- nothing.
function LogDue.due(root, q, now)
    local c = Log.call(root)
    local t = Log.by_id(c, q)

    if not t then
        return
    end

    c.now, c.text = now, Lib.text(now)
    Log.numbers(t)

    Lib.check_types('HLEN', t.p.segments, t.p.records)
    Lib.check_types('ZCARD', t.p.oldest, t.p.times)
    LogRepair.repair(t)

    local b, soon = { left = STEP }, drop_windows(t)

    local function step(fn)
        local more, next = fn(t, b)

        soon = Lib.earlier(more and now or next, soon)
    end

    if t.p.age > 0 then
        step(expire)
    end

    if t.p.cret > 0 then
        step(remove_consumed)
    end

    Log.write_numbers(t)

    return t.repairing and now or soon
end
