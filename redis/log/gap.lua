-- Logs: gaps, where Redis has lost segments of a lane.

local Gap = ...
local Context, Report = require('lib.context'), require('lib.report')
local Lane, Log = require('log.lane'), require('log.log')
local call, format, floor, max = redis.call, string.format, math.floor, math.max
local min = math.min

local WINDOW = 64           -- most messages in a segment
local PROBE_COST = 512      -- of Context.WORK: about 4,000 probes per call


-- Any WINDOW intact offsets contain the start of a segment.
local function probe(plan, lane, from)
    for offset = from, min(from + WINDOW - 1, lane.seg) do
        Context.work = Context.work + PROBE_COST

        if call('HEXISTS', plan.segments, lane.l .. ':' .. offset) == 1 then
            return offset
        end
    end

    return from + WINDOW > lane.seg and lane.next or nil
end


-- Returns the start of the first segment from an offset on, or lane.next.
-- An exponential search, then a binary one: O(log gap).
function Gap.gap_end(plan, lane, from)
    local stride, found = WINDOW, probe(plan, lane, from)

    while not found do
        found = probe(plan, lane, from + stride)
        from = found and from or from + stride
        stride = stride * 2
    end

    -- the window at from is empty; the one at high is not
    local high = found

    while high - from > WINDOW do
        local middle = floor((from + high) / 2)
        local start = probe(plan, lane, middle)

        if start then
            found, high = start, middle
        else
            from = middle
        end
    end

    return found
end


-- Reports the gap at an offset and returns its end.  A gap at the head of
-- the lane is removed, so other groups pass it like expired messages.
function Gap.skip_gap(log, lane, offset)
    local plan = log.p
    local stop = Gap.gap_end(plan, lane, offset)

    if offset == lane.head or Gap.gap_end(plan, lane, lane.head) == stop
    then
        offset = lane.head

        if stop == lane.next then
            call('ZREM', plan.oldest, lane.l)
        end

        Log.numbers(log)
        Log.set(log, 'n', max(0, log.n - (stop - offset)))
        lane.head = stop
        call('HSET', plan.records, lane.l, Lane.lane_text(lane))
    end

    Report.damage(format('log "%s" lost messages %.0f to %.0f of partition '
                         .. '"%s"; skipped the gap',
                         plan.name, offset, stop - 1, lane.name))

    return stop
end
