-- Logs: a deduplication window counts from a push's arrival at nginx.  If queues_spool
-- stores it much later, the index of ids therefore has that time too:
--
--     "@PARTITION:OFFSET" → ms
--
-- Only pushes with a ticket read and write these fields.

local Arrivals = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Convert, Log = require('log.convert'), require('log.log')

local LATE = 1000           -- ms from which an arrival is stored


local function field(partition, offset)
    return '@' .. partition.l .. ':' .. Lib.text(offset)
end


-- Adds an append's messages, from the offset start on, to the pending index writes.
function Arrivals.record(log, append, start)
    if log.p.dedup == 0 or log.c.now - append.arrived < LATE then
        return
    end

    local entries, arrived = log.write.index, Lib.text(append.arrived)

    for offset = start, append.lane.next - 1 do
        entries[entries.n + 1], entries[entries.n + 2] = field(append.lane, offset), arrived
        entries.n = entries.n + 2
    end
end


-- Returns which of the messages that were found with an append's ids arrived within the
-- window of it, by their positions in log.offsets.
function Arrivals.within_window(log, append)
    local positions, fields, times, found = {}, {}, {}, {}

    for position = append.flat + 1, append.flat + append.n do
        if log.offsets[position] then
            positions[#positions + 1] = position
            fields[#fields + 1] = field(append.lane, log.offsets[position])
        end
    end

    for window = log.iw - log.ip, log.iw do
        local key = log.p.index .. ':' .. Convert.digits[window]

        for number, time in ipairs(Log.many('HMGET', key, fields, #fields)) do
            times[number] = tonumber(time) or times[number]
        end
    end

    for number, position in ipairs(positions) do
        found[position] = math.abs(Context.arrival(append.arrived)
                                   - (times[number] or log.moments[position])) < log.p.dedup
    end

    return found
end
