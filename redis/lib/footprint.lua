-- The measured sizes of the projects on this server, for a Redis that they share
-- with a cache, and the sizes of their records of finished jobs: see lib/memory.lua.
--
-- A cluster has no key that the calls of all of a shard's projects can reach, so
-- the sizes are only in Lua's memory.  Maintenance reports a project when it is
-- used, and a large one every few seconds.  That refills them after a restart or
-- a failover.

local Footprint = ...
local Lib = require('lib.lib')
local abs, min = math.abs, math.min

Footprint.LARGE = 262144        -- bytes

local MAX_SMALL = 10000         -- projects; further ones must be large
local PRUNE_PAUSE = 60000       -- ms
local SIZE_LIFETIME = 600000    -- ms; the project may have left this shard

local projects = {}             -- root → { bytes, at }
local count, total, pruned_at = 0, 0, 0
local base                      -- the lowest total since start_growth(), or nil

local finished = {}             -- root → { bytes, at } of its records
local finished_total, finished_count = 0, 0


local function replace(root, entry)
    local old = projects[root]

    count = count + (entry and 1 or 0) - (old and 1 or 0)
    total = total + (entry and entry.bytes or 0) - (old and old.bytes or 0)
    projects[root] = entry

    -- A project's first size is no growth.
    if base and entry and not (old and old.bytes > 0) then
        base = base + entry.bytes
    end

    base = base and min(base, total)
end


function Footprint.record_finished(root, bytes, now)
    finished_total = finished_total + bytes - (finished[root] and finished[root].bytes or 0)
    finished_count = finished_count + (bytes ~= 0 and 1 or 0) - (finished[root] and 1 or 0)
    finished[root] = bytes ~= 0 and { bytes = bytes, at = now } or nil
end


local function prune(now)
    if abs(now - pruned_at) < PRUNE_PAUSE then
        return
    end

    pruned_at = now

    for root, entry in pairs(projects) do
        if abs(now - entry.at) >= Lib.DAY then
            replace(root, nil)
        elseif abs(now - entry.at) >= SIZE_LIFETIME then
            base = base and base - entry.bytes      -- its next size is a first one
            total, entry.bytes = total - entry.bytes, 0
        end
    end

    for root, entry in pairs(finished) do
        if abs(now - entry.at) >= SIZE_LIFETIME then
            Footprint.record_finished(root, 0)
        end
    end
end


-- bytes is nil if the project has no resource.
function Footprint.record(root, bytes, now)
    prune(now)

    if projects[root] or count < MAX_SMALL or (bytes or 0) >= Footprint.LARGE then
        replace(root, bytes and { bytes = bytes, at = now })
    end
end


-- The bytes of all projects, but for an optional one.
function Footprint.total(now, except)
    prune(now)

    return total - (projects[except] and projects[except].bytes or 0)
end


-- The bytes of all projects' records of finished jobs.
function Footprint.finished_total(now)
    prune(now)

    return finished_total
end


-- How many other projects have such records.
function Footprint.others_with_finished(root)
    return finished_count - (finished[root] and 1 or 0)
end


function Footprint.start_growth() base = base or total end
function Footprint.forget_growth() base = nil end


-- The total from which the projects' growth counts.
function Footprint.growth_base()
    return base or total
end


-- Appends the roots of up to limit projects that were reported within a day.
function Footprint.append_roots(list, limit)
    local last = #list + limit

    for root in pairs(projects) do
        if #list == last then
            break
        end

        list[#list + 1] = root
    end

    return list
end
