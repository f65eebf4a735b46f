-- Scheduled messages: those with a deliverAt, or a delay above 15 minutes.  They
-- are stored like other delayed messages, and have three more rules: they are
-- due a minute before they expire, a retention update cannot change that, and
-- their age does not include the wait.
--
-- A delay argument is a kind and a value:
--
--   (empty)   the queue's delay
--   90        seconds
--   @TIME     a due time, in ms since 1970
--
-- A message's lead is the number of seconds from its send to its due time.
--
-- The state field sc is "LAST_SENT LONGEST_LEAD SHORT_DUE", over the scheduled
-- messages since the delayed stream was empty.  SHORT_DUE is the last due time
-- of those whose lead does not tell them from other delayed messages.
--
-- While a queue has scheduled messages, a delayed message has no age before it
-- is due.  Its age then counts from its due time, and after a receive from its
-- first receive.

local Delay = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Report, Key = require('lib.report'), require('queue.key')
local Groups, Admission = require('groups.groups'), require('queue.admission')
local call, format, match = redis.call, string.format, string.match
local sub = string.sub
local ceil, floor, max, min = math.ceil, math.floor, math.max, math.min

local MARGIN = 60           -- seconds that remain for delivery
local ADVISED_MARGIN = 345600   -- seconds
local MAX_RETENTION = 34560000  -- seconds
local SHORT_DELAY = 900     -- seconds
local SAMPLE = 50           -- received messages read from each end of an index


local function parse(state)
    local last_sent, lead, short_due = match(state or '0 0 0',
                                             '^(%d+) (%d+) (%d+)')

    return tonumber(last_sent), tonumber(lead), tonumber(short_due)
end


-- Returns the due time of a resolved delay, and whether that is scheduled.
function Delay.due_time(delay)
    if type(delay) == 'number' then
        return Context.now() + delay * 1000, delay > SHORT_DELAY
    end

    return tonumber(sub(delay, 2)), true
end


local function later(delay, other)
    return Delay.due_time(other) > Delay.due_time(delay) and other or delay
end


local function lead_of(due)
    return ceil((due - Context.now()) / 1000)
end


-- With the shortest valid retention, a message expires if workers are a minute late.
local function advised_retention(lead)
    return min(lead + ADVISED_MARGIN, MAX_RETENTION)
end


-- Returns an error if a scheduled message would be due too late.
local function check_lead(queue, delay)
    local lead = lead_of(Delay.due_time(delay))

    if lead <= 0 or (lead + MARGIN) * 1000 <= queue.ret then
        return false
    end

    local cause = format(tonumber(delay) and 'The delay is %.0f seconds'
                         or 'deliverAt is %.0f seconds from now', lead)
    local rule = lead + MARGIN > MAX_RETENTION
        and format('and the maximum retention is 400 days (%d seconds). Schedule '
                   .. 'it at most %d seconds ahead', MAX_RETENTION,
                   MAX_RETENTION - MARGIN)
        or format("but the queue's retentionSeconds is %d. Raise it to %d, to "
                  .. 'leave time for late workers and retries', queue.ret / 1000,
                  advised_retention(lead))

    return Report.err('LIMIT', format('%s. A scheduled message must be due at '
        .. 'least %d seconds before it expires, %s.', cause, MARGIN, rule))
end


-- Returns a due time's argument if that is in the future, or else 0.
local function resolve_due_time(argument)
    local text = match(argument, '^@(%d+)$') or error(Report.wrong('a send'))

    return tonumber(text) > Context.now() and argument or 0
end


-- Replaces each message's delay argument with the delay to apply: false, a number
-- of seconds, or a due time as in the argument.  Returns an error if one does not
-- fit the retention.
function Delay.resolve_all(queue, messages)
    local longest, latest = 0, nil

    for index = 1, #messages do
        local message = messages[index]
        local argument = message.delay ~= '' and message.delay or queue.delay
        local delay = tonumber(argument) or resolve_due_time(argument)

        if type(delay) ~= 'number' or delay > SHORT_DELAY then
            latest = latest and later(latest, delay) or delay

        elseif delay > longest then
            longest = delay
        end

        message.delay = delay ~= 0 and delay
    end

    return latest and check_lead(queue, latest)
           or longest * 1000 >= queue.ret and Admission.outlasts_retention(queue, longest)
