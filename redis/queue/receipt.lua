-- Receipts and visibility changes.  Messages of a batch are found by its token,
-- all others by their ids.

local Receipt = ...
local FifoReceipt, Context = require('fifo.receipt'), require('lib.context')
local Lib, Report = require('lib.lib'), require('lib.report')
local Batch, Keys = require('queue.batch'), require('queue.keys')
local Limits, Settings = require('queue.limits'), require('queue.settings')
local Retry, TokenField = require('queue.retry'), require('queue.token_field')
local Groups, Totals = require('groups.groups'), require('queue.totals')
local RetryPolicy, Waiters = require('retries.policy'), require('queue.waiters')
local Expiry, Waits = require('queue.expiry'), require('retries.waits')
local call, find, match, sub = redis.call, string.find, string.match, string.sub
local concat, min = table.concat, math.min


-- Splits text at spaces.  Returns the ids and their number.
function Receipt.ids_of(text)
    if text ~= '' and not find(text, ' ', 1, true) then
        return { text }, 1
    end

    local ids = { nil, nil, nil, nil, nil, nil, nil, nil, nil, nil }
    local count, from = 0, 1

    while from <= #text do
        local space = find(text, ' ', from, true) or #text + 1

        if space > from then
            count = count + 1
            ids[count] = sub(text, from, space - 1)
        end

        from = space + 1
    end

    return ids, count
end


