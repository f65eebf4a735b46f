-- What becomes due on FIFO queues by the passing of time: ends of visibility and
-- delay, dead letters, retention.

local FifoDue = ...
local Fifo, FifoSend = require('fifo.fifo'), require('fifo.send')
local Context, Lib = require('lib.context'), require('lib.lib')
local Dead, Hooks = require('queue.dead'), require('queue.hooks')
local Reason, Repair = require('queue.reason'), require('queue.repair')
local History, Entry = require('queue.sqs_history'), require('queue.entry')
local Waits = require('retries.waits')
local Expiry = require('queue.expiry')
local call, match, sub = redis.call, string.match, string.sub
local concat, table_insert = table.concat, table.insert
local table_remove, min = table.remove, math.min


-- Moves messages of a group (entries of d) to the dead-letter queue: one at
-- least, and more unless the call has done enough.  Returns those that are left,
-- and when to look at them again if that is not now.
local function bury(c, to, g, entries)
    if c.p.sub then
        return Hooks.forward_fifo(c, to, g, entries)
    end

    local p, fields, list, n = c.p, {}, {}, 0

    while n < #entries and (n == 0 or not Context.spent()) do
        n = n + 1
        fields[n] = Fifo.field(g, entries[n].seq)

        local value = call('HGET', p.u, fields[n])

        Context.spend(value and #value or 0)

        if value and (Fifo.head(value) > c.now - p.ret
                      or Expiry.keeps(p, (select(5, Fifo.head(value)))))
        then
            local m = FifoDue.moved(p, g, value, Reason.dead_letter_reason(
                p, entries[n].token, entries[n].last, #value))

            m.origin = concat({ m.origin, p.q, entries[n].count,
                                Lib.text(c.now) }, ',')
            list[#list + 1] = m
        end
    end

    if list[1] then
        FifoDue.append_moved(to, list)
    end

    for index = 1, n do
        Fifo.count_failure(c, entries[index])

        if History.is_marked(entries[index].first) then
            History.record_dead_letter(p, fields[index], to)
        end
    end

    call('HDEL', p.u, unpack(fields))
    c.n = c.n - n
    Fifo.lose_fifo(c, 'dl', #list)
    Fifo.lose_fifo(c, 'ex', n - #list)

    return { unpack(entries, n + 1) }
end


-- A message of a group as FifoSend.append() takes it, to be stored in another
-- queue.
function FifoDue.moved(p, g, value, reason)
    local ms, n, _, length, origin, at = Fifo.head(value)
    local id = Lib.text(ms) .. '-' .. n

    return { group = g.name, body = sub(value, at, at + length - 1),
             attributes = Reason.with_reason(sub(value, at + length), reason),
             origin = Entry.origin(p, id, origin ~= '' and origin or nil) }
end


-- Stores messages from FifoDue.moved() in their new queue.
function FifoDue.append_moved(queue, messages)
    FifoSend.append(queue, messages)

    for _, message in ipairs(messages) do
        Dead.notify_sender(queue, nil, message.origin, message.body,
                           message.attributes)
    end
end


-- Makes a group's new first entry due if it is a dead letter that waited for
-- the messages before it.
function FifoDue.release_dead_letter(change, entry)
    if entry and entry.moment == 0 and Reason.is_dead_letter(change.p, entry) then
        entry.moment, change.nf = change.now, change.nf + 1
    end
end


-- Ends what ended of a group that is in f.
local function end_group(c, name)
    local p, g = c.p, Fifo.read_group(c.p, name)

    if not (g and g.received) then
        call('ZREM', p.f, name)
        return 1
    end

    local list, dead, stay = Fifo.received(p, g.gid), {}, {}
    local to = p.mrc > 0 and Dead.dead_letter_queue(p)

    if not list[1] then
        Repair.repair_group(c, g)
        return 1
    end

    for i = 1, #list do
        local e = list[i]

        if e.moment > 0 and e.moment <= c.now then
            e.moment = 0
            c.nf = c.nf - 1

            if p.sub then
                Hooks.lapse_ack(e)
            end
        end

        -- To keep the order, a dead letter waits for the messages before it.
        if to and e.moment == 0 and not stay[1]
            and Reason.is_dead_letter(p, e)
        then
            dead[#dead + 1] = e
        else
            stay[#stay + 1] = e
        end
    end

    if dead[1] then
        local left, later = bury(c, to, g, dead)

        for _, e in ipairs(left) do         -- too much for one call
            e.moment = later or c.now
            c.nf = c.nf + 1
            table_insert(stay, e)
        end

        table.sort(stay, function(one, other) return one.seq < other.seq end)
    end

    Fifo.settle(c, g, stay, c.now)

    return #list
end


-- Ends what ended by now of batches, groups and delays: about limit messages,
-- fewer where dead letters are large, of one group at least.
function FifoDue.end_fifo(c, limit)
    local p, n, text = c.p, 0, Lib.text(c.now)

    Fifo.explode_fifo_ended(c, text, limit)

    while n == 0 or (n < limit and not Context.spent()) do
        local names = call('ZRANGEBYSCORE', p.f, '-inf', text, 'LIMIT', '0',
                           '10')

        for i = 1, #names do
            if n == 0 or not Context.spent() then
                n = n + end_group(c, names[i])
            end
        end

        if #names < 10 then
            break
        end
    end

    local late = call('ZRANGEBYSCORE', p.k, '-inf', text, 'WITHSCORES', 'LIMIT',
                      '0', limit)

    for i = 1, #late, 2 do
        call('ZADD', p.o, late[i + 1], late[i])
        call('ZREM', p.k, late[i])
        c.ready = true
    end

    Lib.call_with('ZREM', p.y, call('ZRANGEBYSCORE', p.y, '-inf', text, 'LIMIT',
                                    '0', limit))
end


-- The number of a group's first message, which is in d, in a batch or neither.
function FifoDue.first_of(p, g)
    local first = g.received and Fifo.received(p, g.gid)[1]

    return first and first.seq or g.h
end


-- When a message was sent, the end of its delay, and its value; nothing where it
-- is not there.
function FifoDue.age(p, g, seq)
    local value = Fifo.read_message(p, g, seq)

    Context.spend(value and #value or 0)

    if value then
        local ms, _, due = Fifo.head(value)
        return ms, due, value
    end
end


-- Returns the dead-letter queue if expired messages go there, and the cutoff, which
-- is 0 if expiry is suspended.
local function expiry_target(change, cutoff)
    if change.moves_expired == nil then
        change.moves_expired = Expiry.applies(change.p) or false
        change.target = change.moves_expired and Expiry.target(change.p)
        change.is_suspended = change.moves_expired and not change.target
    end

    return change.target, change.is_suspended and 0 or cutoff
end


-- An expired message as a dead letter.  entry is its delivery, if it has one.
local function expired_letter(queue, target, group, field, value, entry)
    local suffix, reason = Expiry.describe(queue, entry, Fifo.head(value), #value)
    local message = FifoDue.moved(queue, group, value, reason)

    if entry and History.is_marked(entry.first) then
        History.record_dead_letter(queue, field, target)
    end

    message.origin = message.origin .. suffix

    return message
end


-- Removes messages that were sent at the moment cutoff or before from the front
-- of a group that is in no batch, one at least.  Returns how many these were.
-- With a target, they become its dead letters, if the call has room for them.
local function trim(c, g, cutoff, limit, target)
    local p, n = c.p, 0
    local gone, late, letters = {}, {}, {}
    local list = g.received and Fifo.received(p, g.gid) or {}

    while n < limit and (n == 0 or not Context.spent())
          and (list[1] or g.h <= g.t)
    do
        local seq = list[1] and list[1].seq or g.h
        local ms, due, value = FifoDue.age(p, g, seq)

        if ms and (ms > cutoff or target and Expiry.room() == 0) then
            break
        end

        n = n + 1
        gone[#gone + 1] = Fifo.field(g, seq)

        if target and ms and not Expiry.is_dead_letter((select(5, Fifo.head(value))))
        then
            letters[#letters + 1] = expired_letter(p, target, g, gone[#gone], value,
                                                   list[1])
        end

        if due then
            late[#late + 1] = gone[#gone] .. ':' .. g.name
        end

        if list[1] then
            c.nf = c.nf - (list[1].moment > 0 and 1 or 0)
            table_remove(list, 1)
        else
            g.h = g.h + 1
        end
    end

    if letters[1] then
        FifoDue.append_moved(target, letters)
        Fifo.lose_fifo(c, 'dl', #letters)
    end

    if gone[1] then
        local removed = call('HDEL', p.u, unpack(gone))

        c.n = c.n - removed
        Fifo.lose_fifo(c, 'ex', removed - #letters)
    end

    Lib.call_with('ZREM', p.y, late)
    FifoDue.release_dead_letter(c, list[1])

    -- one of which the first message stays at a redrive has another one now
    local turn = tonumber(call('ZSCORE', p.o, g.name))
    Fifo.settle(c, g, list, turn and turn >= 0 and turn or c.now)

    return n
end


-- Takes batches apart till a group is in none.  Returns how many messages they
-- had, and whether it is.
function FifoDue.out_of_batches(c, g, limit)
    local p, n = c.p, 0

    if g.received or call('ZSCORE', p.o, g.name) or call('ZSCORE', p.k, g.name)
    then
        return 0, true
    end

    while n < limit do
        local some = Fifo.explode_fifo_ended(c, '+inf', 10)
        local record = call('HGET', p.g, g.name)

        n = n + some

        if not record or some == 0 or match(record, ':d$') then
            return n, true
        end
    end

    return n, false
end


-- Removes up to limit messages that outlived their retention, fewer where they
-- are large, of one group at least.  Returns true and sets hx when no such
-- message is left.  x has for each group a moment at which, or after which, its
-- first message was sent.
function FifoDue.sweep_fifo(c, limit)
    local p, left = c.p, limit
    local cutoff = c.now - p.ret
    local last = call('HGET', p.hot, 'last')

    if last and tonumber(match(last, '^%d+')) <= cutoff and not Expiry.applies(p)
    then
        call('UNLINK', Waits.key(p), unpack(p.keys))
        c.n, c.nb, c.nf = -call('HGET', p.hot, 'n'), -c.had_nb, -c.had_nf
        Fifo.lose_fifo(c, 'ex', -c.n)
    end

    while left == limit or (left > 0 and not Context.spent() and Expiry.room() > 0) do
        local name, score = unpack(call('ZRANGE', p.x, '0', '0', 'WITHSCORES'))

        if not name or tonumber(score) > cutoff then
            call('HSET', p.hot, 'hx', Lib.text((tonumber(score) or c.now)
                                               + p.ret))
            return true
        end

        left = left - FifoDue.look_at_age(c, name, cutoff, left)

        if c.is_suspended then
            call('HSET', p.hot, 'hx', Lib.text(c.now + Expiry.SUSPENSION))
            return true
        end
    end

    return false
end


-- Sets right what x says of a group, and removes what outlived its retention.
-- Returns how many messages it looked at.
function FifoDue.look_at_age(c, name, cutoff, limit)
    local p, g, n = c.p, Fifo.read_group(c.p, name), 0

    -- Without its record in d, its received messages would not count.
    if g and g.received and call('HEXISTS', p.d, g.gid) == 0 then
        Repair.repair_group(c, g)
        g = Fifo.read_group(p, name)
    end

    if not g then
        call('ZREM', p.x, name)
        return 1
    end

    local ms, target = FifoDue.age(p, g, FifoDue.first_of(p, g)), nil

    if cutoff > 0 and (ms or 0) <= cutoff then
        target, cutoff = expiry_target(c, cutoff)
    end

    if not ms or ms <= cutoff then
        local some, out = FifoDue.out_of_batches(c, g, limit)

        n = some

        if out and n < limit then
            n = n + trim(c, Fifo.read_group(p, name), cutoff, limit - n, target)
        end

        g = Fifo.read_group(p, name)
        ms = g and FifoDue.age(p, g, FifoDue.first_of(p, g))
    end

    if ms and ms > cutoff then
        call('ZADD', p.x, 'XX', Lib.text(ms), name)
    end

    return n + 1
end


-- The first moment at which something ends on a FIFO queue, or nothing.
function FifoDue.next_end(p)
    return Lib.earlier(Lib.earlier(Lib.first_score(p.b), Lib.first_score(p.f)),
                       Lib.first_score(p.k))
end


-- Keys of a wrong type fail here.  Returns the size of each key.
function FifoDue.check_fifo(p)
    local sizes = {}

    for i = 1, #p.keys do
        local key = p.keys[i]
        local hash = key == p.u or key == p.g or key == p.d or key == p.e

        sizes[key] = call(hash and 'HLEN' or 'ZCARD', key)
    end

    return sizes
end


-- Brings a FIFO queue up to this moment, about limit messages of each kind.
-- Returns the moment up to which was sent what is left and outlived its
-- retention, or nothing; and the first moment at which something ends, or
-- nothing.
function FifoDue.catch_up_fifo(p, now, limit)
    local c = Fifo.open_fifo(p, now)
    local hx, held, repair = unpack(call('HMGET', p.hot, 'hx', 'n', 'repair'))
    local cutoff
    local to = p.mrc > 0 and Dead.dead_letter_queue(p)
    local sizes = FifoDue.check_fifo(p)

    if to and not p.sub then
        FifoSend.can_append_late(to, now)
    end

    local repairing = not p.is_y
                      and Repair.repair_fifo(c, sizes, tonumber(held), repair)

    if now >= tonumber(hx) and not FifoDue.sweep_fifo(c, limit) then
        cutoff = now - p.ret
    end

    FifoDue.end_fifo(c, limit)
    Fifo.close_fifo(c)

    hx = tonumber(call('HGET', p.hot, 'hx'))

    local soon = repairing and now or FifoDue.next_end(p)

    c.t = min(soon or hx, hx)
    call('HSET', p.hot, 't', Lib.text(c.t))

    return cutoff, soon
end
