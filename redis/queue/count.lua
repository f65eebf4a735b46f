-- How many messages a queue has.

local Count = ...
local FifoDue = require('fifo.due')
local Fifo = require('fifo.fifo')
local Context = require('lib.context')
local Lib = require('lib.lib')
local Report = require('lib.report')
local Batch = require('queue.batch')
local Dead = require('queue.dead')
local Keys = require('queue.keys')
local Message = require('queue.message')
local Queue = require('queue.queue')
local Records = require('queue.records')
local Totals = require('queue.totals')
local call, floor, max = redis.call, math.floor, math.max


-- How many messages of a standard queue are visible, in flight, delayed, where
-- no batch is in flight that ended.
function Count.counts(p, now)
    local after = '(' .. Lib.text(now)
    local flying = call('HGET', p.hot, 'nb')
                   + call('ZCOUNT', p.f, after, '+inf')
    local delayed = call('ZCOUNT', p.y, after, '+inf')

    return max(0, call('XLEN', p.m) + call('XLEN', p.z) - flying - delayed),
           flying, delayed
end


-- The same of a FIFO queue that was brought up to now.
function Count.counts_fifo(p, now)
    local h = call('HMGET', p.hot, 'n', 'nb', 'nf')
    local flying = h[2] + h[3]
    local delayed = call('ZCOUNT', p.y, '(' .. Lib.text(now), '+inf')

    return max(0, h[1] - flying - delayed), flying, delayed
end


-- Brings a standard queue up to now: about limit messages of each kind.
-- Returns whether there may be more.
function Count.catch_up(p, now, limit)
    local h, more = call('HMGET', p.hot, 'hx', 'nb'), false

    if now >= tonumber(h[1]) and not Message.sweep(p, now, limit) then
        more = true
    end

    if h[2] ~= '0' and Batch.explode_ended(p, Lib.text(now), limit) >= limit then
        more = true
    end

    return p.mrc > 0 and Dead.bury_ended(p, now, limit) or more
end


-- When the oldest message of a FIFO queue was sent, or nothing; and whether it is
-- not known yet, after limit groups or fewer.
local function oldest_fifo(p, now, limit)
    local c = Fifo.open_fifo(p, now)

    for i = 1, limit do
        local name, score = unpack(call('ZRANGE', p.x, '0', '0', 'WITHSCORES'))

        if not name then
            return nil, false
        end

        if i > 1 and Context.spent() then
            break
        end

        FifoDue.look_at_age(c, name, now - p.ret, 10)

        if call('ZSCORE', p.x, name) == score then
            Fifo.close_fifo(c)
            return tonumber(score), false
        end
    end

    Fifo.close_fifo(c)

    return nil, true
end


-- queue_count: the settings of a queue and how many messages it has.
-- Keys: root.  Arguments: ref.  Reply: settings, more, visible, inFlight,
-- delayed, oldestAgeSeconds (-1: no message), sources (how many queues have it
-- as their dead-letter queue); then since it was made or purged sent,
-- acknowledged, expired, deadLettered.  At most 1,000 messages that outlived their
-- retention are removed first, about 1,000 whose batch ended taken out of it, and
-- as many moved to the dead-letter queue; more is 1 where some may be left.
-- Errors: NOQUEUE.
-- Cost: O(log in flight + log delayed), and O(log) for each of those messages.
function Count.queue_count(root, args)
    local p, s = Queue.find_settings(root, args[1])

    if not p then
        return Report.noqueue()
    end

    local now, more = Context.now(), false
    local totals, oldest, _
    local counts = p.fifo and Count.counts_fifo or Count.counts

    Records.reindex_queue(p, now)

    if p.fifo then
        local cutoff, soon = FifoDue.catch_up_fifo(p, now, 1000)
        local unknown

        oldest, unknown = oldest_fifo(p, now, 100)
        more = cutoff or unknown or (soon and soon <= now)
        totals = Totals.totals(p)
    else
        more = Count.catch_up(p, now, 1000)
        totals, _, oldest = Totals.totals(p)
    end

    local out = Queue.settings({}, root, p.q, s)

    out[15] = more and 1 or 0
    out[16], out[17], out[18] = counts(p, now)
    out[19] = oldest and max(0, floor((now - oldest) / 1000)) or -1
    out[20] = tonumber(call('HGET', Keys.sources(root), p.q) or 0)
    out[21], out[22], out[23], out[24] = unpack(totals, 1, 4)

    return out
end
