-- Logs: leases, and pushes and acks that are done together or not at all.

local Tx = ...
local Lib, Report = require('lib.lib'), require('lib.report')
local LogAck, Append = require('log.ack'), require('log.append')
local Lane, Log = require('log.lane'), require('log.log')
local LogPush, Settle = require('log.push'), require('log.settle')
local Context, Wake = require('lib.context'), require('log.wake')
local Lifetime = require('lib.lifetime')
local call, gmatch = redis.call, string.gmatch
local concat, max, min = table.concat, math.max, math.min


-- The cursors that a lease holds, group by group: calls fn(t, g, ls, texts)
-- with the numbers of their lanes and what they are.  Without fn, it only adds
-- their logs to the call.
local function held(c, lease, fn)
    local text = call('GET', Log.lease(c.root, lease))
    local list, by = {}, {}

    for q, g, l in gmatch(text or '', '([^ :]+):(%d+):(%d+)') do
        local key = q .. ':' .. g
        local one = by[key]

        if not one then
            one = { q = q, g = g, ls = {} }
            by[key], list[#list + 1] = one, one
            Log.by_id(c, q)     -- an unknown format fails before any write
        end

        one.ls[#one.ls + 1] = l
    end

    for i = 1, fn and #list or 0 do
        local one = list[i]
        local t = Log.by_id(c, one.q)

        if t then
            local key = concat({ c.root, 'lc', one.q, one.g }, ':')
            local ready = concat({ c.root, 'lr', one.q, one.g }, ':')

            fn(t, key, ready, one.ls, Log.many('HMGET', key, one.ls,
                                               #one.ls))
        end
    end

    return text
end


-- Whether a lease holds all that it is said to.
local function live(c, lease)
    local all = true

    local text = held(c, lease, function(t, key, ready, ls, texts)
        for i = 1, #ls do
            local cur = texts[i] and Lane.cursor(texts[i])
            all = all and cur and cur.lease == lease and cur.expiry > c.now
        end
    end)

    return text and all
end


-- log_owners: the names of the logs that have these leases or ids, each once.
-- Unknown leases and ids are skipped.
-- Cost: O(ids + lanes of the leases).
function Tx.log_owners(root, args)
    local c, n, seen, names = Log.call(root), tonumber(args[1]), {}, {}

    if not (n and n >= 0 and args[n + 1]) then
        return Report.wrong('log_owners')
    end

    for i = 2, #args do
        local id = args[i]

        if i > n + 1 then
            Log.by_id(c, id)
        elseif not seen[id] then
            seen[id] = true
            held(c, id)
        end
    end

    for i, log in ipairs(c.list) do
        names[i] = log.p.name
    end

    return names
end


local REFUSED = { a = true, b = true, c = true, l = true, u = true }


-- The first ack that would not succeed: its letter and its number among all,
-- from 0.
local function refused(list)
    local n = 0

    for k = 1, #list do
        for letter in gmatch(list[k].words, '.') do
            if REFUSED[letter] then
                return letter .. ' ' .. n
            end

            n = n + 1
        end
    end
end


-- The id of a message that was pushed before, if any.
local function repeated(c, args)
    for k = 1, #c.list do
        local t = c.list[k]

        for i = 1, t.dup and #t.pushes or 0 do
            local g = t.pushes[i]

            for j = 1, g.n do
                if t.dup[g.flat + j] then
                    return Append.ids_of(g, args)[j]
                end
            end
        end
    end
end


-- log_tx: pushes and acknowledges, all of it or nothing.
-- Arguments: how many leases, the leases; then as of log_push;
-- then how many groups of acks, each as of log_ack with the group (of
-- consumers) before it.
-- Reply: "ok", then as of log_push, then as of log_ack; or "failed" and why:
-- LEASE and the lease that is not live any more; DUPLICATE and the id that
-- was pushed before; ACK and the letter of an ack that would not succeed, a
-- blank, its number among all (from 0).  Errors: as of log_push.
-- Cost: as of both.
function Tx.log_tx(root, args)
    local c, n, known = Log.call(root), tonumber(args[1]), {}

    if not n then
        return Report.wrong('log_tx')
    end

    -- each of them once, as a lease may have many lanes
    for i = 2, n + 1 do
        local lease = args[i] or ''

        if not known[lease] and not live(c, lease) then
            return { 'failed', 'LEASE', lease }
        end

        known[lease] = true
    end

    local words, i = LogPush.plan_push(c, args, n + 2)

    if not words then
        return i
    end

    local dup = repeated(c, args)
    if dup then
        return { 'failed', 'DUPLICATE', dup }
    end

    local list = LogAck.read_acks(c, args, i + 1, tonumber(args[i]))

    if not list then
        return Report.wrong('log_ack')
    end

    LogAck.decide_acks(c, true)

    local word = refused(list)
    if word then
        return { 'failed', 'ACK', word }
    end

    local rejection = Context.limit and LogPush.admit(c)

    if rejection then
        return rejection
    end

    LogPush.write_push(c)
    Settle.write_acks(c)

    return Lib.extend(Lib.extend({ 'ok' }, words), Settle.tell_acks(list))
end


-- Calls change(cursor) for the cursors of a lease, and stores those for which
-- it returns when their lane is ready.  Returns how many these are.
local function change_held(c, lease, wakes, change)
    local changed = 0

    held(c, lease, function(t, key, ready, ls, texts)
        local cursors, moments = {}, {}

        call('ZCARD', ready)            -- a key of a wrong type fails here

        for i = 1, #ls do
            local cur = texts[i] and Lane.cursor(texts[i])
            local due = cur and cur.lease == lease and change(cur)

            if due then
                Lib.append_pair(cursors, ls[i], Lane.cursor_text(cur))
                Lib.append_pair(moments, Lib.text(due), ls[i])
                changed = changed + 1
            end
        end

        Log.many('HSET', key, cursors, #cursors)
        Log.many('ZADD', ready, moments, #moments)

        if wakes and cursors[1] then
            Wake.wake(t)
        end
    end)

    return changed
end


-- log_extend: prolongs a lease on all lanes that it still holds; never
-- shortens it, and never brings one back that is over.
-- renewed counts partitions.  deadline is the earliest (ms), or 0.
-- Cost: O(lanes of the lease * log lanes).
function Tx.log_extend(root, args)
    local c, first, longest = Log.call(root), nil, 0
    local till = c.now + max(0, min(args.seconds, Log.SECONDS)) * 1000

    local renewed = change_held(c, args.lease, false, function(cur)
        if cur.expiry > c.now then
            cur.expiry = max(cur.expiry, till)
            first = Lib.earlier(first, cur.expiry)
            longest = max(longest, cur.expiry)

            return cur.expiry
        end
    end)

    if renewed > 0 then
        Lifetime.set(root, Log.lease(root, args.lease), longest - c.now)
    end

    return { renewed, first or 0 }
end


-- log_undo: gives back what a pop took and nobody got, as if it had not
-- been.
-- Returns the number of partitions.
-- Cost: O(lanes of the lease * log lanes).
function Tx.log_undo(root, args)
    local c = Log.call(root)

    local released = change_held(c, args.lease, true, function(cur)
        Lane.let_go(cur)

        return c.now
    end)

    Lifetime.delete(root, Log.lease(root, args.lease))

    return released
end