-- The handles of a call come in groups of the same queue, generation and token
-- (vt, reason), width arguments each, the last the ids.  Returns a list of runs,
-- each of which has the groups of one queue and generation in their order, or
-- nothing where the arguments are wrong; and how many handles there are.
function Receipt.groups_of_call(args, width)
    local list, known, run, total = {}, {}, nil, 0

    if #args % width ~= 0 then
        return
    end

    for i = 1, #args, width do
        local q, gen, text = args[i], args[i + 1], args[i + width - 1]
        local ids, n = Receipt.ids_of(text)

        if n == 0 or Lib.join(ids, ' ') ~= text then
            return
        end

        if not run or run.q ~= q or run.gen ~= gen then
            local name = q .. ':' .. gen

            run = known[name]

            if not run then
                run = { q = q, gen = gen }
                known[name], list[#list + 1] = run, run
            end
        end

        run[#run + 1] = { token = args[i + 2], vt = args[i + 3], at = total,
                          text = text, ids = ids, n = n,
                          reason = width > 5 and args[i + 4] or nil }
        total = total + n
    end

    return list, total
end


-- The results for that many handles, before any of them has succeeded.
function Receipt.all_stale(total)
    local results = {}

    for i = 1, total do
        results[i] = '0'
    end

    return results
end


-- Reads a queue.  Returns its plan and the fields of State.read(),
-- or nothing where the generation is gone; and as the third
-- the moment at which or before which was sent what outlived retention.
-- The fields have the pause and the retry policy only with_options: an ack needs
-- neither.
function Receipt.open(root, q, gen, now, with_options)
    local key = Keys.hot(root, q)
    local h = with_options and call('HMGET', key, 's', 'cur', 't', 'nb', 'nf', 'op')
              or call('HMGET', key, 's', 'cur', 't', 'nb', 'nf')
    local p = h[1] and Keys.plan(root, h[1])

    if p and not p.sub then
        Report.check_record(p.settings, 'queue')
    end

    if not p or p.gen ~= gen or (p.sub and not Context.subs) then
        return
    end

    return p, h, now >= tonumber(h[3]) and now - p.ret or nil
end


-- Checks the format of a call's further queues before the first is changed.
function Receipt.check_runs(root, runs)
    for index = 2, #runs do
        Report.check_record(Keys.queue(root, runs[index].q), 'queue')
    end
end


-- Applies a lease to the record of a standard queue's message.  Returns its deadline, the
-- new record if that changes, and the new token field if that does.
local function apply_lease(queue, lease, id, record, now)
    local colon = find(record, ':', 1, true)
    local count, first, last = match(record, '^:(%d+):(%d+):(%d+)$', colon)
    local delivery = { token = sub(record, 1, colon - 1), count = count + 0, first = first }
    local ends = min(now + Retry.delay_of(queue, lease, delivery.count),
                     last + (lease.hold or Limits.HOLD))

    if delivery.token == lease.token and not Retry.changes_records(lease) then
        -- Backdating the receive makes Limits.HOLD block any later extension.
        return ends, lease.final and match(record, '^.*:') .. Lib.text(ends - Limits.HOLD)
    end

    local deadline = Retry.apply(queue, lease, id, delivery, ends, now)

    return deadline,
           delivery.token .. ':' .. Lib.text(delivery.count) .. ':' .. delivery.first
           .. ':' .. last,
           delivery.token
end


-- In a fair queue, a message holds a slot only while it runs.  A late extension makes
-- it run again.
local function update_slots(queue, ids_by_state)
    Waits.free_slots(queue, ids_by_state.waiting)
    Waits.free_slots(queue, ids_by_state.due, true)

    if ids_by_state.running[1] then
        Groups.take_slots(queue, ids_by_state.running)
    end
end


-- Moves the ends of single messages: the ids, each with a group and a place in
-- out in singles.  Returns the first end, whether one came to be earlier while
-- somebody waits, and whether a wait for a retry began.  limit is that of a fair queue.
local function move_singles(p, ids, singles, cutoff, now, out, seen, limit)
    local states = call('HMGET', p.d, unpack(ids))
    local old = p.waits and call('ZMSCORE', p.f, unpack(ids))
    local moves, records = Lib.new_list(2 * #ids), Lib.new_list(2 * #ids)
    local first, earlier, waits = nil, false, nil
    local ids_by_state = limit and { running = {}, waiting = {}, due = {} }

    for i, id in ipairs(ids) do
        local state, g = states[i], singles[i].group

        if TokenField.record_has_token(state, g.token) and not seen[id]
            and not (cutoff and Lib.sent(id) <= cutoff and not Expiry.applies(p))
        then
            local deadline, record, field = apply_lease(p, g, id, state, now)
            local score = field and Waits.score(field, deadline, now)

            if record then
                Lib.append_pair(records, id, record)
            end

            if field then
                waits = waits or Waits.change()
                Waits.note(waits, id, score, find(state, '!', 1, true))
            end

            if limit then
                local next_state = deadline <= now and 'due'
                                   or (score or 0) > 0 and 'waiting' or 'running'

                table.insert(ids_by_state[next_state], id)
            end

            Lib.append_pair(moves, Lib.text(deadline), id)
            out[singles[i].place], seen[id] = '1', true
            first = min(first or deadline, deadline)
            earlier = earlier or old and deadline < (tonumber(old[i]) or 0)
        end
    end

    earlier = earlier and not Waiters.look_before(p.f, first)

    if moves[1] then                        -- a key of a wrong type fails at the first
        call('ZADD', p.f, 'XX', unpack(moves))
        Lib.call_with('HSET', p.d, records)
    end

    if waits then
        Waits.apply(p, waits)
    end

    if limit then
        update_slots(p, ids_by_state)
    end

    return first, earlier, waits and waits.has_begun
end


-- One, or more, of a group's messages were mentioned before.
local function mentioned(g, seen)
    for i = 1, g.n do
        if seen[g.ids[i]] then
            return true
        end
    end
end


-- Receipt.move_run() for a standard queue.
local function move_standard(p, h, run, now, out, cutoff, limit)
    local ids, singles, first, earlier = {}, {}, nil, false
    local seen = {}                         -- a second mention is over
    local unbatched                         -- the last token that has no batch

    for _, g in ipairs(run) do
        local record = h[4] ~= '0' and g.token ~= unbatched and call('HGET', p.e, g.token)
        local received, batch = match(record or '', '^(%d+) (.*)$')

        if record
            and (g.final or Retry.changes_records(g) or mentioned(g, seen)
                 or batch ~= g.text or cutoff and Lib.sent(g.ids[1]) <= cutoff)
        then
            Batch.explode(p, g.token, record)
            record = nil
        end

        if record then
            local moment = min(now + Retry.delay_of(p, g, 1),
                               received + (g.hold or Limits.HOLD))

            if p.waits
                and moment < tonumber(call('ZSCORE', p.b, g.token) or 0)
            then
                earlier = true
            end

            call('ZADD', p.b, Lib.text(moment), g.token)
            first = min(first or moment, moment)

            for k = 1, g.n do
                out[g.at + k], seen[g.ids[k]] = '1', true
            end

        else
            unbatched = g.token

            for k, id in ipairs(g.ids) do
                ids[#ids + 1] = id
                singles[#ids] = { group = g, place = g.at + k }
            end
        end
    end

    if ids[1] then
        local moment, sooner, has_begun = move_singles(p, ids, singles, cutoff, now,
                                                       out, seen, limit)

        first = Lib.earlier(first, moment)
        earlier = earlier or sooner or has_begun and h[4] + h[5] >= Limits.CAP
    end

    if first then
        Keys.ends(p, h[3], first)
    end

    if earlier then
        Keys.wake(p)
    end
end


-- Moves the ends of a run of groups, each to its ms from now; marks in out.
-- A group's hold replaces Limits.HOLD, and retry.lua describes more of its
-- members.  The queue's retry policy applies if run.is_pull is set.
function Receipt.move_run(root, run, now, out)
    local p, h, cutoff = Receipt.open(root, run.q, run.gen, now, true)

    if not p then
        return
    end

    local options, failures = Settings.options(h[6]), 0

    if run.is_pull then
        for _, lease in ipairs(run) do
            lease.delays = options.retry_delays
                           or lease.needs_backoff and RetryPolicy.default_delays(p)
        end
    end

    if p.fifo then
        FifoReceipt.move_fifo(p, h, run, now, out)
    else
        move_standard(p, h, run, now, out, cutoff, options.group_limit)
    end

    for _, lease in ipairs(run) do
        failures = failures + (lease.failures or 0)
    end

    if failures > 0 then
        Totals.add_failures(p, failures)
        Batch.record_failure(p)
    end
end


-- visibility: moves the end of deliveries to vt seconds from now, but at most
-- 12 hours from the receive; 0 makes a message visible at once.  The delay of
-- the queue's retry policy follows.
-- The reply is that of ack.
-- Cost: O(n * log in flight), with one read of each queue named.
function Receipt.visibility(root, args)
    local list, total = Receipt.groups_of_call(args, 5)

    if not list then
        return Report.wrong('visibility')
    end

    local out, now = Receipt.all_stale(total), Context.now()

    for i = 1, #list do
        list[i].is_pull = true

        for _, g in ipairs(list[i]) do
            local vt = tonumber(g.vt)

            if not vt then
                return Report.wrong('visibility')
            end

            g.ms = vt * 1000
        end
    end

    Receipt.check_runs(root, list)

    for i = 1, #list do
        Receipt.move_run(root, list[i], now, out)
    end

    return concat(out)
end
