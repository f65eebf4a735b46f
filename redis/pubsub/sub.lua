-- Pub/Sub: subscriptions.  Each is a queue of the message engine, of the name
-- gcp.sub.NAME, which the Queues API does not find: it is in none of its lists,
-- and has no root:q:Q.  Its generations are those of queues.
--
-- A subscription's record has these fields besides those in catalog.lua:
--
--     t, ct, det    Topic id; creation time; 1 if it is detached
--     vt, ret, ttl  Ack deadline, retention, inactivity before deletion (s)
--     mrc, dlq      Maximum deliveries; the dead-letter topic's name, or "-" to
--                   drop messages
--     min, max      The retry backoff
--     flags         o: ordered; e: exactly-once; r: retains acknowledged
--                   messages
--     filter        A program of ngx_queues_base_filter.h
--     src           The remaining sources of a seek: see bring_back.lua
--
-- Its descriptor differs from a queue's.  Keys.plan_sub() describes the id.
-- max is the largest body so far, rounded up to a power of two, which bounds
-- reads.  ret is the topic's retention, if that is longer.  The state field use
-- is the time of the last activity, which is written at most hourly.
--
-- A push subscription also has a record of push/subscription.lua, without a
-- UUID or a secret.  Its field x has these lines, of which the last four may be
-- empty:
--
--     1  The full subscription name, JSON-escaped
--     2  w: wrapped; n: unwrapped; m: unwrapped with metadata
--     3  "d" if there is a dead-letter policy
--     4  The backoff, "MIN,MAX"
--     5  The OIDC email
--     6  The OIDC audience

local Sub = ...
local Lib, Project = require('lib.lib'), require('lib.project')
local Catalog = require('pubsub.catalog')
local Restore, Topic = require('pubsub.restore'), require('pubsub.topic')
local Keys, Records = require('queue.keys'), require('queue.records')
local call, find, sub = redis.call, string.find, string.sub
local concat, max = table.concat, math.max

function Sub.subs_by_name(root)  return root .. ':gs' end
function Sub.sub(root, q)        return root .. ':gq:' .. q end

-- What is published while a seek brings messages back.
function Sub.pending(p)
    return concat({ p.root, 'gp', p.q, p.gen }, ':')
end

local SIZE = 4096               -- bytes of a body at first: see Sub.grow()


-- Returns a subscription's queue descriptor, restoring it if it is lost.
function Sub.sub_plan(root, id)
    return Keys.load_plan(root, id) or Restore.restore_sub(root, id)
end


-- Returns the current record of a subscription, and its queue descriptor.
function Sub.open(root, f)
    local plan = Sub.sub_plan(root, f.id)

    -- Restoring the descriptor starts a seek, which changes the record.
    return plan.is_y and Catalog.read(root, 'subscription', f.id) or f, plan
end


-- A topic's fan says to whom a publish goes: for each subscription that is not
-- detached, and each snapshot, a line of a letter, the id, a colon, a number
-- where it has a filter, no other one of the topic's.  The letter is s
-- standard, f FIFO, S and F likewise while a seek brings messages back, n a
-- snapshot.
function Sub.fan_add(root, t, letter, id, filter)
    local key = Topic.topic(root, t)
    local fan = call('HGET', key, 'fan')
    local mark = filter ~= '' and Lib.text(call('HINCRBY', key, 'fn', 1)) or ''

    call('HSET', key, 'fan', concat({ fan, letter, id, ':', mark, '\n' }))
end


-- Puts another letter in the line of a subscription or snapshot; none: the
-- line goes.
function Sub.fan_set(root, t, id, letter)
    local key = Topic.topic(root, t)
    local fan = call('HGET', key, 'fan')
    local at = fan and find(fan, id .. ':', 1, true)

    if not at then
        return
    end

    local rest = sub(fan, letter and at or find(fan, '\n', at, true) + 1)

    call('HSET', key, 'fan', sub(fan, 1, at - 2) .. (letter or '') .. rest)
end


-- The field s of a subscription's hot hash, as its record has it.  p is its
-- plan of before, new what is otherwise: gen, back (a seek brings messages
-- back), limit, pull (it has no push endpoint).
function Sub.packed_sub(root, f, p, new)
    local topic = f.det == '0' and call('HGET', Topic.topic(root, f.t), 'ret')
    local back = p and p.is_y

    if new.gen or new.back ~= nil then
        back = new.back
    end

    -- A lost push index must not turn it into a pull subscription.
    local pushed = call('HEXISTS', Keys.subscriptions(root), f.id) == 1
                   or p and p.is_p and f.det == '0' and not new.pull
    local letters = string.gsub(f.flags, '[^er]', '')
        .. (pushed and 'p' or '')
        .. (f.det == '1' and 'x' or '') .. (back and 'y' or '')
    local id = concat({ f.min, f.max, letters }, ',')

    return Keys.pack(p and sub(call('HGET', p.hot, 's'), 1, 1) or '0', f.id,
                     new.gen or p and p.gen or '1', '0-0', {
        id = id, name = 'gcp.sub.' .. f.name,
        kind = find(f.flags, 'o', 1, true) and 'fifo' or 'standard',
        vt = f.vt, wait = '0', delay = '0', cbd = '0', dlq = f.dlq, mrc = f.mrc,
        ret = Lib.text(max(tonumber(f.ret), tonumber(topic or 0))),
        max = Lib.text(new.limit or p and p.limit or SIZE)
    })
end


-- Writes what s is to say of a subscription.  Returns the plan.
function Sub.repack(root, q, new)
    local f = Catalog.read(root, 'subscription', q)
    local p = f and Keys.load_plan(root, q)

    if p then
        local s = Sub.packed_sub(root, f, p, new or {})

        call('HSET', p.hot, 's', s)

        return Keys.plan(root, s)
    end
end


-- A longer body than any before came to a subscription: so much is read of it
-- at once that a call is bounded.
function Sub.grow(p, size)
    local limit = p.limit

    while limit < size do
        limit = limit * 2
    end

    return Sub.repack(p.root, p.q, { limit = limit }) or p
end


-- Begins a new generation of a subscription.  What the one before has is
-- removed, but for the keys of what a seek is to bring back.
function Sub.renew(root, q, p, new, kept)
    new.gen = Lib.text(p.gen + 1)

    local plan = Sub.repack(root, q, new)
    local gone = {}

    for _, key in ipairs(p.keys) do
        gone[#gone + 1] = not (kept and kept[key]) and key or nil
    end

    Records.reset_state(p.hot, plan.s)

    if gone[1] then
        call('UNLINK', unpack(gone))
    end

    Project.hint(root, q)

    return plan
end
