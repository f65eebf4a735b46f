-- Enforces queues_project_limit on new messages and resources.
--
-- Limits are not stored.  A node that has one declares the extra key
-- "root:limit:MEMORY:QUEUES" with each call, and Context.limit is then set.
-- Callers test Context.limit first, so other projects pay nothing.
--
-- A project's size is estimated from the hash root:u, as its last measurement
-- ("bytes", finished "at") plus what was admitted since ("added" - "base").
-- Removals do not lower the estimate; only the next measurement does.

local Quota = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Report = require('lib.report')
local call, try, format = redis.call, redis.pcall, string.format
local abs, floor, min = math.abs, math.floor, math.min

-- shares of the memory limit
local NEAR = 0.8                -- from here on, admission measures the project
local UNMEASURED = 0.02         -- admitted between two such measurements
local CEILING = 1.1             -- rejects without waiting for a measurement
local CREDIT = 1 / 256          -- charged in advance, to save Redis commands

local MAX_CREDIT = 262144       -- bytes
local ROUNDING = 1.25           -- worst case of the allocator's size classes
local RESOURCE_BYTES = 2048     -- an empty queue, topic, subscription or log
local STEP_PAUSE = 50           -- ms between other steps of measurement
local MAX_AGE = 10000           -- ms; an older measurement is renewed
local MAX_CACHED = 10000        -- limits

-- The sorted sets of queues, logs, topics, subscriptions and snapshots.
local LISTINGS = { ':l', ':ll', ':gl', ':gk', ':gm' }

local cached, cached_count = {}, 0


-- Runs one step of a project's measurement, and returns whether that is
-- complete.  Maintenance sets this hook, and finishes what admission begins.
Quota.measure = false


-- Returns the limit that a key declares.
function Quota.declared(key)
    local limit = cached[key]

    if limit then
        return limit
    end

    if cached_count >= MAX_CACHED then
        cached, cached_count = {}, 0
    end

    local memory, queues = string.match(key, ':limit:(%d+):(%d+)$')

    limit = { memory = memory ~= '0' and tonumber(memory) or nil,
              queues = queues ~= '0' and tonumber(queues) or nil,
              credit = 0, stepped_at = 0, is_measuring = false }
    cached[key], cached_count = limit, cached_count + 1

    return limit
end


-- Returns the measured bytes, those admitted since, and the measurement's time.
local function read_usage(root)
    local fields = call('HMGET', root .. ':u', 'bytes', 'added', 'base', 'at')

    return tonumber(fields[1]) or 0,
           math.max(0, (tonumber(fields[2]) or 0) - (tonumber(fields[3]) or 0)),
           tonumber(fields[4]) or 0
end


-- Like read_usage(), but first measures if that could change the decision.
-- Maintenance alone would be too slow for a flood.
local function current_usage(root, limit, cost)
    local measured, recent, measured_at = read_usage(root)
    local now = Context.now()
    local is_near = measured + recent + cost > limit.memory * NEAR
    local has_grown = is_near and recent > 0 and not limit.is_measuring
                      and recent + cost > limit.memory * UNMEASURED
    local is_due = (is_near or abs(now - measured_at) > MAX_AGE)
                   and abs(now - limit.stepped_at) >= STEP_PAUSE

    if not (Quota.measure and (has_grown or is_due)) then
        return measured, recent
    end

    limit.stepped_at, limit.is_measuring = now, not Quota.measure(root, now)

    return read_usage(root)
end


-- Adds bytes that are stored regardless of the limit to the estimate.
function Quota.charge(root, bytes)
    if Context.limit.memory then
        call('HINCRBY', root .. ':u', 'added', Lib.text(floor(bytes * ROUNDING)))
    end
end


-- Charges bytes that the caller is about to store, and returns false.  If they
-- do not fit, returns the error PROJECTLIMIT.
function Quota.admit(root, bytes)
    local limit, cost = Context.limit, bytes * ROUNDING

    if cost < limit.credit then
        limit.credit = limit.credit - cost
        return false
    end

    if not limit.memory then
        return false
    end

    local measured, recent = current_usage(root, limit, cost)

    if measured >= limit.memory
        or measured + recent + cost > limit.memory * CEILING
    then
        limit.credit = 0

        return Report.err('PROJECTLIMIT', format('The project uses about %.0f '
            .. 'bytes and the request needs %.0f more, but its memory limit is '
            .. '%.0f bytes (queues_project_limit). Consume or delete messages, '
            .. 'or ask the operator to raise the limit.',
            measured + recent, cost, limit.memory))
    end

    local credit = min(limit.memory * CREDIT, MAX_CREDIT)

    Quota.charge(root, bytes + (credit - limit.credit) / ROUNDING)
    limit.credit = credit

    return false
end


-- Makes the next admission read the estimate again.
function Quota.expire_credit()
    Context.limit.credit = 0
end


-- Quota.admit() for send requests.  Each argument after the first two counts
-- its length and the overhead.
function Quota.admit_requests(root, requests, overhead)
    local bytes = 0

    for number = 1, #requests do
        local request = requests[number]

        for index = 3, #request do
            bytes = bytes + #request[index] + overhead
        end
    end

    return Quota.admit(root, bytes)
end


-- Quota.admit() for count new resources, and optionally more bytes.
function Quota.admit_resources(root, count, bytes)
    local limit, existing = Context.limit, 0

    for _, suffix in ipairs(limit.queues and LISTINGS or {}) do
        existing = existing + (tonumber(try('ZCARD', root .. suffix)) or 0)
    end

    if limit.queues and existing + count > limit.queues then
        return Report.err('PROJECTLIMIT', format('The project has %d queues, '
            .. 'topics, subscriptions, snapshots and logs, and its limit is '
            .. '%.0f (queues_project_limit). Delete some, or ask the operator '
            .. 'to raise the limit.', existing, limit.queues))
    end

    return Quota.admit(root, count * RESOURCE_BYTES + (bytes or 0))
end
