-- Receipts and visibility changes.  Messages of a batch are found by its token,
-- all others by their ids.

local Receipt = ...
local FifoReceipt, Context = require('fifo.receipt'), require('lib.context')
local Lib, Report = require('lib.lib'), require('lib.report')
local Batch, Keys = require('queue.batch'), require('queue.keys')
local Limits, Receive = require('queue.limits'), require('queue.receive')
local Reason, Records = require('queue.reason'), require('queue.records')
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
local function parse(args, width)
    local list, known, run, total = {}, {}, nil, 0

    if #args % width ~= 0 then
        return
    end

    for i = 1, #args, width do
        local q, gen, text = args[i], args[i + 1], args[i + width - 1]
        local ids, n = Receipt.ids_of(text)

        if n == 0 or concat(ids, ' ') ~= text then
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


Receipt.groups_of_call = parse


-- Reads a queue.  Returns its plan and the fields s, cur, t, nb, nf
-- of its hot hash, or nothing where the generation is gone; and as the third
-- the moment at which or before which was sent what outlived retention.
local function open(root, q, gen, now)
    local h = call('HMGET', Keys.hot(root, q), 's', 'cur', 't', 'nb', 'nf')
    local p = h[1] and Keys.plan(root, h[1])

    if p and not p.sub then
        Records.check_queue(p.settings)
    end

    if not p or p.gen ~= gen or (p.sub and not Context.subs) then
        return
    end

    return p, h, now >= tonumber(h[3]) and now - p.ret or nil
end

Receipt.open = open


-- Checks the format of a call's further queues before the first is changed.
function Receipt.check_runs(root, runs)
    for index = 2, #runs do
        Records.check_queue(Keys.queue(root, runs[index].q))
    end
end


-- The records of a run's batches: false where there is none.
local function batch_records(p, h, run)
    if h[4] == '0' then
        return {}
    end

    if #run == 1 then
        return { call('HGET', p.e, run[1].token) }
    end

    local tokens = {}

    for i = 1, #run do
        tokens[i] = run[i].token
    end

    return call('HMGET', p.e, unpack(tokens))
end


-- The moment of receive and the ids of a record.
local function split(record)
    local blank = find(record, ' ', 1, true)
    return sub(record, 1, blank - 1), sub(record, blank + 1)
end


-- Whether text is all the ids of a record, in order, and none of them outlived
-- retention.
local function whole(record, text, cutoff)
    local blank = find(record, ' ', 1, true)

    return #record == blank + #text and find(record, text, blank + 1, true)
           and not (cutoff
                    and Lib.sent(match(text, '^[^ ]+')) <= cutoff)
end


local function add_singles(singles, g)
    local n = #singles

    for i = 1, g.n do
        singles[n + 1], singles[n + 2] = g.ids[i], g.token
        singles[n + 3] = g.at + i
        n = n + 3
    end
end


