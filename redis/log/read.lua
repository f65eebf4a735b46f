-- Logs: messages that are looked at.

local LogRead = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Report, LogDead = require('lib.report'), require('log.dead')
local Gap, Ids = require('log.gap'), require('log.ids')
local Lane, Log = require('log.lane'), require('log.log')
local LogFilter = require('log.filter')
local call, format, sub = redis.call, string.format, string.sub
local max, min = math.max, math.min

local PAGE = 1000           -- messages that are read in a call
local LANES = 100           -- lanes
local QUEUES = 50           -- queues
local NAMES = 1000          -- among which those are selected
local GROUPS = 100          -- groups that are told
local MARKS = 100           -- blocks of a lane


-- The message of a lane at an offset, or nothing.
local function read_one(t, lane, offset, ms)
    if offset < lane.head or offset >= lane.next then
        return
    end

    local at, text = Lane.seek(t, lane,
                               Lane.landmark(t.p, lane, ms, offset), offset)

    return at and Lane.message(text, at, offset)
end


-- A message by its id, or nothing.
function LogRead.message_of(t, l, id)
    local lane = Lane.read_many(t.p, { l })[1]
    local found = lane and Ids.look_up(t, lane, { id }) or {}

    return found.offsets
           and read_one(t, lane, found.offsets[1], found.moments[1])
end


-- Returns an offset up to which a group has passed a message's partition, or nothing.
-- Without a cursor, a message before the group's start counts as passed.
local function passed_offset(group, cursor, message)
    return cursor and cursor.committed
           or group.mode == 't' and tonumber(message.ms) < group.from
              and tonumber(message.offset)
end


