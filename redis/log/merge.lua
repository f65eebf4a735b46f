-- Logs: merges partitions into one list of messages, newest first.
--
-- A heap orders the partitions by the time of their next message.  Each is read
-- backwards, a segment at a time, and only when it is at the top.  So the order
-- is exact as far as the work limit reaches, and pages neither overlap nor skip.
--
-- These fields are added to a partition:
--
--     stop    The offset after its next message
--     text    The segment with that message, if it is loaded
--     start   The first offset of that segment
--     ms      The time of that message; an upper bound while text is missing

local Merge = ...
local Lib, Lane = require('lib.lib'), require('log.lane')
local call, min = redis.call, math.min

local MESSAGES = 1000       -- most messages that a merge lists or skips
local PROBES = 10000        -- most offsets at which a call looks for a segment
local SEGMENT = 64          -- most messages in a segment


local function precedes(one, other)
    if one.ms ~= other.ms then
        return one.ms > other.ms
    elseif one.path ~= other.path then
        return one.path < other.path
    end

    return one.t.p.q < other.t.p.q
end


local function sift_down(heap)
    local parent = 1

    while heap[2 * parent] do
        local child = 2 * parent

        if heap[child + 1] and precedes(heap[child + 1], heap[child]) then
            child = child + 1
        end

        if not precedes(heap[child], heap[parent]) then
            return
        end

        heap[parent], heap[child], parent = heap[child], heap[parent], child
    end
end


-- Loads the last segment before partition.stop.  A gap moves stop instead.
local function load(work, partition)
    local newest = min(partition.stop - 1, partition.seg)

    for start = newest, partition.head, -1 do
        local text = call('HGET', partition.t.p.segments,
                          partition.l .. ':' .. Lib.text(start))
        local ms, count = Lane.head(text or '')

        work.probes = work.probes + 1

        if ms then
            work.bytes = work.bytes + #text
            partition.text, partition.start = text, start
            partition.stop = min(partition.stop, start + count)
            partition.ms = tonumber(ms)
            return

        elseif work.probes >= PROBES then
            partition.stop = min(partition.stop, start + SEGMENT - 1)
            return
        end
    end

    partition.stop = partition.head
end


local function is_spent(work, share)
    return work.bytes >= Lib.BYTES * share or work.probes >= PROBES * share
end


-- Returns a heap of the partitions, each at its last message up to a time, and
-- whether some are left out.  Their searches get half of the work, so that some
-- remains for the messages.
local function open(work, partitions, to)
    local heap = {}

    for _, partition in ipairs(partitions) do
        partition.stop, partition.ms = partition.next, partition.last
        partition.path = partition.t.p.name .. partition.name
    end

    table.sort(partitions, precedes)

    for _, partition in ipairs(partitions) do
        if partition.last <= to then
            heap[#heap + 1] = partition

        elseif not is_spent(work, 0.5) then
            local stop, cost = Lane.since(partition.t.p, partition, to + 1)

            partition.stop, partition.ms = stop or partition.next, to
            work.bytes = work.bytes + (cost or 0)
            heap[#heap + 1] = partition

            if partitions[2] then
                load(work, partition)
            end
        end
    end

    table.sort(heap, precedes)

    return heap, #heap < #partitions
end


-- Returns a page of the messages of some partitions, each with its log in t.
-- query has from, to, offset and limit.  The page has:
--
--     messages     The messages, each with its partition in lane
--     next_offset  The offset after them
--     has_more     Whether a page at that offset can have messages
--     truncated    Whether some messages are beyond every page
--
-- A single partition needs no merge to skip, so all of it can be reached.
function Merge.page(partitions, query)
    local work, messages, position = { bytes = 0, probes = 0 }, {}, 0
    local heap, truncated = open(work, partitions, query.to)
    local single = not partitions[2] and heap[1]
    local first_stop = single and single.stop
    local is_at_limit = false

    if single then
        single.stop, position = single.stop - query.offset, query.offset
        work.bytes = 0
    end

    while heap[1] do
        local top = heap[1]

        if top.stop <= top.head or top.ms < query.from then
            heap[1] = heap[#heap]
            heap[#heap] = nil

        elseif not single and position == MESSAGES
            or not top.text and is_spent(work, 1)
        then
            is_at_limit = not single
            break

        elseif not top.text then
            load(work, top)

        elseif #messages == query.limit then
            break

        else
            top.stop, position = top.stop - 1, position + 1

            if position > query.offset then
                local message = Lane.message(top.text, top.start, top.stop)

                message.t, message.lane = top.t, top
                messages[#messages + 1] = message
            end

            top.text = top.stop > top.start and top.text
        end

        sift_down(heap)
    end

    return { messages = messages,
             next_offset = single and first_stop - single.stop or position,
             has_more = heap[1] and not is_at_limit,
             truncated = truncated or is_at_limit }
end
