-- Puts the messages that a receive has selected in flight, with one write to each key
-- of a standard queue.  Call Lease.open(), add the messages, and call Lease.write().
--
-- One receive runs at a time, so this file keeps its state, which saves the tables.

local Lease = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Batch, Key = require('queue.batch'), require('queue.key')
local Limits, Receipt = require('queue.limits'), require('queue.receipt')
local Retry, TokenField = require('queue.retry'), require('queue.token_field')
local RetryPolicy, Waits = require('retries.policy'), require('retries.waits')
local Totals = require('queue.totals')
local call, try, find, min = redis.call, redis.pcall, string.find, math.min
local type, unpack = type, unpack
local text_of_now, text_of_deadline = Lib.cached_text(), Lib.cached_text()

local NEVER = math.huge

-- The receive: its retry policy, its time without and with the mark of SQS, and the ends
-- of its visibility timeout and of a first attempt's.
local queue, state, delays, now_text, received, ends, first_ends

-- The first size arguments of HSET and ZADD, for individually tracked messages.
local records, deadlines, size = {}, {}, 0

local batches, new_waits, ended_waits, failures, earliest


-- visibility is in seconds, and retry_delays is the retry policy, if it applies.  The
-- messages are counted in queue_state, which the caller stores.  Returns now as text.
function Lease.open(descriptor, queue_state, visibility, retry_delays, now)
    queue, state, delays, now_text = descriptor, queue_state, retry_delays, text_of_now(now)
    received, ends = Context.receive_mark .. now_text, now + visibility * 1000
    first_ends = queue.sub and ends + Retry.backoff(queue, 1) or ends
    size, failures, earliest = 0, 0, NEVER
    batches, new_waits, ended_waits = nil, nil, nil

    return now_text
end


-- Returns the token field and the deadline of an attempt under the retry policy.
local function apply_policy(id, field, attempt)
    local new_field, deadline = RetryPolicy.apply(queue, delays, id, field, attempt, ends)

    if deadline > ends then
        if new_waits then
            Lib.append_pair(new_waits, new_waits[1], id)
        else
            new_waits = { Lib.text(-ends), id }
        end
    end

    return new_field, deadline
end


-- Adds a message that has no record yet.
function Lease.add_first(id, token)
    local field, deadline, last = token, first_ends, size + 2

    if delays then
        field, deadline = apply_policy(id, token, 1)
    end

    records[last - 1], records[last] = id, field .. ':1:' .. now_text .. ':' .. received
    deadlines[last - 1], deadlines[last] = text_of_deadline(deadline), id
    size, earliest, state.single = last, first_ends, state.single + 1
end


-- Adds a message whose last delivery left this record.  Returns the history for its
-- word in the reply.
function Lease.add_redelivery(id, token, record, attempt, first_receive)
    local field, is_uncounted = TokenField.hand_over(record, token)
    local deadline, last = ends + Retry.backoff(queue, attempt), size + 2
    local history = ':' .. Lib.text(attempt) .. ':'
                    .. (attempt > 1 and first_receive or now_text)

    earliest, failures = min(earliest, deadline), failures + (is_uncounted and 1 or 0)

    if delays then
        field, deadline = apply_policy(id, field, attempt)
    end

    if deadline == ends and find(record, '!', 1, true) then
        ended_waits = ended_waits or { nil }
        ended_waits[#ended_waits + 1] = id
    end

    records[last - 1], records[last] = id, field .. history .. ':' .. received
    deadlines[last - 1], deadlines[last] = text_of_deadline(deadline), id
    size = last

    return attempt > 1 and history or ''
end


local function add_each(ids, token)
    for _, id in ipairs((Receipt.ids_of(ids))) do
        Lease.add_first(id, token)
    end
end


-- Adds count consecutive new messages of a claim, usually as a batch.  Spaces separate the ids.
function Lease.add_consecutive(ids, count, claim)
    local token = claim.token

    if count == 1 then
        Lease.add_first(ids, token)

    elseif count > Limits.PACK or claim.served and not Batch.is_worthwhile(queue, count) then
        add_each(ids, token)
    else
        batches = batches or { nil, nil, nil, nil }
        batches[#batches + 1] = { token = token, count = count, ids = ids }
    end
end


local function write_singles()
    call('HSET', queue[Key.deliveries], unpack(records, 1, size))

    local added = try('ZADD', queue[Key.deadlines], unpack(deadlines, 1, size))

    -- A key of a wrong type.  A receive with redeliveries would have failed to read it.
    if type(added) == 'table' then
        for index = 1, size, 2 do
            call('HDEL', queue[Key.deliveries], records[index])
        end

        error(added)
    end

    if new_waits then
        Waits.add(queue, new_waits)
    end

    if ended_waits then
        Waits.remove(queue, ended_waits)
    end

    if failures > 0 then
        Totals.add_failures(queue, failures)
    end
end


-- A batch whose token is in use becomes single messages.
local function write_with_batches(deadline_text)
    local first = batches[1]

    if size == 0 and not batches[2]
        and Batch.add(queue, first.token, received .. ' ' .. first.ids, deadline_text)
    then
        state.batched = state.batched + first.count
        return
    end

    local is_free, fields = Batch.free_tokens(queue, batches), Lib.new_list(2 * #batches)

    for index = 1, #batches do
        local batch = batches[index]

        if is_free[index] then
            Lib.append_pair(fields, batch.token, received .. ' ' .. batch.ids)
            state.batched = state.batched + batch.count
        else
            add_each(batch.ids, batch.token)
        end
    end

    if size > 0 then
        call('ZCARD', queue[Key.batch_deadlines])       -- a wrong type fails here
        write_singles()
    end

    if fields[1] then
        Batch.write(queue, fields, deadline_text)
    end
end


-- Writes all messages, of which there must be one, or fails without an effect.  Returns
-- a time that none of their deadlines precedes.
function Lease.write()
    if not batches then
        write_singles()

        return earliest
    end

    local deadline = delays and first_ends - RetryPolicy.EARLY or first_ends

    write_with_batches(text_of_deadline(deadline))

    return deadline
end
