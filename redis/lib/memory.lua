-- Redis checks maxmemory only before a function starts.  A function that
-- writes a lot, or multiplies its input, checks here before its first write:
--
--     stored data + B          <= maxmemory
--     stored data + B * copies <= Shares.PEAK * maxmemory
--
-- B is the size times ROUNDING.  copies is 1, or 3 with AOF or replication, or 4 with
-- both.  A publish is checked above 1 MiB, counting all copies, and a Queen write above
-- 256 KiB.  By calculation, an empty 256 MB Redis accepts a publish of about 200 MB, or
-- 75 MB with AOF or replication, or 57 MB with both.  With AOF, it accepts a Queen
-- message of 40 MB.
--
-- A cache keeps Redis at maxmemory.  Under a volatile-* policy, Redis rejects a
-- write only when no expiring key is left, so a flood could evict the whole cache.
-- That memory therefore counts as free only for a project with a memory limit,
-- and only while all projects together use less than Shares.CACHE of maxmemory.
--
-- INFO does not say how much can be evicted.  While evicted_keys is 0, as it also is
-- after a restart, a failover or CONFIG RESETSTAT, the memory may be permanent data,
-- whose writes would fail if webhooks filled Redis.  Projects then get only
-- UNPROVEN_PART of that share:
--
-- * Above Shares.RESERVE, they can together grow by 2.5% of maxmemory, counted from their
--   lowest total.  If a Redis of 1,000 MB passes 90% while they hold 60 MB, they can
--   grow to 85 MB.  If they shrink to 40 MB, that limit falls to 65 MB.
-- * While Redis is over half full, archive copies stop when the projects together
--   use 1.25% of maxmemory.

local Memory = ...
local Context, Footprint = require('lib.context'), require('lib.footprint')
local Quota, Report = require('lib.quota'), require('lib.report')
local DefaultLimit, Shares = require('lib.default_limit'), require('lib.shares')
local try, format, match = redis.pcall, string.format, string.match
local find, floor, max, min = string.find, math.floor, math.max, math.min

local ROUNDING = 1.25           -- worst case of the allocator's size classes
local UNPROVEN_PART = 0.1       -- of Shares.CACHE
local POLICY_LIFETIME = 5000    -- ms for which a reading of the policy is used
local COLLECT_PAUSE = 1000      -- ms between garbage collections
local MAX_LISTED = 1000         -- projects in the reply of check_projects

Memory.SMALL_WRITE = 1048576    -- bytes that are not worth an INFO

local SMALL_SETTINGS = 2048     -- bytes of settings that even a full Redis takes

local NO_LIMIT = ' It has a volatile-* maxmemory-policy, and a project displaces '
    .. 'cached keys only if it has a memory limit. Add "queues_project_limit '
    .. 'ORG/PROJECT memory=SIZE;" to nginx.conf.'
local SHARE_USED = ' It has a volatile-* maxmemory-policy, and projects displace '
    .. 'cached keys only up to a quarter of maxmemory, or 2.5% until Redis has '
    .. 'evicted a key. Drain or purge queues, or raise maxmemory.'

-- The bytes that projects may take from a cache; 0 without a volatile-* policy,
-- and nil without INFO.
local cache_share
local is_in_reserve             -- with a cache share: Redis is above Shares.RESERVE
local policy_read_at, collected_at = 0, 0
local evicted_at = 0            -- when evictions were last confirmed


-- A plain search is many times faster than a search for a pattern.
local function field(info, name)
    local _, colon = find(info, '\n' .. name .. ':', 1, true)

    return colon and tonumber(match(info, '^%d+', colon + 1))
end


-- Redis leaves out the buffers of the AOF and of replicas that lag.
local function stored_bytes(info)
    local used = field(info, 'used_memory')

    return used and used - (field(info, 'mem_not_counted_for_evict') or 0)
end


-- Returns maxmemory and the stored bytes, if INFO has them.
local function read_policy(info)
    local limit = type(info) == 'string' and field(info, 'maxmemory')
    local stored = limit and stored_bytes(info)

    cache_share = limit and (find(info, '\nmaxmemory_policy:volatile-', 1, true)
                             and floor(limit * Shares.CACHE) or 0) or nil
    is_in_reserve = (cache_share or 0) > 0 and (stored or 0) >= limit * Shares.RESERVE

    if not is_in_reserve then
        Footprint.forget_growth()
    end

    DefaultLimit.record(stored, stored and cache_share == 0 and limit > 0 and limit)

    return limit, stored
end


-- Unlike a denied call, the check leaves no entry in the ACL log.
function Memory.refresh()
    local is_known, is_allowed = pcall(redis.acl_check_cmd, 'INFO')

    policy_read_at = Context.now()
    read_policy(is_known and is_allowed and try('INFO', 'memory'))
end


-- Newer servers count Lua's garbage as used memory, so this precedes a rejection.  Returns
-- whether it has run.
function Memory.collect_garbage()
    if math.abs(Context.now() - collected_at) < COLLECT_PAUSE then
        return false
    end

    collected_at = Context.now()
    collectgarbage()

    return true
end


function Memory.refresh_if_old()
    local age = Context.now() - policy_read_at

    if age >= POLICY_LIFETIME or age < 0 then
        Memory.refresh()
    end
