-- Redrive: dead letters go back to where they came from, or to another queue.
--
-- It runs on a full Redis, which the dead letters themselves may have filled.  A
-- move frees its source, so only the destination's indexes add memory.

local Redrive = ...
local FifoDue, Fifo = require('fifo.due'), require('fifo.fifo')
local Entry, Expiry = require('queue.entry'), require('queue.expiry')
local Context, Lib = require('lib.context'), require('lib.lib')
local Report, Count = require('lib.report'), require('queue.count')
local Dead, Keys = require('queue.dead'), require('queue.keys')
local Limits, Records = require('queue.limits'), require('queue.records')
local Groups, Totals = require('groups.groups'), require('queue.totals')
local Redriven = require('keyed.redriven')
local call, match = redis.call, string.match
local table_remove, max, min = table.remove, math.max, math.min

-- What has no queue to go back to stays, and is not looked at again unless a
-- destination is named: rc in the hot hash is the last such message of m, and
-- those of f, and groups that begin with one, have a score before all others.
local STAYS = 2 * Dead.AGAIN
local OTHERS = '(' .. -Dead.AGAIN


-- Finds the queue that a message goes to, by its origin.
function Redrive.redrive_router(p, dest)
    local known = {}

    return function(origin)
        if dest then
            return dest
        end

        local q = origin and match(origin, '^[^,]*,[^,]*,[^,]*,([^,]*)')

        if q and known[q] == nil then
            local s = Records.read_state(p.root, q, Keys.read_plan)
            local to = s and Keys.plan(p.root, s)

            known[q] = to and to.fifo == p.fifo and to.q ~= p.q and to or false
        end

        return q and known[q] or nil
    end
end


-- Whether a call has done or seen enough: limit messages moved, 1,000 looked at,
-- or 2 MiB of them.
local function spent(v)
    return v.moved >= v.limit or v.seen >= Lib.BATCH or v.bytes >= Context.WORK
           or Context.spent()
end


-- Whether something of this time has come since the redrive began, as a letter that failed
-- again.  A time in the future says nothing, because the clock has gone back.
local function is_new(v, time, now)
    return time > v.began and time <= now
end


-- A message of a standard queue as it is needed here, by its id and entry.
local function look(v, id, entry)
    v.seen = v.seen + 1

    return { id = id, origin = entry and Lib.by_name(entry[2]).o,
             size = Entry.size(entry) }
end


