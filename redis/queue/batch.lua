-- Messages in flight that were received together for the first time: one
-- record for all of them instead of one for each.  The field of e is the token,
-- its value the moment of the receive (ms) and the ids, separated by blanks; b
-- has the token with the end of their visibility.
--
-- A receive of 2 to 100 consecutive new messages writes a batch.  A partial ack
-- shortens it.  It is split into entries of f and d when it times out, or when
-- one of its messages expires or changes its visibility.

local Batch = ...
local Lib, Key = require('lib.lib'), require('queue.key')
local RetryPolicy = require('retries.policy')
local Waits = require('retries.waits')
local Context = require('lib.context')
local new_list, hset, zadd, call = Lib.new_list, Lib.hset, Lib.zadd, redis.call
local try, gmatch, match = redis.pcall, string.gmatch, string.match

local UNBATCHED = 10            -- messages after a failure

-- By state hash: how many of those are left.  Losing that only costs a split.
local unbatched, remember_unbatched = Lib.bounded_cache(1000)


function Batch.record_failure(queue)
    remember_unbatched(queue.hot, UNBATCHED)
end


-- Whether count messages for different consumers should share a batch.  It is much cheaper
-- than their records, unless a failure splits it, and failures tend to come together.
function Batch.is_worthwhile(queue, count)
    local left = unbatched[queue.hot] or 0

    if left > 0 then
        unbatched[queue.hot] = left - count
    end

    return left <= 0
end


-- Returns, for each element of list, whether its token can name a new batch.
function Batch.free_tokens(queue, list)
    if not list[2] then
        return { call('HEXISTS', queue[Key.batches], list[1].token) == 0 }
    end

    local tokens, seen = new_list(#list), {}

    for index = 1, #list do
        tokens[index] = list[index].token
    end

    local is_free = call('HMGET', queue[Key.batches], unpack(tokens))

    for index = 1, #tokens do
        is_free[index] = not (is_free[index] or seen[tokens[index]])
        seen[tokens[index]] = true
    end

    return is_free
end


-- records is token, record, ...  Call Batch.free_tokens() first.
function Batch.write(queue, records, deadline_text)
    local deadlines = new_list(#records)

    for index = 1, #records, 2 do
        deadlines[index], deadlines[index + 1] = deadline_text, records[index]
    end

    call('ZADD', queue[Key.batch_deadlines], unpack(deadlines))
    call('HSET', queue[Key.batches], unpack(records))
end


-- Writes one batch, with a command less than the two functions above.  Returns
-- false if the token is in use.
function Batch.add(queue, token, record, deadline_text)
    if call('HSETNX', queue[Key.batches], token, record) == 0 then
        return false
    end

    local added = try('ZADD', queue[Key.batch_deadlines], deadline_text, token)

    if type(added) == 'table' then          -- a key of a wrong type
        call('HDEL', queue[Key.batches], token)
        error(added)
    end

    return true
end


function Batch.delete(queue, tokens)
    call('ZREM', queue[Key.batch_deadlines], unpack(tokens))
    call('HDEL', queue[Key.batches], unpack(tokens))
end


-- Marks all messages of a receipt as successful.  Returns true.
function Batch.confirm(receipt, results)
    for position = receipt.at + 1, receipt.at + receipt.n do
        results[position] = '1'
    end

    return true
end


-- Takes a batch apart: its messages become single ones in flight until moment.
-- Returns how many they are.  The caller checks the types of the keys.
local function take_apart(p, token, record, moment)
    local last, ids = match(record, '^(%d+) (.*)$')
    local delays, ends = RetryPolicy.of_batch(p, last, tonumber(moment))
    local history = ':1:' .. last .. ':' .. last
    local state, k, waits = token .. history, 1, delays and Waits.change()

    moment = Lib.text(ends)

    for id in gmatch(ids, '[^ ]+') do
        if delays then
            local field, deadline = RetryPolicy.apply(p, delays, id, token, 1, ends)

            state, moment = field .. history, Lib.text(deadline)
            Waits.note(waits, id, Waits.score(field, deadline, Context.now()))
        end

        hset[k + 1], hset[k + 2] = id, state
        zadd[k + 1], zadd[k + 2] = moment, id
        k = k + 2
    end

    hset[1], zadd[1] = p.d, p.f
    call('HSET', unpack(hset, 1, k))
    call('ZADD', unpack(zadd, 1, k))
    call('HDEL', p.e, token)
    call('ZREM', p.b, token)

    if waits then
        Waits.apply(p, waits)
    end

    local count = (k - 1) / 2

    call('HINCRBY', p.hot, 'nb', Lib.text(-count))
    call('HINCRBY', p.hot, 'nf', Lib.text(count))

    return count
end


-- Keys of a wrong type fail here.
local function check(p)
    call('HLEN', p.d)
    call('ZCARD', p.f)
    call('HLEN', p.e)
end


-- Takes the batch of this token and record apart.
function Batch.explode(p, token, record)
    local moment = call('ZSCORE', p.b, token) or '1'    -- b may be lost

    check(p)
    take_apart(p, token, record, moment)
end


-- Takes batches apart that end at the moment until (text) or before, the first
-- of them first, till they had limit messages or more.  Returns how many.
function Batch.explode_ended(p, until_, limit)
    local n, full = 0, true

    check(p)

    while full and n < limit do
        local list = call('ZRANGEBYSCORE', p.b, '-inf', until_, 'WITHSCORES',
                          'LIMIT', '0', '10')

        full = #list == 20

        for i = 1, #list, 2 do
            local record = call('HGET', p.e, list[i])

            if record then
                n = n + take_apart(p, list[i], record, list[i + 1])
            else
                call('ZREM', p.b, list[i])
            end

            if n >= limit then
                break
            end
        end
    end

    return n
end
