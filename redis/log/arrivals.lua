-- Logs: a deduplication window counts from a push's arrival at nginx.  If queues_spool
-- stores it much later, the index of ids therefore has that time too:
--
--     "@PARTITION:OFFSET" → ms
--     "#PARTITION:OFFSET" → the same for the BLOCK offsets from there on, to save memory
--
-- The index finds only an id's last message.  If that one arrived before an earlier
-- message with its id, it takes over that time, so that the open window remains.

local Arrivals = ...
local Lib = require('lib.lib')
local Convert, Log = require('log.convert'), require('log.log')

local LATE = 1000           -- ms from which an arrival is stored
local BLOCK = 8


local function field(partition, offset)
    return '@' .. partition.l .. ':' .. Lib.text(offset)
end


local function block_field(partition, offset)
    return '#' .. partition.l .. ':' .. Lib.text(offset - offset % BLOCK)
end


local function add(entries, name, time)
    entries[entries.n + 1], entries[entries.n + 2] = name, Lib.text(time)
    entries.n = entries.n + 2
end


-- Adds an append's messages, from the offset start on, to the pending index writes.
function Arrivals.record(log, append, start, timestamp)
    if log.p.dedup == 0 or math.abs(timestamp - append.arrived) < LATE then
        return
    end

    local entries, offset, later = log.write.index, start, log.later or {}

    for position = append.flat + 1, append.flat + append.n do
        if not (log.dup and log.dup[position]) then
            local first = offset - offset % BLOCK
            local is_in_block = first >= start and first + BLOCK <= append.lane.next

            if is_in_block and offset == first then
                add(entries, block_field(append.lane, offset), append.arrived)
            end

            if later[position] or not is_in_block then
                add(entries, field(append.lane, offset), later[position] or append.arrived)
            end

            offset = offset + 1
        end
    end
end


-- Returns which of the messages that were found with the pushed ids arrived within the
-- window of their push, by their positions in log.offsets.
function Arrivals.within_window(log)
    local positions, fields, arrivals, times, found = {}, {}, {}, {}, {}

    for _, append in ipairs(log.pushes) do
        for position = append.flat + 1, append.flat + append.n do
            if log.offsets[position] then
                positions[#positions + 1] = position
                fields[#fields + 1] = field(append.lane, log.offsets[position])
                fields[#fields + 1] = block_field(append.lane, log.offsets[position])
                arrivals[#arrivals + 1] = append.arrived or log.c.now
            end
        end
    end

    for window = log.iw - log.ip, log.iw do
        local key = log.p.index .. ':' .. Convert.digits[window]
        local values = Log.many('HMGET', key, fields, #fields)

        for number = 1, #positions do
            times[number] = tonumber(values[2 * number - 1] or values[2 * number]) or times[number]
        end
    end

    log.later = {}

    for number, position in ipairs(positions) do
        local arrived, time = arrivals[number], times[number] or log.moments[position]

        -- After the clock went back, a partition's timestamps are in the future.
        if not times[number] and time > log.c.now then
            time = log.c.now
        end

        found[position] = math.abs(arrived - time) < log.p.dedup
        log.later[position] = time > arrived and time <= log.c.now and time
    end

    return found
end
