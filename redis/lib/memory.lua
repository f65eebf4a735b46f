-- Redis checks maxmemory only before a function starts.  A function that
-- writes a lot, or multiplies its input, checks here before its first write.

local Memory = ...
local Report = require('lib.report')
local try, format, match = redis.pcall, string.format, string.match
local find, floor, max, min = string.find, math.floor, math.max, math.min

local ROUNDING = 1.25           -- worst case of the allocator's size classes
local PEAK_SHARE = 1.125        -- of maxmemory, with temporary buffers

-- queues_enqueue, and work that grows Redis in steps, stop at this share of
-- maxmemory, which leaves room for other clients.
Memory.STEPS_SHARE = 0.9

Memory.SMALL_WRITE = 1048576    -- bytes that are not worth an INFO

local SMALL_SETTINGS = 2048     -- bytes of settings that even a full Redis takes


-- A plain search is many times faster than a search for a pattern.
local function field(info, name)
    local _, colon = find(info, '\n' .. name .. ':', 1, true)

    return colon and tonumber(match(info, '^%d+', colon + 1))
end


-- Returns how many more bytes can be written until stored data takes the
-- given share of maxmemory; maxmemory; and how many an empty Redis takes.
-- Without maxmemory or without INFO, all three are infinite.
-- by_copy: COPY writes them, so they do not pass through any buffer.
function Memory.free_memory(share, by_copy)
    local info = by_copy and try('INFO', 'memory')
                 or try('INFO', 'memory', 'persistence', 'replication')
    local limit = type(info) == 'string' and field(info, 'maxmemory')
    local used = limit and field(info, 'used_memory')

    if not used or limit == 0 then
        return math.huge, math.huge, math.huge
    end

    -- The AOF and replication each buffer a copy.  For either, Redis also
    -- keeps the arguments of every write until the function returns.
    local buffers = by_copy and 0 or (field(info, 'aof_enabled') or 1)
                                     + (field(info, 'repl_backlog_active') or 1)
    local copies = buffers == 0 and 1 or 2 + buffers

    -- Redis leaves out the buffers of the AOF and of replicas that lag.
    local stored = used - (field(info, 'mem_not_counted_for_evict') or 0)
    local baseline = field(info, 'used_memory_startup') or 0

    local function fitting(data)
        local free = min(limit * share - data,
                         (limit * PEAK_SHARE - data) / copies)

        return max(0, floor(free / ROUNDING))
    end

    return fitting(stored), limit, fitting(baseline)
end


-- Aborts the call unless that many more bytes fit.  The error invites a
-- retry only if they would fit in an empty Redis.
function Memory.require_memory(bytes, advice, by_copy)
    local free, limit, capacity = Memory.free_memory(1, by_copy)

    if bytes > capacity then
        Report.fail('LIMIT', format('The request needs %.0f bytes, but one '
            .. 'request can use at most %.0f under the Redis maxmemory '
            .. 'limit of %.0f bytes. %s', bytes, capacity, limit, advice))
    end

    -- Newer servers count Lua's garbage as used memory.
    if bytes > free then
        collectgarbage()
        free = Memory.free_memory(1, by_copy)
    end

    if bytes > free then
        Report.fail('FULL', format('Redis is full. The request needs %.0f '
            .. 'bytes, but only %.0f more fit under the Redis maxmemory limit '
            .. 'of %.0f bytes. %s', bytes, free, limit, advice))
    end
end


-- Redis's own check, for the part of an allow-oom function that adds data.
function Memory.require_not_full()
    if Memory.free_memory(1, true) == 0 then
        Report.fail('FULL', 'Redis is full: it has reached maxmemory. Retry the '
                            .. 'request.')
    end
end


-- Updates run on a full Redis, since a shorter retention frees memory.  There,
-- this aborts one that replaces the text old with a longer, large one.
function Memory.require_settings(old, new)
    if #new > max(#(old or ''), SMALL_SETTINGS) then
        Memory.require_not_full()
    end
end
