-- Logs: records of lanes, groups and cursors, and segments.  log.lua has their
-- formats.

local Lane = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Convert = require('log.convert')
local Gap, Log = require('log.gap'), require('log.log')
local RepairGroup = require('log.repair_group')
local new_list, call, find = Lib.new_list, redis.call, string.find
local format, gmatch, match = string.format, string.gmatch, string.match
local sub, concat, floor, max = string.sub, table.concat, math.floor, math.max
local min = math.min

local digits, number_of = Convert.digits, Convert.number
local LINE = '\n'
local LANE = '>I6I6I6I6I6I6I2'
local GROUP = '^(%d+):(%d+):(%a):(%d+):(%d+):(%d+):(%d+):(%d+)$'
local CURSOR = '^(%d+):(%d+):([^:]*):(%d+):(%d+):(%d+):(%d+):(%d+)()'
local IDLE = '^(%d+):(%d+)::0:0:0:0:(%d+)'    -- most cursors; matches faster
local SEGMENT = '^(%d+):(%d+):(%d+):(%d+):(%d+):(%d+):(%d+)\n()'
local KNOWN = 10000         -- lanes whose numbers are kept from call to call
local READ_COST = 512       -- bytes that take as long to read as one command

-- n in all: key of a queue's lanes → name → number
local kept = { lanes = {}, n = 0 }


-- A lane; l is its number, as text.
function Lane.lane(l, text)
    local next, head, seg, last, act, created, marks, at
        = struct.unpack(LANE, text)
    local since, own = marks % 32, marks % 1024

    return { l = l, next = next, head = head, seg = seg, last = last,
             act = act, created = created, since = since,
             own = (own - since) / 32, runs = (marks - own) / 1024,
             name = sub(text, at) }
end


