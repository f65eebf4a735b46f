-- Dead letters: a message that was received as often as its queue allows goes
-- to the dead-letter queue when its visibility ends.
--
-- A message that was moved says where it comes from: "Q,G,id" of where it was
-- sent, by which it keeps its messageId, and, in a dead-letter queue,
-- ",Q,count,moment": the queue it was in before, how often it was received
-- there, and when it was moved (ms).
--
-- The next receive, count or maintenance call moves a message atomically.  A
-- failure with a reason moves it in the same call.  A redrive drops the
-- origin's suffix.  A move always stores the origin, and lib/growth.lua decides
-- whether there is memory for the reason.

local Dead = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Report, Hooks = require('lib.report'), require('queue.hooks')
local Keys, Limits = require('queue.keys'), require('queue.limits')
local Message, Reason = require('queue.message'), require('queue.reason')
local Records, Append = require('queue.records'), require('queue.append')
local History, Entry = require('queue.sqs_history'), require('queue.entry')
local TokenField, Totals = require('queue.token_field'), require('queue.totals')
local StoredReply, Expiry = require('replies.stored'), require('queue.expiry')
local Finished = require('queue.finished')
local call, match, concat = redis.call, string.match, table.concat

-- What is visible again on a queue with a dead-letter queue has the moment
-- less this as score in f: before all moments, and in their order.  So a
-- message whose visibility ended is looked at once, not at every step.
Dead.AGAIN = 100000000000000


-- Wakes the clients that wait for a message which leaves without a reply.
function Dead.notify_sender(p, id, origin, body, attributes)
    if StoredReply.requested(body, attributes) then
        StoredReply.notify(p.root, Entry.origin(p, id, origin))
    end
end


-- The plan of the dead-letter queue, or nothing where it is gone, which only
-- somebody else's hand can do.  Of a subscription of Pub/Sub: see
-- redis/pubsub/forward.lua.
function Dead.dead_letter_queue(p)
    if p.sub then
        return Hooks.dead_letter_topic(p)
    end

    -- If it is damaged, the source queue keeps working, and keeps its messages.
    local _, s = Report.attempt(Records.read_state, p.root, p.dlq,
                                Keys.read_plan)
    local to = s and Keys.plan(p.root, s)

    return to and to.fifo == p.fifo and to or nil
end


-- Whether a queue has as many messages in flight as it may have.
function Dead.full(p)
    return call('HGET', p.hot, 'nb') + call('ZCARD', p.f)
           >= (p.fifo and Limits.CAP_FIFO or Limits.CAP)
end


-- Whether a standard queue's message with this record, which may be false, gets no
-- further attempt.
function Dead.is_exhausted(queue, record)
    local count = match(record or '', '^[^:]*:(%d+):')

    return count and (tonumber(count) >= queue.mrc or TokenField.is_final(record))
end


-- Keys of a wrong type fail here.
function Dead.can_move(p, to)
    Message.can_drop(p)

    if to.m then
        call('XLEN', to.m)
    end
end


-- Moves messages of a standard queue, none of which is in a batch, to another:
-- one at least, and more unless the call has done enough; what outlived its
-- retention is removed, unless the queue dead-letters at expiry.
-- way is which way they go (redis/queue/totals.lua).  For dead letters,
-- note(id, size) returns the origin's suffix, the reason and whether SQS
-- received it last.  put, if given, replaces Append.put().
-- Returns how many ids it came through, and how many messages it moved.
function Dead.move(p, to, ids, now, way, note, put)
    local n, moved, removed = 0, 0, 0

    Dead.can_move(p, to)

    for i = 1, #ids do
        local id = ids[i]
        local stream, raw = Entry.locate(p, id)
        local entry = call('XRANGE', stream, raw, raw)[1]

        n = i
        Context.spend(Entry.size(entry))

        local fields = entry and Lib.by_name(entry[2])
        local state, reason

        if entry and (Lib.sent(id) > now - p.ret or Expiry.keeps(p, fields.o)) then
            local suffix, via_sqs = '', false

            if note then
                suffix, reason, via_sqs = note(id, Entry.size(entry))
                state = Finished.DEAD_LETTERED
            end

            local new_id = (put or Append.put)(to, entry[2][2],
                                               Reason.with_reason(fields.a or '', reason),
                                               Entry.origin(p, id, fields.o) .. suffix,
                                               way == 'dl')

            if via_sqs then
                History.record_dead_letter(p, id, to, new_id)
            end

            if to.keeps_finished then
                Finished.reopen(to, Entry.origin(p, id, fields.o))
            end

            Dead.notify_sender(p, id, fields.o, entry[2][2], fields.a)
            moved = moved + 1
        end

        removed = removed + Message.drop(p, stream, { id }, { raw }, state, reason)

        if Context.spent() then
            break
        end
    end

    Totals.lose(p, way, moved)
    Totals.lose(p, 'ex', removed - moved)

    if moved > 0 then
        Keys.stocked(to, now)
        Keys.wake(to)

        if way == 'rd' then
            Totals.note_redrive(to)
        end
    end

    return n, moved
end


-- Moves messages of f to the dead-letter queue, as Dead.move() does.
function Dead.bury(p, to, ids, now)
    local full = p.waits and Dead.full(p)
    local counts, state_of = {}, {}

    for i, state in ipairs(call('HMGET', p.d, unpack(ids))) do
        state_of[ids[i]] = state or '-:0'
        counts[ids[i]] = match(state or '', '^[^:]*:(%d+):') or '0'
    end

    local n

    if p.sub then
        n = Hooks.forward(p, to, ids, counts, now)
    else
        n = Dead.move(p, to, ids, now, 'dl', function(id, size)
            local token, received = match(state_of[id], '^([^:]*).-(%d+)$')
            local reason

            -- An attempt that outlasted the retention was returned unused.
            if TokenField.has_token(token, TokenField.NOBODY) and Lib.sent(id) <= now - p.ret
            then
                reason = Reason.expiry_reason(p, token, Lib.sent(id), size)
            else
                reason = Reason.dead_letter_reason(p, token, received, size)
            end

            return concat({ '', p.q, counts[id], Lib.text(now) }, ','), reason,
                   History.is_marked(received)
        end)
    end

    local failed = 0

    for index = 1, p.sub and 0 or n do
        failed = failed + (TokenField.is_uncounted(state_of[ids[index]]) and 1 or 0)
    end

    Totals.add_failures(p, failed)

    if full then
        Keys.wake(p)
    end

    return n
end


-- Looks at up to limit single messages whose visibility ended: moves those that
-- were received often enough, and marks the others.  Returns whether there
-- may be more.
function Dead.bury_ended(p, now, limit)
    local list = call('ZRANGEBYSCORE', p.f, '0', Lib.text(now), 'WITHSCORES',
                      'LIMIT', '0', limit)
    local to = list[1] and Dead.dead_letter_queue(p)

    if not to then
        return false
    end

    local ids, dead, again = Lib.names(list), {}, {}

    for i, state in ipairs(call('HMGET', p.d, unpack(ids))) do
        if Dead.is_exhausted(p, state) then
            dead[#dead + 1] = ids[i]
        else
            Lib.append_pair(again, Lib.text(list[i * 2] - Dead.AGAIN), ids[i])
        end
    end

    if again[1] then
        call('ZADD', p.f, 'XX', unpack(again))
    end

    return dead[1] and Dead.bury(p, to, dead, now) < #dead or #ids >= limit
end
