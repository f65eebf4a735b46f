-- A queue's history: a point per minute for 3 hours, and per hour for 7 days.
-- maintenance/sampling.lua decides when to sample.
--
-- The hash root:hs:Q expires, because older nodes delete a queue without it.
--
-- s   The last sample: see STATE
-- r   The latest minutes.  Most samples rewrite only this field and s.
-- m   The minutes before those
-- h   The hours before the last sample's
--
-- A point is a byte with its step number modulo 256, then its six counts as
-- varints.  Step n ends n minutes or hours after 1970.

local History = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Estimate, Keys = require('queue.estimate'), require('queue.keys')
local Totals, Records = require('queue.totals'), require('queue.records')
local call, try = redis.call, redis.pcall
local byte, char, find, sub = string.byte, string.char, string.find, string.sub
local ceil, floor, max = math.ceil, math.floor, math.max

History.MINUTE = 60000              -- ms

local MINUTES, HOURS = 180, 168     -- steps that are kept
local TTL = Lib.text((HOURS + 2) * 3600000)
local RECENT = 10                   -- minutes between moves from r to m
local MAX_BYTES = 3060              -- of m and of h: with its header, 3 KiB
local QUIET = 60                    -- minutes without a change
local MAX_CARRY = 5                 -- minutes that one point's counts may cover
local MOVE_COST = 32768             -- for Context.spend()

local POINT = '^.' .. string.rep('[\128-\255]*[^\128-\255]', 6)

-- The field s has these as varints.  changed is the minute of the last change.
-- has_hour is 1 if the hour_ counts make a point.
local STATE = { 'minute', 'changed', 'generation', 'sent', 'acknowledged',
                'dead_lettered', 'visible', 'in_flight', 'delayed', 'has_hour',
                'hour_sent', 'hour_acknowledged', 'hour_dead_lettered' }


local function encode(numbers)
    local bytes, size = Lib.new_list(48), 0

    for index = 1, #numbers do
        local number = numbers[index]

        while number >= 128 do
            local low = number % 128

            size = size + 1
            bytes[size], number = low + 128, (number - low) / 128
        end

        size = size + 1
        bytes[size] = number
    end

    return char(unpack(bytes, 1, size))
end


local function decode(text, first, last)
    local bytes, numbers = { byte(text, first, last) }, Lib.new_list(16)
    local count, number, scale = 0, 0, 1

    for index = 1, #bytes do
        local value = bytes[index]

        if value >= 128 then
            number, scale = number + (value - 128) * scale, scale * 128
        else
            count = count + 1
            numbers[count], number, scale = number + value * scale, 0, 1
        end
    end

    return numbers
end


-- Returns nothing if the field is missing or damaged.
local function decode_state(text)
    local numbers = text and #text <= 8 * #STATE and decode(text, 1, -1)

    if not numbers or #numbers ~= #STATE then
        return
    end

    local state = {}

    for index = 1, #STATE do
        state[STATE[index]] = numbers[index]
    end

    return state
end


