-- Logs: messages that are looked at.

local LogRead = ...
local Lib = require('lib.lib')
local Report, LogDead = require('lib.report'), require('log.dead')
local Ids, Merge = require('log.ids'), require('log.merge')
local Lane, Log = require('log.lane'), require('log.log')
local LogFilter = require('log.filter')
local call, floor, max, min = redis.call, math.floor, math.max, math.min

local LANES = 100           -- lanes of each queue that a call reads,
local ALL_LANES = 1000      -- or its share of these, if that is more
local QUEUES = 50           -- queues
local NAMES = 1000          -- among which those are selected
local GROUPS = 100          -- groups that are told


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


-- Returns the partitions with messages since a time: one by its name, or those
-- of each log that were noted last.  Also returns whether some are left out.
local function lanes_of(queues, name, from)
    local list, truncated = {}, false
    local most = max(LANES, floor(ALL_LANES / max(1, #queues)))

    for _, t in ipairs(queues) do
        local ls = name ~= '' and { call('HGET', t.p.lanes, name) or nil }
                   or Log.newest(t.p.noted, 0, most + 1)

        truncated = table.remove(ls, most + 1) or truncated

        for _, lane in ipairs(Lane.read_many(t.p, ls)) do
            if lane and lane.head < lane.next and lane.last >= from then
                lane.t = t
                list[#list + 1] = lane
            end
        end
    end

    return list, truncated
end


-- The first queues that match all filters.  One that is requested by name fails
-- if its format is unknown.  Also returns whether some are left out.
local function queues_of(c, args)
    local names, more = LogFilter.names(c.root, { after = '', name = args.name, task = args.task,
                                                  namespace = args.namespace }, NAMES)
    local open, list = args.name ~= '' and Log.by_name or Log.listed, {}

    for i = 1, min(#names, QUEUES) do
        list[#list + 1] = open(c, names[i])
    end

    return list, more or names[QUEUES + 1]
end


-- What groups have of a lane's messages: the queue mode and its cursor, if any;
-- some other groups with theirs; and how many groups there are.
local function consumption(t, lane)
    if not t.first_groups then
        t.first_groups, t.group_count = Lane.groups_of(t, GROUPS)
    end

    local groups, total = t.first_groups, t.group_count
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


-- Returns the deadline of a cursor's lease, if that includes the offset.
local function lease_deadline(cursor, offset, now)
    return cursor and Lane.is_leased(cursor, now) and offset > cursor.committed
           and offset <= cursor.last and cursor.expiry
end


-- Appends the 22 elements of a message to a reply.
local function tell(c, out, m)
    local t, lane, passed, leased, last_deadline = m.t, m.lane, 0, 0, 0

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

        local deadline = lease_deadline(other.cursor, offset, c.now)

        if deadline then
            leased, last_deadline = leased + 1, max(last_deadline, deadline)
        end
    end

    local committed = lane.mode and passed_offset(lane.mode, queue, m)
    local live = lease_deadline(queue, offset, c.now)

    Lib.extend(out, {
        t.p.q, t.p.name, lane.l, lane.name, m.offset, m.ms, m.producer,
        m.sealed, m.id, m.trace, m.payload, t.labels[1] or '',
        t.labels[2] or '',
        call('HEXISTS', t.p.row_of, lane.l .. ':' .. m.id),
        lane.mode and 1 or 0, committed and Lib.text(committed) or '',
        live and Lib.text(queue.expiry) or '', Lib.text(lane.groups),
        Lib.text(passed), #lane.others, leased, Lib.text(last_deadline)
    })
end


-- log_messages: a page of messages, newest first; see Merge.page().
-- It covers the first 50 queues with the labels, and their 1,000 lanes that were
-- noted last, but 100 of each at least.  Several lanes give 1,000 messages or
-- 4 MiB in all.  A page can be shorter than its limit, which is at most 200.
-- Empty filters match everything.  from and to are in ms, inclusive.
-- committed and lease_deadline are those of the queue mode.  groups counts the
-- other groups, and checked those among the first 100.  Of these, passed have
-- consumed the message, and leased hold it, the last one until leased_until.
-- Cost: O(1000).
function LogRead.log_messages(root, args)
    local c = Log.call(root)
    local query = { from = max(0, args.from), to = args.to,
                    offset = max(0, args.offset),
                    limit = max(1, min(200, args.limit)) }
    local queues, has_more_queues = queues_of(c, args)
    local lanes, has_more_lanes = lanes_of(queues, args.partition_name,
                                           query.from)
    local page = Merge.page(lanes, query)
    local truncated = page.truncated or has_more_queues or has_more_lanes
    local out = { Lib.text(page.next_offset), page.has_more and 1 or 0,
                  truncated and 1 or 0 }

    for _, message in ipairs(page.messages) do
        tell(c, out, message)
    end

    return out
end