end


-- Records the scheduled messages of a send, by their due times and the last
-- one's id.  state is the field sc, or false if the delayed stream was empty.
function Delay.record(queue, due_times, last_id, state)
    local _, longest, short_due = parse(state)

    for _, due in ipairs(due_times) do
        local lead = lead_of(due)

        longest = max(longest, lead)

        -- The lead that is later computed from an id can be a second less.
        if lead <= SHORT_DELAY + 1 then
            short_due = max(short_due, due)
        end
    end

    call('HSET', queue.hot, 'sc', format('%.0f %.0f %.0f', Lib.sent(last_id),
                                         longest, short_due))
end


-- The earliest first receive in a sample of the received delayed messages.
local function first_received(queue)
    local ids, earliest = {}, math.huge

    for _, range in ipairs({ { 0, SAMPLE - 1 }, { -SAMPLE, -1 } }) do
        for _, id in ipairs(call('ZRANGE', queue[Key.deadlines],
                                 unpack(range))) do
            ids[#ids + 1] = match(id, '^z.*')
        end
    end

    for _, delivery in ipairs(ids[1] and call('HMGET', queue[Key.deliveries],
                                              unpack(ids)) or {}) do
        local first = match(delivery or '', '^[^:]*:%d+:([1-9]%d*):')

        -- A receive that was undone leaves no time.
        earliest = min(earliest, tonumber(first) or Context.now())
    end

    return earliest
end


-- The time from which the age of the delayed stream counts, or nothing.  state
-- is the field sc; the stream has length entries, from first_sent on.  A receive
-- forgets the due time, so the first receive takes its place.
function Delay.waiting_since(queue, state, length, first_sent)
    if parse(state) < first_sent then
        return first_sent
    end

    local delays = queue[Key.delays]
    local since = min(Lib.first_score(delays, '(0') or math.huge,
                      Groups.waiting_since(queue) or math.huge)

    if call('ZCARD', delays) < length then
        since = min(since, first_received(queue))
    end

    return since <= Context.now() and since or nil
end


-- The longest lead among unreceived scheduled messages.  It may be too low if
-- it is at most allowed, and too high if more than Lib.BATCH may exceed that.
local function longest_lead(queue, allowed)
    local last_sent, bound, short_due = parse(call('HGET', queue.hot, 'sc'))
    local head = bound > allowed
                 and call('XRANGE', queue[Key.delayed], '-', '+', 'COUNT', '1')[1]

    if not head or last_sent < Lib.sent(head[1]) then
        return 0
    end

    local longest = 0
    local late = call('ZRANGE', queue[Key.delays], '+inf',
                      Lib.text(Lib.sent(head[1]) + allowed * 1000), 'BYSCORE',
                      'REV', 'LIMIT', '0', Lib.BATCH + 1, 'WITHSCORES')

    for index = 1, #late, 2 do
        local due = tonumber(late[index + 1])
        local lead = floor((due - Lib.sent(late[index])) / 1000 + 0.5)

        if lead > SHORT_DELAY or due <= short_due then
            longest = max(longest, lead)
        end
    end

    return #late > 2 * Lib.BATCH and bound or longest
end


-- Returns an error if scheduled messages need more than this retention
-- (seconds).  Cost: O(log delayed + Lib.BATCH).
function Delay.check_retention(queue, retention)
    local needed = retention * 1000 < queue.ret
                   and longest_lead(queue, retention - MARGIN) + MARGIN

    return needed and needed > max(retention, MARGIN)
           and Report.err('LIMIT', format('The retention cannot be lowered to %d '
               .. 'seconds: scheduled messages need a retentionSeconds of %d. '
               .. 'Wait until they are received, or delete them. A retention of %d '
               .. 'also leaves time for late workers and retries.', retention,
               needed, advised_retention(needed - MARGIN)))
end
