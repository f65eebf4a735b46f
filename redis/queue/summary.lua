-- Lets a search for one moved message skip the parts of a stream that lack it.
--
-- A search summarizes the entries that it reads, in blocks.  A block is a range of
-- stream ids, { first, stop, marks }, that excludes stop.  marks has four bytes of
-- the original id of each moved message in it.  Later searches read only the blocks
-- with their mark, and the gaps between blocks.  Blocks are only in Lua's memory.  They
-- cover up to a million messages of all queues, or fewer if maxmemory is below 320 MB.
-- By calculation, that takes up to 8 MB, and at most 2.5% of maxmemory.
--
-- A block ends at or before an entry, so its range can only lose entries.  That
-- holds only within one history of the queue.  A restore brings deleted entries back,
-- and another database or server can have other entries under the same key.  So
-- every change of a summary stores a new stamp in the state field "ss", and the
-- summary is found only by that stamp.  Data that has it descends from all that the
-- summary has seen.

local Summary = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Memory, Entry = require('lib.memory'), require('queue.entry')
local Limits, Scan = require('queue.limits'), require('queue.scan')
local call, find, format, match = redis.call, string.find, string.format, string.match

local BLOCK_ENTRIES = 50
local BLOCK_BYTES = 131072          -- of entries, at which a block ends early
local MAX_BLOCKS = 20000            -- of all queues
local MAXMEMORY_PER_BLOCK = 16000   -- a block takes about 2.5% of this
local LIFETIME = 600000             -- ms, of a full cache

local summaries = {}                -- key of m and stamp → stream key → blocks, in order
local block_count, capacity, started = 0, 0, nil
local stamp_count = 0


local function mark_of(original_id)
    local time, sequence = match(original_id, '^z?(%d+)%-(%d+)$')

    return time and struct.pack('I4', (time + sequence % 2 ^ 20 * 1000003) % 2 ^ 32)
end


-- The lowest stream id after this one, which may come from Scan.last_id_at().
local function successor(id)
    local time, sequence = Lib.parts(id)

    return sequence > 2 ^ 53 and format('%.0f-0', time + 1)
           or format('%.0f-%.0f', time, sequence + 1)
end


-- A full cache keeps what it has, since eviction would make searches in several long
-- queues miss every time.  A restart drops deleted queues and consumed blocks.
local function restart_if_full()
    if block_count >= capacity
        and (not started or math.abs(Context.now() - started) >= LIFETIME)
    then
        local _, maxmemory = Memory.free_memory(1)      -- Lua can count towards it

        summaries, block_count, started = {}, 0, Context.now()
        capacity = math.min(MAX_BLOCKS, maxmemory / MAXMEMORY_PER_BLOCK)
    end
end


-- Returns the key of the queue's summary in the cache, and the summary.
local function find_summary(plan)
    restart_if_full()

    local key = plan.m .. ' ' .. (call('HGET', plan.hot, 'ss') or '')

    return key, summaries[key] or { [plan.m] = {}, [plan.z] = {} }
end


-- Moves a summary to a new stamp.  Call it before the summary changes.
local function restamp(plan, key, summary)
    stamp_count = stamp_count + 1

    local stamp = format('%.0f-%.0f', Context.now(), stamp_count)

    call('HSET', plan.hot, 'ss', stamp)
    summaries[key], summaries[plan.m .. ' ' .. stamp] = nil, summary
end


-- Reads a range that has no block, and appends its blocks to search.added, each
-- with the index that it gets.  next_block is the one at that index, if any.
local function read_gap(search, first, stop, index, next_block)
    local marks, count, bytes = {}, 0, 0

    local function end_block(id)
        search.added[#search.added + 1] = { index, { first, id, table.concat(marks) } }
        first, marks, count, bytes = id, {}, 0, 0
    end

    local unread = search.read(first, stop, function(scan, entry)
        if count == BLOCK_ENTRIES or bytes >= BLOCK_BYTES then
            end_block(entry[1])
        end

        marks[#marks + 1] = mark_of(match(Entry.fields(entry).o or '',
                                          '^[^,]*,[^,]*,([^,]*)') or '')
        count, bytes = count + 1, bytes + Entry.size(entry)
        search.visit(scan, entry)
    end)

    -- A short block is worth its memory only if it leaves no gap.
    if unread and count > 0 and search.scan.left > 0 then
        end_block(unread)
    elseif not unread and next_block and next_block[1] == stop then
        end_block(stop)
    end
end


-- Reads the gaps, and the blocks with the mark, from the id position until the
-- optional id stop.
local function read_range(search, blocks, mark, position, stop)
    local scan = search.scan
    local first_index = Lib.bisect(1, #blocks + 1, function(index)
        return not Lib.after(blocks[index][2], position)
    end)
    local stop_index = Lib.bisect(first_index, #blocks + 1, function(index)
        return not stop or Lib.after(stop, blocks[index][1])
    end)

    for index = first_index, stop_index - 1 do
        local block = blocks[index]

        if block[1] ~= position and Lib.after(block[1], position) then
            read_gap(search, position, block[1], index, block)
            position = block[1]
        end

        if not scan.cursor and find(block[3], mark, 1, true) then
            search.read(position, block[2], search.visit)
        end

        if scan.cursor or scan.left == 0 then
            return
        end

        position = block[2]
    end

    if not stop or Lib.after(stop, position) then
        read_gap(search, position, stop, stop_index, blocks[stop_index])
    end
end


-- Like Scan.scan_stream(), but may skip all entries except the moved ones with the
-- original id scan.only_id.
function Summary.scan_stream(scan, after, last, visit, stream)
    local runs, resume = Scan.next_stream_phase(scan, after)

    if not runs or scan.left == 0 then
        return
    end

    local plan = scan.plan
    local key, summary = find_summary(plan)
    local search = { scan = scan, visit = visit, added = {} }

    stream = stream or plan.m

    function search.read(first, stop, visitor)
        return Scan.read_stream(scan, stream, first, stop and '(' .. stop or '+',
                                Limits.few(plan), visitor)
    end

    read_range(search, summary[stream], mark_of(scan.only_id), resume or successor(after),
               last ~= '+' and successor(last))

    if search.added[1] and block_count < capacity and not Context.is_read_only then
        restamp(plan, key, summary)
        block_count = block_count + #search.added

        for number = #search.added, 1, -1 do
            table.insert(summary[stream], unpack(search.added[number]))
        end
    end
end
