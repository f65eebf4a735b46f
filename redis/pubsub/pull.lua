-- Pub/Sub: pull, and what ends a delivery or moves its end.
--
-- A pulled message is hidden for the ack deadline plus its backoff.  A nack
-- leaves only the backoff, and backdates the receive time, so that Limits.HOLD
-- blocks later extensions.  With exactly-once delivery, an ack is valid until
-- the stored deadline minus the backoff.  Changing the retry policy during a
-- lease therefore shifts that limit.

local Pull = ...
local Fifo, Coalesce = require('fifo.fifo'), require('lib.coalesce')
local Context, Lib = require('lib.context'), require('lib.lib')
local Report, BringBack = require('lib.report'), require('pubsub.bring_back')
local Catalog, Restore = require('pubsub.catalog'), require('pubsub.restore')
local Stream, Retry = require('pubsub.stream'), require('queue.retry')
local Ack, Count = require('queue.ack'), require('queue.count')
local Dead, Hooks = require('queue.dead'), require('queue.hooks')
local Key, Keys = require('queue.key'), require('queue.keys')
local Limits, Receipt = require('queue.limits'), require('queue.receipt')
local Receive, State = require('queue.receive'), require('queue.state')
local call, gmatch, match = redis.call, string.gmatch, string.match
local sub, concat, table_insert = string.sub, table.concat, table.insert
local floor, max = math.floor, math.max

local USED = 3600000            -- ms between two notes of use
local LONGEST = 600             -- s, of sub_modify

-- Notes that a subscription is used, by its hot hash: it does not expire then.
function Pull.note_use(hot, now)
    local use = call('HGET', hot, 'use')

    if use and now - use >= USED then
        call('HSET', hot, 'use', Lib.text(now))
    end
end


-- What replies say of a subscription first: d where dead letters go somewhere,
-- e where it delivers exactly once.
local function flags(p)
    return (p.dlq ~= '' and p.dlq ~= '-' and 'd' or '')
           .. (p.is_e and 'e' or '')
end


-- Counts the next messages of an ordered subscription, in the order of
-- FifoReceive.receive(), up to the byte limit or a key that has redeliveries.
local function count_next(queue, wanted)
    local count, bytes = 0, 0
    local names = call('ZRANGE', queue[Key.ready_groups], 0, wanted - 1)

    for _, name in ipairs(names) do
        local record = call('HGET', queue[Key.groups], name) or ''
        local prefix, head, tail = match(record, '^(%d+:)(%d+):(%d+)$')

        if not prefix then
            break
        end

        for sequence = tonumber(head), tonumber(tail) do
            local value = call('HGET', queue[Key.fifo_messages],
                               prefix .. Lib.text(sequence))

            count, bytes = count + 1, bytes + #(value or '')

            if count == wanted or bytes >= Context.pull_bytes then
                return count
            end
        end
    end

    return count
end


-- How many messages of an ordered subscription fit into the current pull.
-- queue.limit never shrinks, so with gRPC's small byte limits one large
-- message would otherwise reduce all later pulls to single messages.
function Hooks.ordered_pull_size(queue, wanted)
    local certain = max(1, floor(Context.pull_bytes / queue.limit))

    if certain >= wanted or Context.pull_bytes == Lib.PULL then
        return certain
    end

    return max(certain, count_next(queue, wanted))
end


-- A receive of a subscription, to which a seek may have to bring messages back
-- first; for pull and push.  h is what State.read() read.  It stops
-- at the message that reaches the optional byte limit.
function Pull.receive_sub(p, h, need, token, vt, wait, now, bytes)
    local resume_at

    Context.pull_bytes = bytes or Lib.PULL

    if p.is_y then
        p, h, resume_at = BringBack.bring_back(p, now)
    end

    local out = Receive.receive(p, h, need, token, vt, wait, now)

    if p.is_y and out[4] == -1 and not out[6] then
        -- there may be more to bring back
        out[4] = resume_at and resume_at - now or 1
    end

    return out
