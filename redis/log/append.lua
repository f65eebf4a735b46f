-- Logs: what a push appends to a lane.
--
-- Redis keeps nginx's timestamp if it preserves the order and is at most 250 ms
-- old, or 10 ms with delayedProcessing or windowBuffer.  Otherwise it rewrites
-- the segment.

local Append = ...
local Lib, Convert = require('lib.lib'), require('log.convert')
local Ids, Lane = require('log.ids'), require('log.lane')
local Log, LogMemory = require('log.log'), require('log.memory')
local Arrivals, Runs = require('log.arrivals'), require('log.runs')
local new_list, find, format = Lib.new_list, string.find, string.format
local sub, concat = string.sub, table.concat
local max = math.max

local digits = Convert.digits

local SPARSE = 32           -- segments, or 8 KiB of one, for each entry in
                            -- the index by time
local BEHIND = 250          -- ms that a caller's moment may be behind, as
                            -- those are that come in crowds
local BEHIND_TIMED = 10     -- where messages are held back for a time


-- The numbers of a chunk's messages that were not pushed before; or nothing
-- where that is all of them.
local function fresh(dup, flat, n)
    local keep, k = {}, 0

    for i = 1, n do
        if not dup[flat + i] then
            k = k + 1
            keep[k] = i
        end
    end

    return k < n and keep or nil
end


-- The segment that has these messages of one.
local function pick(whole, keep, stamp)
    local ids, traces, lens, payloads = {}, {}, {}, {}
    local m

    for i, number in ipairs(keep) do
        m = Lane.message(whole, 1, number)
        ids[i], traces[i], payloads[i] = m.id, m.trace, m.payload
        lens[i] = #m.payload
    end

    traces = concat(traces, '\n')

    return Lane.segment(stamp, #keep, m.sealed, m.producer, concat(ids, '\n'),
                        find(traces, '[^\n]') and traces or '',
                        concat(lens, ' '), concat(payloads))
end


-- Adds the ids of an append's segment, by its number, to the pending index
-- writes.  Its hashes follow position flat; keep selects among them.
local function index_ids(log, append, number, suffix, flat, keep)
    local partition = append.lane
    local pending, hashes, offset = log.write, log.fields, partition.seg
    local count = partition.next - offset
    local joined = append.args[append.at + number * 3 - 3]

    if keep then
        local kept = {}

        for index = 1, count do
            kept[index] = hashes[flat + keep[index]]
        end

        hashes, flat, joined = kept, 0, concat(kept)
    end

    if append.run then
        Runs.run(log, pending, partition, digits[offset], suffix, joined,
                 append.ids[number * 2 - 1], append.ids[number * 2])
    else
        partition.own = pending.mark
        Ids.index(pending.index, partition.l, offset, digits[offset], count,
                  suffix, hashes, flat, joined)
    end
end


-- Indexes a partition for its first append of a call, at offset start.
local function index_partition(log, partition, start, timestamp)
    if partition.head == start then
        Log.put(log.write, 'oldest', digits[timestamp], partition.l)
    end

    if partition.act <= log.seen then
        log.act = log.act + 1
        partition.act = log.act
        Log.put(log.write, 'noted', digits[log.act], partition.l)
    end

    if partition.new then
        partition.created, partition.new = timestamp, nil
        Log.put(log.write, 'lanes', partition.name, partition.l)
    end
end


-- Adds a segment of count messages to the pending writes.
local function add_segment(pending, partition, text, count, timestamp)
    local segments, offset, size = pending.segments, partition.next, #text
    local position = #segments
    local since = partition.since + 1 + (size - size % 8192) / 8192

    segments[position + 1] = partition.l .. ':' .. digits[offset]
    segments[position + 2] = text

    if since >= SPARSE then
        since = 0
        Log.put(pending, 'times', '0',
                format('%012.0f:%013.0f:%012.0f', partition.l, timestamp,
                       offset))
    end

    partition.seg, partition.next = offset, offset + count
    partition.since, partition.last = since, timestamp

    if size > pending.big then
        pending.big = size
    end
