-- Logs: what a pop gives of a lane.

local Collect = ...
local Lib, Convert = require('lib.lib'), require('log.convert')
local Lane, Log = require('log.lane'), require('log.log')
local Clock, LogClock = require('lib.clock'), require('log.clock')
local find, match, sub = string.find, string.match, string.sub
local concat, max, min = table.concat, math.max, math.min

local layout_of = Convert.layout
local ids = {}              -- of each taken segment; reused

local SMALL = 2048          -- bytes of a segment that is given whole, though few
                            -- of its messages are: cutting it costs more


-- The moment till which a lane is held back whose first message is of a
-- moment, or nothing.
local function held(c, p, lane, cur, ms)
    local till = p.delay > 0 and ms + p.delay or 0

    if p.window > 0 and lane.next - cur.committed <= Log.FULL then
        till = max(till, ms + p.window)
    end

    -- the settings may change in between
    return till > c.now and min(till, c.now + LogClock.RECHECK) or nil
end


local function read_layout(text)
    local header_end = find(text, '\n', 1, true)

    return layout_of[sub(text, find(text, ':', 1, true), header_end)],
           header_end
end


-- Appends segments with up to scan.need messages of a partition to a reply,
-- after position base.  partition.segment is the one at the cursor, if read.
--
-- Returns their number, the first one's offset, and the last, seg, lastseg
-- and ids of the lease.  Otherwise returns nothing, the time until which the
-- messages are held back, and the offset of a gap before them.
function Collect.collect(scan, log, group, partition, cursor, reply, base)
    local plan, text, ending = log.p, partition.segment, partition.next
    local at, first = cursor.seg, cursor.committed + 1
    local taken, size, wanted, leasing = 0, 1, scan.need, not scan.auto
    local ahead, start, last, seg, lastseg

    while wanted > 0 and at < ending do
        if not text then
            if not (ahead and ahead[at]) then
                ahead = Lane.read_ahead(plan, partition, at, size, wanted,
                                        Lane.room(log, scan.bytes))
            end

            text = ahead[at]

            if not text and taken == 0 then
                return nil, nil, at
            elseif not text then
                break
            end
        end

        local layout, header_end = read_layout(text)

        size = layout.count

        if at + size > first then
            if plan.timed then
                local timestamp = match(text, '^%d+') + 0

                if Clock.is_ahead(timestamp, scan.now) then
                    timestamp = LogClock.first_seen(group, partition, at,
                                                    scan.now, taken == 0)
                end

                local till = taken == 0
                    and held(scan, plan, partition, cursor, timestamp)
                if till then
                    return nil, till
                elseif plan.delay > 0 and timestamp > scan.now - plan.delay
                then
                    break
                end
            end

            local skipped = first > at and first - at or 0
            local count = size - skipped < wanted and size - skipped or wanted
            local cut = count * 2 <= size and #text > SMALL

            if cut then
                text = Lane.cut(text, skipped + 1, skipped + count)
                layout, header_end = read_layout(text)
            end

            if taken == 0 then
                start, seg = cut and at + skipped or at, at
            end

            taken, wanted = taken + 1, wanted - count
            reply[base + taken], last = text, at + skipped + count - 1
            lastseg = skipped + count == size and at + size or at

            if leasing then
                local list = sub(text, header_end + layout.from,
                                 header_end + layout.to)

                ids[taken] = (count == size or cut) and list
                    or Lane.items(list, '\n', skipped + 1, skipped + count)
            end

            scan.bytes = scan.bytes + #text

            if wanted > 0 and scan.bytes >= Lib.BYTES then
                break
            end
        end

        at, text = at + size, nil
    end

    if taken > 0 then
        return taken, start, last, seg, lastseg, leasing
               and (taken == 1 and ids[1] or concat(ids, '\n', 1, taken))
    end
end