end


-- Whether Redis has a volatile-* policy, or its policy is unknown.
function Memory.may_evict()
    Memory.refresh_if_old()

    return cache_share ~= 0
end


function Memory.has_volatile_policy()
    return Memory.may_evict() and cache_share ~= nil
end


local function has_evicted(now)
    if math.abs(now - evicted_at) >= POLICY_LIFETIME then
        local info = try('INFO', 'stats')

        if type(info) ~= 'string' or (field(info, 'evicted_keys') or 0) == 0 then
            return false
        end

        evicted_at = now
    end

    return true
end


local function part_of(bytes, share, exempt)
    return exempt and min(bytes * share + exempt, bytes * Shares.LARGE_INBOX) or bytes * share
end


-- The bytes that all projects together may use beside a cache.  Writes that stop
-- early get only their share of that, and no allowance for growth.
local function allowed_total(share, exempt, is_proven)
    local bytes = cache_share * (is_proven and 1 or UNPROVEN_PART)

    return share < Shares.RESERVE and part_of(bytes, share, exempt)
           or min(cache_share, Footprint.growth_base() + bytes)
end


-- The bytes that the call's project may still take from a cache.
local function displaceable(share, exempt)
    local root, now = Context.limit.root, Context.now()
    local is_proven, others = has_evicted(now), Footprint.total(now, root)
    local measured, recent = Quota.usage(allowed_total(share, exempt, is_proven) - others)

    Footprint.record(root, measured, now)

    -- This follows the measurement, or earlier sends would count as growth.
    if is_in_reserve and not is_proven then
        Footprint.start_growth()
    else
        Footprint.forget_growth()
    end

    return allowed_total(share, exempt, is_proven) - others - measured - recent
end


-- Returns how many more bytes can be written until stored data takes the
-- given share of maxmemory; maxmemory; and how many an empty Redis takes.
-- Without maxmemory or without INFO, all three are infinite.  The fourth result
-- is for Memory.is_other_project().
-- by_copy: COPY writes them, so they do not pass through any buffer.
-- exempt: stored bytes that do not count toward a share below Shares.RESERVE.
function Memory.free_memory(share, by_copy, exempt)
    local info = by_copy and try('INFO', 'memory')
                 or try('INFO', 'memory', 'persistence', 'replication')
    local limit, stored = read_policy(info)

    if not stored or limit == 0 then
        return math.huge, math.huge, math.huge
    end

    -- The AOF and replication each buffer a copy.  For either, Redis also
    -- keeps the arguments of every write until the function returns.
    local buffers = by_copy and 0 or (field(info, 'aof_enabled') or 1)
                                     + (field(info, 'repl_backlog_active') or 1)
    local copies = buffers == 0 and 1 or 2 + buffers
    local baseline = field(info, 'used_memory_startup') or 0

    -- Redis evicts only between calls, so the peak holds for displaced bytes too.
    local function fitting(data, displaced)
        local free = min(max(part_of(limit, share, exempt) - data, displaced),
                         (limit * Shares.PEAK - data) / copies)

        return max(0, floor(free / ROUNDING))
    end

    if cache_share == 0 then
        return fitting(stored, 0), limit, fitting(baseline, 0)
    end

    local may_displace = Context.limit and Context.limit.memory

    return fitting(stored, may_displace and displaceable(share, exempt) or 0), limit,
           fitting(baseline, 0), Context.limit
end


-- Whether stored data takes more than a share of maxmemory, and no cache has made room yet.
function Memory.is_above(share)
    local limit, stored = read_policy(try('INFO', 'memory'))

    return stored and limit > 0 and stored > limit * share
           and (cache_share == 0 or not has_evicted(Context.now()))
end


-- Whether a reading of free memory was for another project than the call's.
function Memory.is_other_project(reader)
    return reader ~= nil and reader ~= Context.limit
end


-- The sentences that follow an error about too little free memory, if a cache may
-- be the cause.  They start with a space.
function Memory.cache_advice()
    return (cache_share or 0) == 0 and ''
           or Context.limit and Context.limit.memory and SHARE_USED or NO_LIMIT
end


-- check_projects: what projects may take from a cache, what they use, and up to
-- 1,000 of them.  share is 0 without a volatile-* policy or without INFO.
-- Cost: an INFO, and O(projects).
function Memory.check_projects()
    Memory.refresh()

    return Footprint.append_roots({ cache_share or 0, Footprint.total(Context.now()) },
                                  MAX_LISTED)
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
            .. 'of %.0f bytes.%s %s', bytes, free, limit, Memory.cache_advice(),
            advice))
    end
end


-- Redis's own check, for the part of an allow-oom function that adds data.
function Memory.require_not_full()
    if Memory.free_memory(1, true) == 0 then
        Report.fail('FULL', 'Redis is full: it has reached maxmemory.'
                            .. Memory.cache_advice() .. ' Retry the request.')
    end
end


-- Updates run on a full Redis, since a shorter retention frees memory.  There,
-- this aborts one that replaces the text old with a longer, large one.
function Memory.require_settings(old, new)
    if #new > max(#(old or ''), SMALL_SETTINGS) then
        Memory.require_not_full()
    end
end