end


-- Returns a subscription's queue descriptor and its state as State.read()
-- reads it, or nothing.
local function open(root, name)
    local id = Catalog.resource_id(root, 'subscription', name)

    if not id then
        return
    end

    local has_record = Catalog.check_record(root, 'subscription', id)
    local packed, state = State.read(Keys.hot(root, id))

    if not packed then
        if not Restore.restore_sub(root, id) then
            Report.fail('DAMAGED', Catalog.lost_record('subscription', name))
        end

        packed, state = State.read(Keys.hot(root, id))
    end

    if not has_record then              -- the backlog can still be drained
        Report.damage(Catalog.lost_record('subscription', name))
    end

    return Keys.plan(root, packed), state
end


-- As open(), but returns nil and an error unless clients may pull.
function Pull.open_pull(root, name)
    local plan, state = open(root, name)

    if not plan then
        return nil, Catalog.missing('subscription')
    end

    if plan.is_x then
        return nil, Report.err('DETACHED', 'the subscription is detached')
    end

    if plan.is_p then
        return nil, Report.err('ISPUSH', 'messages of the subscription are pushed')
    end

    return plan, state
end


-- sub_pull: takes messages of a subscription.
-- Arguments: name max wait (seconds) token [bytes [a stream's ack
-- deadline]].  Reply: flags (for a stream also o: ordered), then as of receive.
-- Errors: NOSUB, ISPUSH, DETACHED.
-- Cost: as of receive; of bodies it takes up to 8 MiB, and one message.
local function pull(root, args)
    local p, h = Pull.open_pull(root, args[1])
    local need, wait, token = tonumber(args[2]), tonumber(args[3]), args[4]
    local bytes, deadline = tonumber(args[5]), tonumber(args[6])

    if not p then
        return h
    end

    if not (need and wait and token and match(token, '^%d+$')) then
        return Report.wrong('sub_pull')
    end

    local now = Context.now()

    Pull.note_use(p.hot, now)

    local out = Pull.receive_sub(p, h, need, token, deadline or p.vt, wait, now,
                                 bytes)

    if not out.err then
        table_insert(out, 1, flags(p) .. (deadline and p.fifo and 'o' or ''))
    end

    return out
end

Pull.sub_pull = Coalesce.each_request(pull)


-- Which messages of a group of a call (redis/queue/receipt.lua) are in a batch,
-- by its record: a table of their ids.
local function ids_in(p, record)
    local set = {}
    local text = p.fifo and match(record, '^[^\n]*\n([^\n]*)\n')
                 or match(record, '^%d+ (.*)$')

    for id in gmatch(text, '[^ ]+') do
        set[id] = true
    end

    return set
end


-- When the lease of a message ends that is in flight by itself, or nothing.
-- groups caches the message groups of an ordered subscription.
local function single_end(p, id, token, groups)
    if not p.fifo then
        local by, count = match(call('HGET', p.d, id) or '', '^(%d+):(%d+):')
        local moment = by == token and call('ZSCORE', p.f, id)

        return moment and moment - Retry.backoff(p, tonumber(count))
    end

    local gid, seq = match(id, '^(%d+):(%d+)$')

    if not gid then
        return
    end

    seq, groups[gid] = tonumber(seq), groups[gid] or Fifo.received(p, gid)

    for _, e in ipairs(groups[gid]) do
        if e.seq == seq and e.token == token then
            return e.moment - Retry.backoff(p, e.count)
        end
    end
end


-- When the leases expire that a token holds on messages; 0 if there is none.
function Pull.lease_ends(p, token, ids)
    local record = call('HGET', p.e, token)
    local ends = record and call('ZSCORE', p.b, token)
    local batch, list, groups = record and ids_in(p, record) or {}, {}, {}

    ends = ends and ends - Retry.backoff(p, 1) or 0

    for i, id in ipairs(ids) do
        list[i] = batch[id] and ends or single_end(p, id, token, groups) or 0
    end

    return list
