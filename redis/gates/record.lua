-- The keys of a gate.  Workers own the truth: all of this can be lost, and they
-- register it again.  G is "root:gate:NAME".
--
--     root:gates  sorted set: name → the deadline of its keys
--     G           hash:
--         v         the format version
--         s         the settings, in the order of SETTINGS
--         r         optional: the run_id of the Redis that has the current tickets
--         c         the counters, in the order of COUNTERS
--         i         optional: the times in INTERRUPTIONS
--         w:WORKER  "registration number renewed grants": see gates/sync.lua
--         g:GROUP   "running waiting served": see gates/tickets.lua
--     G:leases    sorted set: registration → when it expires; 0 if replaced
--     G:tickets   sorted set by name: registration .. ticket
--     G:waiting   sorted set by name: ticket .. registration
--     G:turns     sorted set: group with waiters → its rank
--
-- Only root:gates, v, s, r, the deadlines and a reset are synced and replicated: see
-- gates/transient.lua.  Maintenance deletes the keys through lib/lifetime.lua.

local Record = ...
local Lib, Lifetime = require('lib.lib'), require('lib.lifetime')
local Project, Report = require('lib.project'), require('lib.report')
local Transient = require('gates.transient')
local call, try, text = redis.call, redis.pcall, Lib.text
local concat, match = table.concat, string.match

local EXTEND_INTERVAL = 3600000     -- ms

Record.HOLD = 1500                  -- ms for all workers to register again
Record.WORKER_LENGTH = 12
Record.FOREVER = 999999999999999    -- paused_until without a duration

-- declared identifies the values of the directive that was applied last.
local SETTINGS = { 'version', 'declared', 'max_concurrency', 'group_limit',
                   'max_waiting', 'paused_until' }

-- turn counts grants.  seen is the time of the last call that was not idle, and
-- extended that of the last new deadline.  sweeping is 1 while expired tickets
-- remain.
local COUNTERS = { 'running', 'waiting', 'turn', 'seen', 'hold_until',
                   'extended', 'sweeping' }

-- The last interruption, or 0 once its backlog is gone; and the first and last
-- of the latest series of failed connects.
local INTERRUPTIONS = { 'interrupted_at', 'failing_since', 'failed_at' }
local NO_INTERRUPTIONS = '0 0 0'

local SETTINGS_PATTERN = '^' .. string.rep('(%d+) ', #SETTINGS - 1) .. '(%d+)$'
local COUNTERS_PATTERN = '^' .. string.rep('(%d+) ', #COUNTERS - 1) .. '(%d+)$'


function Record.index(root) return root .. ':gates' end


local function unpack_into(gate, names, values)
    for index = 1, #names do
        gate[names[index]] = tonumber(values[index])
    end

    return values[1] ~= nil
end


local function pack(gate, names)
    local values = Lib.new_list(#names)

    for index = 1, #names do
        values[index] = text(gate[names[index]])
    end

    return concat(values, ' ')
end


-- Returns the gate, and the optional worker's field.  gate.version is nil if the
-- gate has no settings, and gate.running if it has no current counters.
function Record.open(root, name, worker)
    local key = root .. ':gate:' .. name
    local fields = try('HMGET', key, 'v', 's', 'c', 'w:' .. (worker or ''), 'i', 'r')
    local gate = { root = root, name = name, key = key, groups = {}, run_id = fields[6],
                   leases = key .. ':leases', tickets = key .. ':tickets',
                   queue = key .. ':waiting', turns = key .. ':turns',
                   interrupted_at = 0, failing_since = 0, failed_at = 0 }

    Report.check_version(fields[1], 'gate', name)

    if unpack_into(gate, SETTINGS, { match(fields[2] or '', SETTINGS_PATTERN) })
        and not Transient.is_stale(gate)
    then
        unpack_into(gate, COUNTERS, { match(fields[3] or '', COUNTERS_PATTERN) })
    end

    if fields[5] ~= NO_INTERRUPTIONS then
        local times = { match(fields[5] or '', '^(%d+) (%d+) (%d+)$') }

        if times[1] then
            unpack_into(gate, INTERRUPTIONS, times)
        end
    end

    return gate, fields[4]
end


-- Takes the settings from args, where they start at the index first.
function Record.restore(gate, args, first)
    unpack_into(gate, SETTINGS, { unpack(args, first, first + #SETTINGS - 1) })
end


function Record.write_settings(gate)
    call('HSET', gate.key, 'v', Lib.SCHEMA, 's', pack(gate, SETTINGS))
end


-- A version is a time, so that a change also beats those that Redis has lost.
function Record.change_settings(gate, now)
    gate.version = math.max(gate.version + 1, now)
    Record.write_settings(gate)
end


function Record.counters(gate)
    return pack(gate, COUNTERS)
end


function Record.interruptions(gate)
    return gate.interrupted_at > 0 and pack(gate, INTERRUPTIONS) or NO_INTERRUPTIONS
end


-- A hold that has begun is long enough for every worker that can reach Redis.
function Record.hold(gate, now)
    if gate.hold_until <= now then
        gate.hold_until = now + Record.HOLD
    end
end


-- Drops everything but the settings.
function Record.reset(gate)
    call('UNLINK', gate.key, gate.leases, gate.tickets, gate.queue, gate.turns)

    for _, name in ipairs(COUNTERS) do
        gate[name] = 0
    end

    gate.run_id = false
    Record.write_settings(gate)
end


-- Keeps the keys for at least another day.  Returns whether their deadline moved.
function Record.extend(gate, now)
    local index, lifetime = Record.index(gate.root), Lib.DAY + EXTEND_INTERVAL

    if math.abs(now - gate.extended) < EXTEND_INTERVAL
        and type(try('ZSCORE', index, gate.name)) == 'string'
    then
        return false
    end

    if type(try('ZREMRANGEBYSCORE', index, '-inf', text(now))) ~= 'number' then
        call('UNLINK', index)
    end

    call('ZADD', index, text(now + lifetime), gate.name)

    for _, key in ipairs({ index, gate.key, gate.leases, gate.tickets,
                           gate.queue, gate.turns })
    do
        Lifetime.set(gate.root, key, lifetime)
    end

    gate.extended = now

    return true
end


-- Sends "gate TEXT" to the worker of a registration.  A lost message only delays
-- the worker until its next call.
function Record.notify(gate, registration, message)
    local worker = string.sub(registration, 1, Record.WORKER_LENGTH)

    try('SPUBLISH', Project.worker_channel(gate.root, worker), 'gate ' .. message)
end


-- Makes all workers call, including idle ones whose registration is lost.
function Record.notify_all(gate)
    try('SPUBLISH', Project.channel(gate.root), 'gate changed')
end