-- Lanes by their numbers; false for a missing one.
function Lane.read_many(plan, numbers)
    local lanes = Log.many('HMGET', plan.records, numbers, #numbers)

    for i, text in ipairs(lanes) do
        lanes[i] = text and Lane.lane(numbers[i], text)
    end

    return lanes
end


-- The next offset in a partition record.
function Lane.lane_next(text)
    return (struct.unpack('>I6', text))
end


function Lane.lane_text(a)
    return struct.pack(LANE, a.next, a.head, a.seg, a.last, a.act, a.created,
                       a.since + 32 * a.own + 1024 * a.runs) .. a.name
end


-- Lanes by their names, as far as they are all in known; or nothing.
local function recall(t, known, names)
    local ls, parse = new_list(#names), Lane.lane

    for i = 1, #names do
        local number = known[names[i]]

        if not number then
            return
        end

        ls[i] = number
    end

    local lanes = Log.many('HMGET', t.p.records, ls, #ls)

    for i = 1, #ls do
        local record = lanes[i]
        local lane = record and parse(ls[i], record)

        if not lane or lane.name ~= names[i] then
            return
        end

        lanes[i] = lane
    end

    return lanes
end


-- Lanes by their names; false where there is none.  A lane keeps its number,
-- and its record says whether it is the one that is meant.
function Lane.lanes_named(t, names)
    local known, n = kept.lanes[t.p.lanes], #names
    local lanes = known and recall(t, known, names)

    if lanes then
        return lanes
    end

    local found = t.new and {} or Log.many('HMGET', t.p.lanes, names, n)
    local ls, k = {}, 0

    for i = 1, n do
        if found[i] then
            k = k + 1
            ls[k] = found[i]
        end
    end

    local records = Log.many('HMGET', t.p.records, ls, k)

    if kept.n + k > KNOWN then
        kept.lanes, kept.n, known = {}, 0, nil
    end

    if not known then
        known = {}
        kept.lanes[t.p.lanes] = known
    end

    lanes, k, kept.n = {}, 0, kept.n + k

    for i = 1, n do
        lanes[i] = false

        if found[i] then
            k = k + 1
            lanes[i] = records[k] and Lane.lane(found[i], records[k])
            known[names[i]] = found[i]
        end
    end

    return lanes
end


-- "+ 0" converts a string in half the time of tonumber().
function Lane.group(plan, name, text)
    local number, seen, mode, from, created, passed, base, consumed
        = match(text, GROUP)

    return { name = name, g = number, seen = seen + 0, mode = mode,
             from = from + 0, ct = created, passed = passed + 0,
             base = base + 0, consumed = consumed + 0,
             cursor_of = {}, lanes = { nil },
             cursors = plan.root .. ':lc:' .. plan.q .. ':' .. number,
             ready = plan.root .. ':lr:' .. plan.q .. ':' .. number }
end


function Lane.group_text(group)
    return group.g .. ':' .. digits[group.seen] .. ':' .. group.mode .. ':'
           .. digits[group.from] .. ':' .. group.ct .. ':'
           .. digits[group.passed] .. ':' .. digits[group.base] .. ':'
           .. digits[group.consumed]
end


function Lane.write_group(log, group)
    call('HSET', log.p.groups, group.name, Lane.group_text(group))
    group.dirty = nil

    if group.skipped then
        call('HINCRBY', log.p.hot, 'x' .. group.g, format('%.0f', group.skipped))
        group.skipped = nil
    end
end


-- Changes group.passed for any other reason than consumption.  Recording these
-- rare changes spares every ack a counter of its own.
function Lane.set_passed(group, passed)
    if passed ~= group.passed then
        group.skipped = (group.skipped or 0) + passed - group.passed
    end

    group.passed, group.dirty = passed, true
end


-- How many messages a group has acknowledged, dead-lettered or dropped.
function Lane.total_consumed(log, group)
    return max(0, group.passed - (call('HGET', log.p.hot, 'x' .. group.g) or 0))
end


-- A registered group of a queue, or nothing.
function Lane.group_named(t, name)
    local g = t.group_of[name]

    if g == nil then
        local text = call('HGET', t.p.groups, name)

        g = text and Lane.group(t.p, name, text) or false
        t.group_of[name] = g

        if g then
            t.group_list[#t.group_list + 1] = g
        end
    end

    return g or nil
end


-- Returns the groups of a log, up to the optional limit, and how many it has.
function Lane.groups_of(t, limit)
    local all, list = call('HGETALL', t.p.groups), {}

    for i = 1, min(#all, 2 * (limit or #all)), 2 do
        list[#list + 1] = Lane.group(t.p, all[i], all[i + 1])
    end

    return list, #all / 2
end


-- A group begins with what is pushed from now on: that has a later moment and
-- a larger act.
function Lane.begin_now(t, g)
    Log.numbers(t)

    local ms = max(t.c.now, t.last)

    g.mode, g.from, g.base, g.seen = 't', ms + 1, t.pushed, t.act
    Log.set(t, 'reg', ms)
    Log.set(t, 'last', ms)
    Log.set(t, 'seen', max(t.seen, t.act))
end


-- A group begins with what has a moment, or a later one.  What is pushed from
-- now on has, where that moment has been: not one that was a little before.
function Lane.begin_at(t, g, from)
    Log.numbers(t)

    local ms = min(from - 1, t.c.now)

    g.mode, g.from = 't', min(from, 9999999999999)

    if ms > t.reg then
        Log.set(t, 'reg', ms)
    end
end


function Lane.cursor(text)
    local offset, start, timestamp = match(text, IDLE)

    if offset then
        return { committed = number_of[offset], seg = number_of[start],
                 lease = '', expiry = 0, last = 0, lastseg = 0, retries = 0,
                 consumed = number_of[timestamp], ids = nil }
    end

    local committed, seg, lease, expiry, last, lastseg, retries, consumed,
          at = match(text, CURSOR)

    return { committed = number_of[committed], seg = number_of[seg],
             lease = lease, expiry = number_of[expiry],
             last = number_of[last], lastseg = number_of[lastseg],
             retries = number_of[retries], consumed = number_of[consumed],
             ids = lease ~= '' and sub(text, at + 1) or nil }
end


function Lane.cursor_text(cursor)
    if cursor.lease == '' and cursor.expiry == 0 then
        return digits[cursor.committed] .. ':' .. digits[cursor.seg]
               .. '::0:0:0:' .. digits[cursor.retries] .. ':'
               .. digits[cursor.consumed]
    end

    return digits[cursor.committed] .. ':' .. digits[cursor.seg] .. ':'
           .. cursor.lease .. ':' .. digits[cursor.expiry] .. ':'
           .. digits[cursor.last] .. ':' .. digits[cursor.lastseg] .. ':'
           .. digits[cursor.retries] .. ':' .. digits[cursor.consumed]
           .. LINE .. (cursor.ids or '')
end


-- Whether a cursor has a live lease; a retry delay has only an expiry.
function Lane.is_leased(cursor, now)
    return cursor.expiry > now and cursor.lease ~= ''
end


-- How many of a partition's stored messages are in a cursor's live lease.
function Lane.count_leased(partition, cursor, now)
    if not (cursor and Lane.is_leased(cursor, now)) then
        return 0
    end

    return max(0, cursor.last - max(cursor.committed, partition.head - 1))
end


-- Nobody holds the lane any more.
function Lane.let_go(c)
    c.lease, c.expiry, c.last, c.lastseg, c.ids = '', 0, 0, 0, nil
end


function Lane.head(text)
    return match(text, SEGMENT)
end


-- Items from … to of a text in which a byte separates them.
function Lane.items(text, separator, from, to)
    local a, b = 1, 0

    for i = 1, to do
        if i == from then
            a = b + 1
        end

        b = find(text, separator, b + 1, true)
        if not b then
            return sub(text, a)
        end
    end

    return sub(text, a, b - 1)
end


-- ".." makes the long string once: what table.concat() does on its way costs
-- more than the rest of a push.
function Lane.segment(ms, n, flags, producer, ids, traces, lens, payloads)
    return concat({ ms, digits[n], flags, digits[#producer], digits[#ids],
                    digits[#traces], digits[#lens] }, ':')
           .. LINE .. producer .. ids .. traces .. lens .. payloads
end


-- The segment that has messages from … to of one, counted from 1.
function Lane.cut(text, from, to)
    local ms, _, flags, a, b, c, d, at = Lane.head(text)
    local ids, traces, lens = at + a, at + a + b, at + a + b + c
    local list, k = {}, 0
    local skip, size = lens + d, 0

    for len in gmatch(sub(text, lens, lens + d - 1), '%d+') do
        k = k + 1

        if k < from then
            skip = skip + len
        elseif k <= to then
            list[k - from + 1] = len
            size = size + len
        else
            break
        end
    end

    return Lane.segment(ms, to - from + 1, flags, sub(text, at, ids - 1),
                        Lane.items(sub(text, ids, traces - 1), LINE, from,
                                   to),
                        c ~= '0' and Lane.items(sub(text, traces,
                                                    lens - 1), LINE,
                                                from, to) or '',
                        concat(list, ' '), sub(text, skip, skip + size - 1))
end


-- The message at an offset, from the segment that begins at offset at.
function Lane.message(text, at, offset)
    local one = Lane.cut(text, offset - at + 1, offset - at + 1)
    local ms, _, sealed, a, b, x, d, from = Lane.head(one)

    return { offset = Lib.text(offset), ms = ms, sealed = sealed,
             producer = sub(one, from, from + a - 1),
             id = sub(one, from + a, from + a + b - 1),
             trace = sub(one, from + a + b, from + a + b + x - 1),
             payload = sub(one, from + a + b + x + d) }
end


-- Returns segments of a lane from the one at at on, by their
-- starts: of n messages each, as one before was, till want messages; most
-- is how many, at most.
function Lane.read_ahead(p, lane, at, n, want, most)
    local count = min(floor((want + n - 1) / n), most)
    local found, fields, k, prefix = {}, {}, 0, lane.l .. ':'

    for start = at, min(at + (count - 1) * n, lane.next - 1), n do
        k = k + 1
        fields[k] = prefix .. digits[start]
    end

    local texts = call('HMGET', p.segments, unpack(fields, 1, k))

    for i = 1, k do
        found[at + (i - 1) * n] = texts[i] or nil
    end

    return found
end


-- How many segments may be read at once, whatever is in them.
function Lane.room(t, bytes)
    Log.numbers(t)

    return max(1, min(1000, floor((Lib.BYTES - bytes) / max(t.big, 64))))
end


-- The start of the segment with this offset, and its text; it is looked for
-- from the segment at at on.  Nothing where it is gone.
function Lane.seek(t, lane, at, offset)
    local found, n, most = {}, 1, Lane.room(t, 0)

    while at <= offset do
        if not found[at] then
            found = Lane.read_ahead(t.p, lane, at, n, offset - at + 1, most)
        end

        local text = found[at]

        if text then
            local _, count = Lane.head(text)
            n = tonumber(count)

            if offset < at + n then
                return at, text
            end

            at = at + n
        elseif at == offset or (t.c.listing and Context.spent()) then
            return
        else
            at = max(at + 1, Gap.gap_end(t.p, lane, at))
        end
    end
end


-- The last entry of a lane in the index by time that is before a moment,
-- or at it and not after an offset: where to begin to look for these.
function Lane.landmark(p, lane, ms, offset)
    local prefix = format('%012.0f:', lane.l)
    local to = offset and format('[%s%013.0f:%012.0f', prefix, ms, offset)
               or format('(%s%013.0f', prefix, ms)
    local entry = call('ZREVRANGEBYLEX', p.times, to, '[' .. prefix, 'LIMIT',
                       '0', '1')[1]

    return entry and max(lane.head, tonumber(sub(entry, -12)))
           or lane.head
end


-- The offset of a lane's first message of a moment or later, or nothing.
-- The second result is the cost of the search, in bytes.
function Lane.since(p, lane, ms)
    if lane.head == lane.next or lane.last < ms then
        return
    end

    local at, cost = Lane.landmark(p, lane, ms), 0

    while at < lane.next do
        local text = call('HGET', p.segments, lane.l .. ':' .. at)
        local written, n = Lane.head(text or '')

        cost = cost + READ_COST + #(text or '')

        if not n and Context.spent() then
            return at, cost
        elseif not n then
            -- a gap counts unless the segment after it is also too old
            local stop = Gap.gap_end(p, lane, at)

            text = call('HGET', p.segments, lane.l .. ':' .. stop)
            written, n = Lane.head(text or '') or ms, stop - at
        end

        if tonumber(written) >= ms then
            return at, cost
        end

        at = at + n
    end
end


-- A cursor of a group on a lane where it has none; nothing where there is
-- nothing to begin with yet.
function Lane.cursor_start(t, g, lane)
    local at = lane.head

    RepairGroup.check_cursors(t, g)

    if g.mode == 't' then
        at = Lane.since(t.p, lane, g.from)

        if not at then
            if g.from > t.c.now then
                return
            end

            at = lane.next
        end
    end

    -- a group that began at some moment does not count what was before it
    if g.base == 0 or lane.created >= g.from then
        Lane.set_passed(g, g.passed + at - 1)
    end

    return { committed = at - 1, seg = at, lease = '', expiry = 0, last = 0,
             lastseg = 0, retries = 0, consumed = 0, fresh = true }
end


-- Moves a cursor on.
function Lane.commit(g, cur, to)
    g.passed, g.dirty = g.passed + to - cur.committed, true
    cur.committed = to
end


-- Like Lane.commit(), for messages that the group has not consumed.
local function jump(group, cursor, to)
    Lane.set_passed(group, group.passed + to - cursor.committed)
    cursor.committed = to
end


-- Returns the group's cursor on a partition, moved to read an offset next.
-- The offset is the start of a segment, or the end.
function Lane.move_cursor(log, group, partition, cursor, offset)
    cursor = cursor or Lane.cursor_start(log, group, partition)
             or { committed = group.base == 0 and 0 or partition.next - 1,
                  consumed = 0 }

    jump(group, cursor, offset - 1)
    Lane.let_go(cursor)
    cursor.seg, cursor.retries, cursor.fresh = offset, 0, true

    -- the group now reads messages from before its start
    if group.passed < 0 then
        group.base = max(0, group.base + group.passed)
        Lane.set_passed(group, 0)
    end

    return cursor
end


-- A cursor moves on by itself, over what its group does not get.  Of a batch
-- whose lease had ended nothing may be left.
function Lane.pass(g, cur, to)
    jump(g, cur, to)

    if cur.last <= to then
        Lane.let_go(cur)
    end
end


-- What a lane's retention removed is passed.  Returns whether it was.
function Lane.skip_hole(g, cur, lane)
    local moved = cur.committed + 1 < lane.head

    if moved then
        Lane.pass(g, cur, lane.head - 1)
    end

    cur.seg = max(cur.seg, lane.head)

    return moved
end