end


-- The groups of a call that are of a subscription; or an error.  Where it
-- delivers exactly once, only the messages the lease of which is not over.
-- Returns args as ack has them, where the result for each is to stand, their
-- number and their runs.
local function parse(root, name, args, q, p, now)
    local list, total = Receipt.groups_of_call(args, 4)

    if not list or total == 0 then
        return Report.wrong(name)
    end

    for i = 1, #list do
        if list[i].q ~= q then
            return Report.err('FOREIGN', 'a delivery of another subscription')
        end
    end

    if not p.is_e then
        return nil, args, nil, total, list
    end

    local left, places = {}, {}

    for _, run in ipairs(list) do
        for _, g in ipairs(run) do
            local ends = run.gen == p.gen and Pull.lease_ends(p, g.token, g.ids)
            local ids = {}

            for i = 1, g.n do
                if ends and ends[i] > now then
                    ids[#ids + 1] = g.ids[i]
                    places[#places + 1] = g.at + i
                end
            end

            if ids[1] then
                Lib.append(left, q, p.gen, g.token, concat(ids, ' '))
            end
        end
    end

    return nil, left, places, total, list
end


-- Ends deliveries or moves their ends: act(p, groups, now) does, and returns a
-- string as ack does, or an error.
local function settle(root, name, args, from, seconds, act)
    local p, now = open(root, args[1]), Context.now()

    if not p then
        return Catalog.missing('subscription')
    end

    local failed, groups, places, total, runs =
        parse(root, name, { unpack(args, from) }, p.q, p, now)

    if failed then
        return failed
    end

    Context.subs = true
    Pull.note_use(p.hot, now)

    local reply = groups[1] and act(p, groups, now) or ''

    if type(reply) == 'table' then
        return reply
    end

    for _, run in ipairs(runs) do
        Stream.notify_streams(p, run, seconds)
    end

    if places then
        local out = Receipt.all_stale(total)

        for i = 1, #places do
            out[places[i]] = sub(reply, i, i)
        end

        reply = concat(out)
    end

    return { flags(p), reply }
end


-- sub_ack: removes messages that were handled.
-- Arguments: name, and for each group of messages Q G token ids, as
-- of ack.  Reply: flags, and a string with a character for each: 1, 0 where
-- the delivery is over, or u (ordering.lua).  Errors: NOSUB, FOREIGN (a Q
-- is another one's; nothing was done).
-- Cost: as of ack.
local function ack(root, args)
    return settle(root, 'sub_ack', args, 2, 0, function(_, groups, now)
        return Ack.ack(root, groups, now)
    end)
end

Pull.sub_ack = Coalesce.each_request(ack)


-- sub_modify: deliveries last seconds from now; 0 ends them for good.  A
-- message is visible again after the backoff of the retry policy.
-- Arguments: name seconds, and groups as of sub_ack.  Reply,
-- errors: as of sub_ack.
-- Cost: as of visibility.
function Pull.sub_modify(root, args)
    local seconds = tonumber(args[2])

    if not seconds or seconds < 0 or seconds > LONGEST then
        return Report.wrong('sub_modify')
    end

    return settle(root, 'sub_modify', args, 3, seconds, function(p, groups, now)
        local list, total = Receipt.groups_of_call(groups, 4)
        local dead = seconds == 0 and p.mrc > 0 and Dead.dead_letter_queue(p)
        local out = Receipt.all_stale(total)

        for _, run in ipairs(list) do
            for _, g in ipairs(run) do
                g.ms, g.backs_off, g.dead = seconds * 1000, true, dead
                g.final = seconds == 0
            end

            Receipt.move_run(root, run, now, out)
        end

        if dead and not p.fifo then     -- on a FIFO queue they have moved
            pcall(Count.catch_up, Keys.load_plan(root, p.q), now, Limits.PACK)
        end

        return concat(out)
    end)
end


Hooks.receive_sub = Pull.receive_sub
Hooks.note_use = Pull.note_use