end


local function list_duplicates(duplicates, append)
    local entries = {}

    for number = 1, append.n do
        local original = duplicates[append.flat + number]

        if original then
            entries[#entries + 1] = ' ' .. (number - 1) .. ':' .. original
        end
    end

    return concat(entries)
end


-- Adds the segments of an append, without duplicates, to the pending writes.
local function add_segments(log, append, partition, timestamp, stamp)
    local pending, duplicates, args = log.write, log.dup, append.args
    local at, flat, counts = append.at, append.flat, append.counts

    for number = 1, #counts do
        local count, text, rest = counts[number], args[at + 1], args[at + 2]
        local keep = duplicates and fresh(duplicates, flat, count)
        local kept = keep and #keep or count

        if kept > 0 then
            if keep then
                text, rest = pick(text .. rest, keep, stamp), ''
            elseif timestamp ~= append.ms
                or (#counts > 1 and sub(text, 1, #stamp + 1) ~= stamp .. ':')
            then
                text = stamp .. sub(text, (find(text, ':', 1, true)))
            end

            LogMemory.will_write(log.c, #text + #rest)
            add_segment(pending, partition, text .. rest, kept, timestamp)

            if count == 1 and not append.run then
                local entries = pending.index
                local size = entries.n + 2

                entries[size - 1] = args[at]
                entries[size] = digits[partition.seg] .. ':' .. stamp
                entries.n, partition.own = size, pending.mark
            else
                index_ids(log, append, number, ':' .. stamp, flat, keep)
            end
        end

        at, flat = at + 3, flat + count
    end
end


-- Adds the appends of a log to its pending writes, and sets their replies.
function Append.append(log)
    local appends, pending, duplicates = log.pushes, log.write, log.dup
    local now, log_id, earliest = log.c.now, log.p.q, log.reg + 1
    local stale = now - (log.p.timed and BEHIND_TIMED or BEHIND)
    local changed, stored, latest = new_list(#log.names), 0, log.last

    pending.segments = new_list(#appends * 2)

    for index = 1, #appends do
        local append = appends[index]
        local partition, timestamp = append.lane, append.ms

        -- With nginx's timestamp, the segment can be stored as it is.  An
        -- overtaken append takes that of its partition, because a later one
        -- would overtake the next appends too.
        if timestamp > now or timestamp <= stale then
            timestamp = now
        end

        if timestamp < earliest or timestamp < partition.last then
            timestamp = max(earliest, partition.last)
        end

        local stamp, start = digits[timestamp], partition.next

        add_segments(log, append, partition, timestamp, stamp)

        local count = partition.next - start

        if count > 0 then
            stored = stored + count
            latest = timestamp > latest and timestamp or latest

            if append.arrived then
                Arrivals.record(log, append, start, timestamp)
            end

            if not partition.changed then
                partition.changed, changed[#changed + 1] = true, partition
                index_partition(log, partition, start, timestamp)
            end
        end

        append.reply = log_id .. ':' .. partition.l .. ':' .. stamp .. ':'
            .. digits[start]
            .. (duplicates and list_duplicates(duplicates, append) or '')
    end

    log.stored, pending.changed, pending.last = stored, changed, latest
end


-- The ids of a chunk, which begins with a text, in lines.
function Append.ids_in(text)
    local _, _, _, a, b, _, _, from = Lane.head(text)

    return sub(text, from + a, from + a + b - 1)
end


-- The ids of a group's messages.
function Append.ids_of(g, args)
    local ids = {}

    for c = 1, #g.counts do
        local lines = Append.ids_in(args[g.at + c * 3 - 2]) .. '\n'

        Lib.extend(ids, Lib.matches(lines, '([^\n]*)\n'))
    end

    return ids
end