-- The states of single messages, false where the token does not hold them, and
-- their ids.  singles has triples of id, token, place in the reply.
local function held(p, singles, cutoff)
    local ids, n = {}, 0

    for i = 1, #singles, 3 do
        n = n + 1
        ids[n] = singles[i]
    end

    local states = call('HMGET', p.d, unpack(ids))

    for i = 1, n do
        local token = singles[i * 3 - 1]

        if states[i]
            and ((sub(states[i], 1, #token + 1) ~= token .. ':'
                  and not Reason.follows(states[i], token))
                 or (cutoff and Lib.sent(ids[i]) <= cutoff))
        then
            states[i] = false
        end
    end

    return states, ids
end


-- In how many ms from now the visibility of a message ends that a group g is to
-- move, which was received count times: of Pub/Sub later by the backoff, unless
-- it goes to the dead letters.
function Receipt.delay_of(p, g, count)
    if not g.backs_off or (g.dead and count >= p.mrc) then
        return g.ms
    end

    return g.ms + Receive.backoff(p, count)
end


-- Moves the ends of single messages, each by what its group says, which are in
-- their order.  Returns the first one, and whether one came to be earlier while
-- somebody waits.
local function move_singles(p, singles, groups, cutoff, now, out, seen)
    local states, ids = held(p, singles, cutoff)
    local moves, k, first, earlier = { p.f, 'XX' }, 2, nil, false
    local old = p.waits and call('ZMSCORE', p.f, unpack(ids))

    for i = 1, #ids do
        if states[i] and not seen[ids[i]] then
            local count, last = match(states[i], '^[^:]*:(%d+):%d+:(%d+)$')
            local moment = min(now + Receipt.delay_of(p, groups[i],
                                                      tonumber(count)),
                               last + (groups[i].hold or Limits.HOLD))

            -- Backdating the receive makes Limits.HOLD block any later extension.
            if groups[i].final then
                call('ZCARD', p.f)          -- a key of a wrong type fails here
                call('HSET', p.d, ids[i],
                     match(states[i], '^.*:') .. Lib.text(moment - Limits.HOLD))
            end

            if groups[i].reason or groups[i].is_fatal then
                local field, history = match(states[i], '^([^:]*)(.*)')

                call('ZCARD', p.f)
                call('HSET', p.d, ids[i],
                     Reason.reported(field, groups[i]) .. history)
            end

            moves[k + 1], moves[k + 2] = Lib.text(moment), ids[i]
            k, seen[ids[i]] = k + 2, true
            first = min(first or moment, moment)
            out[singles[i * 3]] = '1'

            if old and moment < (tonumber(old[i]) or 0) then
                earlier = true
            end
        end
    end

    if k > 2 then
        call('ZADD', unpack(moves))
    end

    return first, earlier
end


-- One, or more, of a group's messages were mentioned before.
local function mentioned(g, seen)
    for i = 1, g.n do
        if seen[g.ids[i]] then
            return true
        end
    end
end


-- Moves the ends of a run of groups, each to its ms from now; marks in out.
-- A group's hold replaces Limits.HOLD.
function Receipt.move_run(root, run, now, out)
    local p, h, cutoff = open(root, run.q, run.gen, now)

    if not p then
        return
    end

    if p.fifo then
        FifoReceipt.move_fifo(p, h, run, now, out)
        return
    end

    local list = batch_records(p, h, run)
    local singles, groups, first, earlier = {}, {}, nil, false
    local seen = {}                         -- a second mention is over

    for i = 1, #run do
        local g, record = run[i], list[i]

        if record and i > 1 then
            record = call('HGET', p.e, g.token)
        end

        if record
            and (g.final or g.reason or g.is_fatal or mentioned(g, seen)
                 or not whole(record, g.text, cutoff))
        then
            Batch.explode(p, g.token, record)
            record = nil
        end

        if record then
            local moment = min(now + Receipt.delay_of(p, g, 1),
                               split(record) + (g.hold or Limits.HOLD))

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
            add_singles(singles, g)

            for _ = 1, g.n do
                groups[#groups + 1] = g
            end
        end
    end

    if singles[1] then
        local moment, sooner = move_singles(p, singles, groups, cutoff, now, out,
                                              seen)

        first = moment and min(first or moment, moment) or first
        earlier = earlier or sooner
    end

    if first then
        Keys.ends(p, h[3], first)
    end

    if earlier then
        Keys.wake(p)
    end
end


-- visibility: moves the end of deliveries to vt seconds from now, but at most
-- 12 hours from the receive; 0 makes a message visible at once.
-- The reply is that of ack.
-- Cost: O(n * log in flight), with one read of each queue named.
function Receipt.visibility(root, args)
    local list, total = parse(args, 5)

    if not list then
        return Report.wrong('visibility')
    end

    local out, now = {}, Context.now()

    for i = 1, total do
        out[i] = '0'
    end

    for i = 1, #list do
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