-- Moves messages, of which stay(id) is told of those that stay.  Returns whether
-- it came through all of them.
local function move_all(v, p, list, to_of, now, stay)
    local by, order = {}, {}

    for _, m in ipairs(list) do
        local to = to_of(m.origin)

        v.bytes = v.bytes + m.size

        if not to then
            stay(m.id)

        elseif by[to] then
            by[to][#by[to] + 1] = m.id

        else
            by[to], order[#order + 1] = { m.id }, to
        end
    end

    for _, to in ipairs(order) do
        local n, moved = Dead.move(p, to, by[to], now, 'rd', nil, Redriven.put)

        v.moved = v.moved + moved

        if n < #by[to] then
            return false
        end
    end

    return true
end


-- Messages of an index, f or y, with scores from one to another.  Returns whether there
-- may be more.
local function redrive_due(v, p, index, from, text, to_of, now)
    local full = true

    local function stay(id)
        call('ZADD', p.f, 'XX', Lib.text(now - STAYS), id)
    end

    while full and not spent(v) do
        local count = min(v.limit - v.moved, Limits.few(p))
        local ids = call('ZRANGEBYSCORE', index, from, text, 'LIMIT', '0', count)
        local list = {}

        for i, id in ipairs(ids) do
            local stream, raw = Entry.locate(p, id)

            list[i] = look(v, id, call('XRANGE', stream, raw, raw)[1])
        end

        if not move_all(v, p, list, to_of, now, stay) then
            return true
        end

        full = #ids == count
    end

    return full
end


-- Messages that were never received.  Likewise.
local function redrive_new(v, p, dest, to_of, now)
    local h = call('HMGET', p.hot, 'cur', 'rc')
    local from = h[1]

    if not dest and h[2] and Lib.after(h[2], from) then
        from = h[2]
    end

    while not spent(v) do
        local entries = call('XRANGE', p.m, '(' .. from, '+', 'COUNT',
                             min(v.limit - v.moved, Limits.few(p)))
        local list, stays = {}, nil

        for i, entry in ipairs(entries) do
            if is_new(v, Lib.sent(entry[1]), now) then
                break
            end

            list[i], from = look(v, entry[1], entry), entry[1]
        end

        if not list[1] then
            return false
        end

        if not move_all(v, p, list, to_of, now, function(id) stays = id end) then
            return true
        end

        if stays then
            call('HSET', p.hot, 'rc', stays)
        end
    end

    return true
end


local function redrive_standard(v, p, dest, to_of, now)
    local more = Count.catch_up(p, now, v.limit)
    local from, text = dest and '-inf' or OTHERS, Lib.text(now)
    local parked = Groups.parked_score(Groups.NONE)

    if more and Expiry.is_pending(p, now) then
        return true
    end

    -- what is delayed or waits in a group is no dead letter
    return (not dest and redrive_due(v, p, p.f, parked, parked, to_of, now))
           or redrive_due(v, p, p.f, from, text, to_of, now)
           or (dest and redrive_due(v, p, p.y, from, text, to_of, now))
           or redrive_new(v, p, dest, to_of, now)
           or more
end


-- Takes messages off the front of a group, as many as go to the same queue.
-- Returns that, the messages, what is left of those in d, and HDEL's arguments.
local function take(v, c, g, to_of)
    local p, to, list, moved = c.p, nil, {}, v.moved
    local received = g.received and Fifo.received(p, g.gid) or {}
    local gone = { p.u }

    while moved + #list < v.limit and v.bytes < Context.WORK
          and (received[1] or g.h <= g.t)
    do
        local seq = received[1] and received[1].seq or g.h
        local value, field = Fifo.read_message(p, g, seq)
        local ms, _, due, _, origin = Fifo.head(value or '0-0::0::')
        local next_to = value and to_of(origin)

        v.bytes = v.bytes + (value and #value or 0)

        if not next_to or (to and next_to ~= to) or (due and due > c.now)
            or Expiry.has_expired(p, ms, c.now) or is_new(v, ms, c.now)
        then
            g.has_new_head = value and is_new(v, ms, c.now)
            break
        end

        to = next_to
        list[#list + 1] = FifoDue.moved(p, g, value)
        gone[#gone + 1] = field

        if received[1] then
            table_remove(received, 1)
        else
            g.h = g.h + 1
        end
    end

    return to, list, received, gone
end


-- Moves what it can of a group whose turn it is.  Returns whether that was
-- anything.
local function redrive_group(v, p, name, to_of, now, cutoff)
    local c = Fifo.open_fifo(p, now)

    if cutoff then
        v.seen = v.seen + FifoDue.look_at_age(c, name, cutoff, 50)
        Fifo.close_fifo(c)                  -- before what may fail
        c = Fifo.open_fifo(p, now)
    end

    local g = Fifo.read_group(p, name)
    local to, list, left, gone

    if g and not g.received and Fifo.skip_gap(p, g) then
        Fifo.settle(c, g, {}, v.began)
        Fifo.close_fifo(c)

        return true
    end

    if g then
        to, list, left, gone = take(v, c, g, to_of)
    end

    if to then
        FifoDue.append_moved(to, list)
        call('HDEL', unpack(gone))
        c.n, v.moved = c.n - #list, v.moved + #list
        Fifo.lose_fifo(c, 'rd', #list)
        Fifo.settle(c, g, left, v.began)
        Totals.note_redrive(to)

    elseif g and g.has_new_head then
        call('ZADD', p.o, 'XX', Lib.text(now), name)
    end

    Fifo.close_fifo(c)
    v.seen = v.seen + 1 + (list and #list or 0)

    return to or not g or g.has_new_head
end


local function redrive_fifo(v, p, dest, to_of, now)
    local cutoff, soon = FifoDue.catch_up_fifo(p, now, v.limit)
    local is_behind = soon and soon <= now
    local more = cutoff or is_behind

    -- A group whose timeout a later step ends gets that step's time as its turn, and would
    -- look new.  So the redrive begins only when none is left.
    if is_behind and v.is_first then
        v.began = 0

        return true
    end

    while not spent(v) do
        local name, turn = unpack(call('ZRANGEBYSCORE', p.o, dest and '-inf' or OTHERS, '+inf',
                                       'WITHSCORES', 'LIMIT', '0', '1'))

        if not name or is_new(v, tonumber(turn), now) then
            return more
        end

        if not redrive_group(v, p, name, to_of, now, cutoff) then
            if dest then
                return more
            end

            call('ZADD', p.o, 'XX', Lib.text(now - STAYS), name)
        end
    end

    return true
end


-- Returns the queue that a nonempty reference names, or nil and an error.
function Redrive.redrive_destination(plan, ref)
    if ref == '' then
        return
    end

    local destination = Records.find_plan(plan.root, ref)

    if not destination then
        return nil, Report.err('NODEST', 'no such queue')
    elseif destination.fifo ~= plan.fifo then
        return nil, Report.err('DESTKIND', 'the queue is of another kind')
    elseif destination.q == plan.q then
        return nil, Report.err('DESTSELF', 'a queue cannot be its own')
    end

    return destination
end


-- Moves up to limit messages (at most 100) to the destination, or to their
-- sources if it is nil.  Those that arrived after the optional time began stay.  Returns
-- how many moved, whether more may follow, and began, or 0 if it has yet to begin.
function Redrive.redrive_step(plan, destination, limit, now, began)
    local progress = { limit = max(1, min(limit, 100)), moved = 0, seen = 0,
                       bytes = 0, began = began or now, is_first = not began }
    local redrive = plan.fifo and redrive_fifo or redrive_standard
    local more = redrive(progress, plan, destination,
                         Redrive.redrive_router(plan, destination), now)

    return progress.moved, more, progress.began
end


-- redrive: moves visible messages of a dead-letter queue back to the queues that
-- they came from, where they are new, or to another queue.
-- destination is a reference, or empty; limit is at most 100.  began is 0, or else that of
-- the previous step's reply.  remaining counts the visible messages.
-- Messages without a source queue stay, in a FIFO queue
-- with the rest of their group.  Errors: NOQUEUE; NODEST, DESTKIND (a queue of
-- another kind), DESTSELF.
-- Cost: O(log in flight) for each of at most 1,000 messages; it stops after
-- 2 MiB.
Redrive.redrive = Records.with_plan(function(_, args, p)
    local dest, failure = Redrive.redrive_destination(p, args.destination)

    if failure then
        return failure
    end

    local now = Context.now()
    local moved, more, began = Redrive.redrive_step(
        p, dest, args.limit, now, (args.began or 0) > 0 and min(args.began, now))

    return { moved, (Count.counts(p, now)), more and 1 or 0, began }
end)
