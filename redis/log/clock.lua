-- Logs: keeps partitions deliverable after the Redis clock went back.
--
-- The tables below last from call to call.  Losing them only repeats a check or
-- a delay.

local LogClock = ...
local Lib, Lane = require('lib.lib'), require('log.lane')
local call, abs = redis.call, math.abs

local INTERVAL = 10000      -- ms between checks of a ready set
local PAGE = 200            -- partitions checked per call
local CACHED = 20000

-- A partition that is held back is rechecked within this time (ms).
LogClock.RECHECK = 10000

-- Ready set key -> time of its last check, and the entries that an unfinished
-- check has passed.
local checks, remember_check = Lib.bounded_cache(CACHED)

-- Ready set key and partition -> messages before offset were pushed by time.
local sightings, remember_sighting = Lib.bounded_cache(CACHED)


-- Makes partitions ready that have a future score, but no lease or retry delay.
-- They became ready before the clock went back, and no push would wake them.
-- Returns true if the check must continue in another call.
function LogClock.check_ready(group, now)
    local check = checks[group.ready]

    if not check then
        check = remember_check(group.ready, { time = 0, passed = false })

    elseif not check.passed and abs(now - check.time) < INTERVAL then
        return false
    end

    local passed, stuck = check.passed or 0, {}
    local partitions = call('ZRANGEBYSCORE', group.ready,
                            '(' .. Lib.text(now + LogClock.RECHECK), '+inf',
                            'LIMIT', Lib.text(passed), Lib.text(PAGE))
    local cursors = Lib.call_with('HMGET', group.cursors, partitions)

    for index, partition in ipairs(partitions) do
        if cursors[index] and Lane.cursor(cursors[index]).expiry > now then
            passed = passed + 1
        else
            Lib.append_pair(stuck, Lib.text(now), partition)
        end
    end

    Lib.call_with('ZADD', group.ready, stuck)
    check.time, check.passed = now, #partitions == PAGE and passed

    return #partitions == PAGE
end


-- Returns the time from which to count the delay of a segment with a future
-- timestamp: when a pop of the group first saw it.  A partition's timestamps
-- never decrease, so even new messages have one until the clock catches up.
-- Only a pop's first segment is recorded, so that earlier ones keep their time.
function LogClock.first_seen(group, partition, offset, now, is_first)
    local key = group.ready .. ':' .. partition.l
    local seen = sightings[key]

    if seen and offset < seen.offset and seen.time <= now then
        return seen.time
    end

    if is_first then
        remember_sighting(key, { offset = partition.next, time = now })
    end

    return now
end