-- What the groups of a queue have of a message of a lane: name, committed,
-- live lease or nothing, its end, moment of the last commit.
local function tell_groups(out, t, l, m)
    local groups = Lane.groups_of(t, GROUPS)

    out[#out + 1] = #groups

    for _, g in ipairs(groups) do
        local text = call('HGET', g.cursors, l)
        local cur = text and Lane.cursor(text)
        local live = cur and Lane.is_leased(cur, t.c.now)
        local passed = passed_offset(g, cur, m)

        Lib.append(out, g.name, passed and Lib.text(passed) or '',
                   live and cur.lease or '',
                   live and Lib.text(cur.expiry) or '',
                   cur and Lib.text(cur.consumed) or '')
    end
end


-- log_message: a message by its id, as far as it is known: while its window
-- of ids is there, or it has dead letters.
-- stored is 0 if only a dead letter is left.  Lists at most 100 dead letters,
-- the oldest first, and 100 consumers.  Errors: NOMESSAGE.
-- Cost: O(log lanes + groups).
-- A dead letter's payload is left empty if it exceeds 4 MiB.
function LogRead.log_message(root, args)
    local t = Log.by_id(Log.call(root), args.log_id)
    local l, id = args.partition, args.transaction_id
    local lane = t and Lane.read_many(t.p, { l })[1]

    if not lane then
        return Report.err('NOMESSAGE', 'no such message')
    end

    local numbers = Log.numbers_of(t.p.row_of, l, id)
    local rows = LogDead.dead_rows(t, { unpack(numbers, 1, GROUPS) }, 0)
    local found, last = Ids.look_up(t, lane, { id }), rows[#rows]
    local offset = found.offsets and found.offsets[1]
                   or last and tonumber(last.offset)
    local m = offset and read_one(t, lane, offset, found.offsets
                                  and found.moments[1] or tonumber(last.ms))
    local stored = m and 1 or 0

    m = m or last
    if not m then
        return Report.err('NOMESSAGE', 'no such message')
    end

    local labels = call('HMGET', Log.settings(root, t.p.q), 'ns', 'task')
    local out = { stored, m.offset, m.ms, m.producer, m.sealed, m.payload,
                  m.id, m.trace or '', t.p.name, lane.name, labels[1] or '',
                  labels[2] or '', t.p.s, #rows }

    for i = 1, #rows do
        -- the reply already has the payload: do not repeat a large one
        if #rows[i].payload > Lib.BYTES then
            rows[i].payload = ''
        end

        LogDead.tell_row(out, t, rows[i])
    end

    tell_groups(out, t, l, m)

    return out
end


-- The segments of a lane from one offset to before another, where they begin.
local function read_block(b, t, lane, at, stop)
    local n, found, list = 1, {}, {}

    while at < stop do
        if not found[at] then
            found = Lane.read_ahead(t.p, lane, at, n, stop - at,
                                    Lane.room(t, b.bytes))
        end

        local text = found[at]
        local ms, count = Lane.head(text or '')

        if ms then
            n = tonumber(count)
            b.bytes = b.bytes + #text
            list[#list + 1] = { at = at, text = text, n = n,
                                ms = tonumber(ms) }
            at = at + n
        else
            at = Context.spent() and stop or Gap.gap_end(t.p, lane, at)
        end
    end

    return list
end


-- Adds messages of a segment to b.list, the last one first.
local function add(b, t, lane, s, want)
    for offset = s.at + s.n - 1, s.at, -1 do
        if want == 0 or b.left == 0 then
            return 0
        end

        local m = Lane.message(s.text, s.at, offset)

        m.t, m.lane = t, lane
        b.list[#b.list + 1] = m
        want, b.left = want - 1, b.left - 1
    end

    return want
end


-- The last messages of a lane that are of moments from … to, want at most,
-- are added to b.list: block by block, as the index by time has them.
local function read_last(b, t, lane, from, to, want)
    local stop = to < lane.last and Lane.since(t.p, lane, to + 1)
                 or lane.next
    local low = Lane.landmark(t.p, lane, from)
    local prefix = format('[%012.0f:', lane.l)
    local marks = call('ZREVRANGEBYLEX', t.p.times, prefix .. '~', prefix,
                       'LIMIT', '0', Lib.text(MARKS))

    for i = 1, #marks + 1 do
        local start = max(low, marks[i] and tonumber(sub(marks[i], -12))
                               or #marks < MARKS and low or stop)
        local list = start < stop and read_block(b, t, lane, start, stop)
                     or {}

        for k = #list, 1, -1 do
            want = list[k].ms >= from and add(b, t, lane, list[k], want)
                   or want
        end

        stop = min(stop, start)

        if want == 0 or b.left == 0 or b.bytes >= Lib.BYTES or stop <= low then
            return
        end
    end
end


-- The lanes of queues to look at: one by its name, or those that were noted
-- last, the one with the newest messages first.
local function lanes_of(queues, name, from)
    local list = {}

    for _, t in ipairs(queues) do
        local ls = name ~= '' and { call('HGET', t.p.lanes, name) or nil }
                   or Log.newest(t.p.noted, 0, LANES)

        for _, lane in ipairs(Lane.read_many(t.p, ls)) do
            if lane and lane.head < lane.next and lane.last >= from then
                lane.t = t
                list[#list + 1] = lane
            end
        end
    end

    table.sort(list, function(a, b)
        return a.last > b.last
    end)

    return list
end


-- The first queues that match all filters.  One that is requested by name fails
-- if its format is unknown.
local function queues_of(c, args)
    local names = LogFilter.names(c.root, { after = '', name = args.name, task = args.task,
                                            namespace = args.namespace }, NAMES)
    local open, list = args.name ~= '' and Log.by_name or Log.listed, {}

    for i = 1, min(#names, QUEUES) do
        list[#list + 1] = open(c, names[i])
    end

    return list
end


-- What groups have of a lane's messages: the queue mode and its cursor, if any;
-- some other groups with theirs; and how many groups there are.
local function consumption(t, lane)
    local groups, total = Lane.groups_of(t, GROUPS)
    local queue, others = nil, {}

    for _, g in ipairs(groups) do
        local text = call('HGET', g.cursors, lane.l)
        local cur = text and Lane.cursor(text)

        if g.name == '__QUEUE_MODE__' then
            queue, lane.mode = cur or nil, g
        else
            others[#others + 1] = { group = g, cursor = cur }
        end
    end

    lane.queue, lane.others = queue, others
    lane.groups = total - (lane.mode and 1 or 0)
end


-- Appends the 19 elements of a message to a reply.
local function tell(c, out, m)
    local t, lane, passed = m.t, m.lane, 0

    if not lane.others then
        consumption(t, lane)
    end

    if not t.labels then
        t.labels = call('HMGET', Log.settings(c.root, t.p.q), 'ns', 'task')
    end

    local queue, offset = lane.queue, tonumber(m.offset)

    for _, other in ipairs(lane.others) do
        if (passed_offset(other.group, other.cursor, m) or 0) >= offset then
            passed = passed + 1
        end
    end

    local committed = lane.mode and passed_offset(lane.mode, queue, m)
    local live = queue and Lane.is_leased(queue, c.now)
                 and offset > queue.committed and offset <= queue.last

    Lib.extend(out, {
        t.p.q, t.p.name, lane.l, lane.name, m.offset, m.ms, m.producer,
        m.sealed, m.id, m.trace, m.payload, t.labels[1] or '',
        t.labels[2] or '',
        call('HEXISTS', t.p.row_of, lane.l .. ':' .. m.id),
        lane.mode and 1 or 0, committed and Lib.text(committed) or '',
        live and Lib.text(queue.expiry) or '', Lib.text(lane.groups),
        Lib.text(passed)
    })
end


-- log_messages: messages, the newest first.  What is looked at is limited:
-- the first 50 queues with the labels, of each the 100 lanes that were noted
-- last, of these the ones with the newest messages, 1,000 messages or 4 MiB
-- in all.
-- Empty filters match everything.  from and to are in ms, inclusive; limit is
-- at most 200.  committed and lease_deadline are those of the queue mode.
-- groups counts the other groups, and passed those that consumed the message.
-- Cost: O(1000).
function LogRead.log_messages(root, args)
    local c, from, to = Log.call(root), max(0, args.from), args.to
    local offset, limit = max(0, args.offset), max(1, min(200, args.limit))
    local b, out = { left = PAGE, bytes = 0, list = {} }, {}
    local queues = queues_of(c, args)

    for _, lane in ipairs(lanes_of(queues, args.partition_name, from)) do
        if b.left <= 0 or b.bytes >= Lib.BYTES then
            break
        end

        Log.numbers(lane.t)
        read_last(b, lane.t, lane, from, to, offset + limit)
    end

    local list = b.list

    table.sort(list, function(x, y)
        if x.ms ~= y.ms then
            return tonumber(x.ms) > tonumber(y.ms)
        elseif x.lane ~= y.lane then
            return x.lane.t.p.name .. x.lane.name < y.lane.t.p.name
                                                    .. y.lane.name
        end

        return tonumber(x.offset) > tonumber(y.offset)
    end)

    for i = offset + 1, min(#list, offset + limit) do
        tell(c, out, list[i])
    end

    return out
end