local function encode_state(state)
    local numbers = Lib.new_list(#STATE)

    for index = 1, #STATE do
        numbers[index] = state[STATE[index]]
    end

    return encode(numbers)
end


local function hour_of(minute) return ceil(minute / 60) end


local function point(step, sent, acknowledged, dead_lettered, state)
    return char(step % 256) .. encode({ sent, acknowledged, dead_lettered,
                                        state.visible, state.in_flight,
                                        state.delayed })
end


-- The point of the hour that a sample belongs to, so far.
local function hour_point(state)
    return state.has_hour == 1
           and point(hour_of(state.minute), state.hour_sent,
                     state.hour_acknowledged, state.hour_dead_lettered, state)
           or ''
end


-- Returns the step of the point at a position, and the point's last position.
-- No point is after the step latest.  Returns nothing after the last point.
local function point_at(points, position, latest)
    local _, last = find(points, POINT, position)

    if last then
        return latest - (latest - byte(points, position)) % 256, last
    end
end


-- Keeps the points from the step first to the step last, and of those the
-- newest that fit.
local function trim(points, latest, first, last)
    local from = 1
    local step, ends = point_at(points, from, latest)

    while step and (step < first or #points - from >= MAX_BYTES) do
        from = ends + 1
        step, ends = point_at(points, from, latest)
    end

    local to = step and last >= latest and #points or from - 1

    while step and step <= last and to < #points do
        to = ends
        step, ends = point_at(points, to + 1, latest)
    end

    return sub(points, from, to)
end


-- Moves the points up to the previous sample to m and h, and drops old ones.
-- If the clock went back, it drops those that are now in the future.
local function move_points(key, previous, recent, minute)
    local hour, previous_hour = hour_of(minute), hour_of(previous.minute)

    Context.spend(MOVE_COST)
    call('HSET', key, 'm', trim((call('HGET', key, 'm') or '') .. recent,
                                previous.minute, minute - MINUTES + 1,
                                minute - 1))

    if hour ~= previous_hour then
        call('HSET', key, 'h',
             trim((call('HGET', key, 'h') or '') .. hour_point(previous),
                  previous_hour, hour - HOURS, hour - 1))
    end
end


local function is_quiet(state)
    return state.minute - state.changed >= QUIET
end


-- Returns how much the three totals have grown.  A purge restarts them, and a
-- lost state hash can lower them.
local function growth(previous, state)
    if previous.generation ~= state.generation then
        return state.sent, state.acknowledged, state.dead_lettered
    end

    return max(0, state.sent - previous.sent),
           max(0, state.acknowledged - previous.acknowledged),
           max(0, state.dead_lettered - previous.dead_lettered)
end


-- Completes a sample from the previous one.  Returns the minute's point, or ''
-- if the traffic since then is spread over too many steps.
local function advance(previous, state)
    local sent, acknowledged, dead_lettered = growth(previous, state)
    local has_traffic = sent + acknowledged + dead_lettered > 0
    local minutes = state.minute - previous.minute
    local hours = hour_of(state.minute) - hour_of(previous.minute)

    if minutes < 0 then                 -- the clock went back
        return ''
    end

    if not has_traffic and state.visible == previous.visible
        and state.in_flight == previous.in_flight
        and state.delayed == previous.delayed
    then
        state.changed = previous.changed
    end

    -- Traffic resumes the sampling of a quiet queue, so it is recent.
    local is_recent = not has_traffic or is_quiet(previous)

    if is_recent or hours <= 1 then
        local kept = hours == 0 and 1 or 0

        state.has_hour = 1
        state.hour_sent = kept * previous.hour_sent + sent
        state.hour_acknowledged = kept * previous.hour_acknowledged + acknowledged
        state.hour_dead_lettered = kept * previous.hour_dead_lettered
                                   + dead_lettered
    end

    return (is_recent or minutes <= MAX_CARRY)
           and point(state.minute, sent, acknowledged, dead_lettered, state) or ''
end


local function new_state(queue, minute, totals, visible, in_flight, delayed)
    return { minute = minute, changed = minute, generation = queue.number,
             sent = totals.sent, acknowledged = totals.acknowledged,
             dead_lettered = totals.dead_lettered, visible = visible,
             in_flight = in_flight, delayed = delayed, has_hour = 0,
             hour_sent = 0, hour_acknowledged = 0, hour_dead_lettered = 0 }
end


-- Returns the sample of a queue at its creation, if that was at since or later.
local function state_at_creation(queue, since, minute)
    local created = (tonumber(call('HGET', queue.settings, 'ct')) or 0) * 1000

    return created >= since
           and new_state(queue, math.min(floor(created / History.MINUTE), minute),
                         { sent = 0, acknowledged = 0, dead_lettered = 0 }, 0, 0, 0)
end


local function start(queue, key, state, new_since)
    local origin = state_at_creation(queue, new_since, state.minute - 1)
    local recent = origin and advance(origin, state) or ''

    call('UNLINK', key)                 -- it may be damaged
    call('HSET', key, 's', encode_state(state), 'r', recent)
    call('PEXPIRE', key, TTL)
end


-- Samples a queue, at most once a minute.  Without a history, a queue that was
-- created at new_since (ms) or later counts from zero, and may_start() decides
-- whether it gets one.  Returns whether the queue has changed recently.
function History.sample(queue, now, new_since, may_start)
    local key, minute = Keys.history(queue), floor(now / History.MINUTE)
    local fields = try('HMGET', key, 's', 'r')
    local previous, recent = decode_state(fields[1]), fields[2] or ''

    if previous and previous.minute == minute then
        return not is_quiet(previous)
    end

    local totals, stored = Totals.totals(queue)

    if not previous and totals.sent + stored == 0 then
        return false
    end

    local state = new_state(queue, minute, totals,
                            Estimate.states(queue, now, stored))

    if not previous then
        if not may_start() then
            return false
        end

        start(queue, key, state, new_since)

        return true
    end

    local latest = advance(previous, state)

    if stored == 0 and is_quiet(previous) and is_quiet(state) then
        return false
    end

    if minute ~= previous.minute + 1 or minute % RECENT == 1 then
        move_points(key, previous, recent, minute)
        call('PEXPIRE', key, TTL)
        recent = ''
    end

    call('HSET', key, 's', encode_state(state), 'r', recent .. latest)

    return not is_quiet(state)
end


-- queue_history: a queue's points in time order, for the steps that have ended.
-- step is 60 or 3600 seconds, and at is in Unix seconds.  Errors: NOQUEUE.
-- Cost: O(180).
History.queue_history = Records.with_plan(function(_, args, queue)
    local fields = try('HMGET', Keys.history(queue), 's', 'r', 'm', 'h')
    local state, seconds, reply = decode_state(fields[1]), tonumber(args.step), {}

    if not state then
        return reply
    end

    local points, latest, kept

    if seconds == 60 then
        points = (fields[3] or '') .. (fields[2] or '')
        latest, kept = state.minute, MINUTES
    else
        points = (fields[4] or '') .. hour_point(state)
        latest, kept = hour_of(state.minute), HOURS
    end

    local current, position = floor(Context.now() / 1000 / seconds), 1
    local step, ends = point_at(points, position, latest)

    while step and step <= current do
        if step > current - kept then
            Lib.append(reply, step * seconds,
                       unpack(decode(points, position + 1, ends)))
        end

        position = ends + 1
        step, ends = point_at(points, position, latest)
    end

    return reply
end)
