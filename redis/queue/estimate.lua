-- A queue's counts without running its overdue maintenance.

local Estimate = ...
local Fifo = require('fifo.fifo')
local Context, Lib = require('lib.context'), require('lib.lib')
local Totals = require('queue.totals')
local Waits = require('retries.waits')
local call, match = redis.call, string.match
local floor, max, min = math.floor, math.max, math.min

local HEADS = 10                    -- groups whose age is looked up


-- Estimates how many of these messages are in flight, from the share of their
-- batches or groups whose deadline in key has not passed.
local function count_in_flight(key, messages, after)
    if tonumber(messages) == 0 then
        return 0
    end

    local live, all = call('ZCOUNT', key, after, '+inf'), call('ZCARD', key)

    return all > 0 and floor(messages * live / all + 0.5) or 0
end


-- When the first message of a group was sent, or nothing.
local function head_sent(plan, name)
    local group = Fifo.read_group(plan, name)
    local received = group and group.received and call('HGET', plan.d, group.gid)

    if group and not received then
        Fifo.skip_gap(plan, group)
    end

    local sequence = received and match(received, '\n(%d+),')
                     or group and Lib.text(group.h)
    local value = sequence and Fifo.read_message(plan, group, sequence)

    Context.spend((value and #value or 0) + (received and #received or 0))

    return value and Fifo.head(value)
end


-- When the oldest message of a FIFO queue was sent, or nothing.  The scores of
-- x are lower bounds.  Each call corrects a few, and returns their minimum.
local function oldest_fifo(plan)
    local oldest

    for index = 1, HEADS do
        local rank = Context.is_read_only and Lib.text(index - 1) or '0'
        local name, score = unpack(call('ZRANGE', plan.x, rank, rank,
                                        'WITHSCORES'))
        local sent = name and head_sent(plan, name)

        if not sent or (index > 1 and Context.spent()) then
            return oldest
        end

        oldest = min(oldest or sent, sent)

        if sent <= tonumber(score) then
            return oldest
        end

        if not Context.is_read_only then
            call('ZADD', plan.x, 'XX', Lib.text(sent), name)
        end
    end

    return oldest
end


-- Returns how many of the stored messages are visible, in flight and delayed, and
-- how many of those in flight wait for a retry.
function Estimate.states(plan, now, stored)
    local after = '(' .. Lib.text(now)
    local batched, single = unpack(call('HMGET', plan.hot, 'nb', 'nf'))
    local delayed = call('ZCOUNT', plan.y, after, '+inf')
    local in_flight = count_in_flight(plan.b, batched, after)
                      + (plan.fifo and count_in_flight(plan.f, single, after)
                         or call('ZCOUNT', plan.f, after, '+inf'))

    return max(0, stored - in_flight - delayed), in_flight, delayed,
           Waits.count(plan, now, in_flight)
end


-- Returns the same fields as Count.of().
function Estimate.counts(plan, now)
    local counts, stored, first_sent, waiting_since = Totals.totals(plan)

    counts.visible, counts.in_flight, counts.delayed, counts.retrying
        = Estimate.states(plan, now, stored)

    if plan.fifo then
        first_sent = oldest_fifo(plan)
        waiting_since = first_sent
    end

    Totals.set_ages(counts, plan, now, first_sent, waiting_since)

    return counts
end
