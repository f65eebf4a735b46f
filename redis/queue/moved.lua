-- Rules out moved messages, so that a lookup by id need not scan for them.
-- A move leaves no mark on its destination, so this uses the source's totals,
-- and the entries themselves.
--
-- The state fields "di", "lf", "um" and "zm" are "G value".  A purge keeps them,
-- so they count only in generation G.

local Moved = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Keys, Entry = require('queue.keys'), require('queue.entry')
local Limits, MessageId = require('queue.limits'), require('queue.message_id')
local call, find, match = redis.call, string.find, string.match
local min, sub = math.min, string.sub

local UUID_V7 = '^%x+%-%x+%-7%x+%-[89ab]'


local function of_generation(plan, field)
    return match(field or '', '^' .. plan.gen .. ' (.*)$')
end


-- Returns how many messages were redriven out of a queue, and dead-lettered.
local function departures(plan)
    local removed, deleted, dead = unpack(call('HMGET', plan.hot, 'rd', 'di',
                                               'dl'))

    return (removed or 0) - (of_generation(plan, deleted) or 0),
           tonumber(dead or 0)
end


-- Counts deletions by id or key, which the total rd does not tell from redrives.
function Moved.count_deletions(plan, count)
    local deleted = of_generation(plan, call('HGET', plan.hot, 'di')) or 0

    call('HSET', plan.hot, 'di', plan.gen .. ' ' .. Lib.text(deleted + count))
end


-- Whether a message sent to this queue at this time may have left and returned.
local function may_have_returned(plan, sent)
    local redriven, dead = departures(plan)

    if redriven ~= 0 or dead == 0 then
        return redriven ~= 0
    end

    -- It can only have gone to today's dead-letter queue, unless the settings
    -- changed since.  A purge there has reset the totals.
    local updated = call('HGET', plan.settings, 'ut')
    local target = plan.dlq ~= '' and updated and (updated + 1) * 1000 <= sent
                   and Keys.load_plan(plan.root, plan.dlq)

    if not target or target.gen ~= '1' then
        return true
    end

    redriven, dead = departures(target)

    return redriven ~= 0 or dead > 0
end


-- Returns the ids of the messages that were sent to this queue, and the first
-- send time of the messages that may have been moved here, or nothing.
function Moved.classify(plan, uuids)
    local own_ids, moved_since = {}, nil

    -- Computing a UUID is slow, and its end depends only on the queue.
    local own_end = sub(MessageId.message_uuid(Entry.origin(plan, '0-0')), -8)

    for _, uuid in ipairs(uuids) do
        local id = MessageId.original_id(uuid)
        local sent = Lib.sent(id)
        local is_own = sub(uuid, -8) == own_end
                       and MessageId.message_uuid(Entry.origin(plan, id)) == uuid

        own_ids[#own_ids + 1] = is_own and id or nil

        if find(uuid, UUID_V7) and (not is_own or may_have_returned(plan, sent))
        then
            moved_since = min(moved_since or sent, sent)
        end
    end

    return own_ids, moved_since
end


-- The stream id at which the last search for several moved messages ended.
-- Clients act on the pages of a peek in order, so the next search starts there.
function Moved.last_found(plan)
    return of_generation(plan, call('HGET', plan.hot, 'lf')) or '0-0'
end


function Moved.set_last_found(plan, id)
    call('HSET', plan.hot, 'lf', plan.gen .. ' ' .. id)
end


-- Records that a moved message has entered the delayed stream, for its group or job key.
-- is_first says that the stream was empty before.
function Moved.record_grouped(plan, id, is_first)
    local after = not is_first and Moved.grouped_range(plan)
                  or Lib.text(Lib.sent(id) - 1) .. '-0'

    call('HSET', plan.hot, 'zm', plan.gen .. ' ' .. after .. ' ' .. id)
end


-- Returns the range (after, last] of the delayed stream that has its moved
-- messages, or nothing.
function Moved.grouped_range(plan)
    return match(of_generation(plan, call('HGET', plan.hot, 'zm')) or '',
                 '^(%S+) (%S+)$')
end


-- Reads a stream's range (after, last] until a moved message.  Returns the id before that,
-- and whether there is one; nil means that another call must read on.
local function skip_unmoved(plan, stream, after, last)
    while not Context.spent() do
        local entries = call('XRANGE', stream, '(' .. after, last, 'COUNT', Limits.few(plan))

        if not entries[1] then
            return after, false
        end

        for _, entry in ipairs(entries) do
            if Lib.by_name(entry[2]).o then
                return after, true
            end

            Context.spend(Entry.size(entry))
            after = entry[1]
        end
    end

    return after
end


-- Starts the range of grouped_range() at its first moved message.  Otherwise, every lookup
-- would read the jobs that were scheduled between two redrives.  Returns false if another
-- call must read on.
function Moved.narrow_grouped(plan)
    local stored, last = Moved.grouped_range(plan)

    if not stored or Context.is_read_only then
        return true
    end

    local after, has_moved = skip_unmoved(plan, plan.z, stored, last)

    if has_moved == false then
        call('HDEL', plan.hot, 'zm')

    elseif after ~= stored then
        call('HSET', plan.hot, 'zm', plan.gen .. ' ' .. after .. ' ' .. last)
    end

    return has_moved ~= nil
end


-- Returns the id up to which a standard queue holds no moved message, and
-- whether one may follow; nil means that another call must read on.  If extend
-- is set, it reads further entries and stores the id, so that all lookups
-- together read each entry once.
function Moved.unmoved_prefix(plan, extend)
    local stored = of_generation(plan, call('HGET', plan.hot, 'um')) or '0-0'

    if not extend or Context.is_read_only then
        return stored, true
    end

    local last, has_moved = skip_unmoved(plan, plan.m, stored, '+')

    if last ~= stored then
        call('HSET', plan.hot, 'um', plan.gen .. ' ' .. last)
    end

    return last, has_moved
end
