-- Reads and changes gates for the API.

local Control = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Interruptions, Record = require('gates.interruptions'), require('gates.record')
local Transient = require('gates.transient')
local call = redis.call

local LAST = '999'          -- the index of the last gate that is read


-- paused_until is 0 unless the gate is paused.  During a hold, the counts may
-- lack the tickets of workers that have yet to register.  After a restart or a
-- failover, the gate has no counters until a worker's call starts that hold.
local function append_gate(reply, gate)
    if not gate.version then
        return reply
    end

    local is_holding = not gate.running or gate.hold_until > Context.now()

    return Lib.append(reply, gate.name, gate.max_concurrency, gate.group_limit,
                      gate.max_waiting,
                      gate.paused_until > Context.now() and gate.paused_until or 0,
                      gate.running or 0, gate.waiting or 0, is_holding and 1 or 0,
                      Interruptions.unreachable_until(gate, Context.now()))
end


-- gate_list: the gate of that name, if there is one.  Without a name, the
-- project's gates by name.
-- Cost: O(gates * log), for at most 1,000.
function Control.gate_list(root, args)
    local reply = {}
    local names = args.name ~= '' and { args.name }
                  or call('ZRANGE', Record.index(root), '0', LAST)

    table.sort(names, Lib.before)

    for _, name in ipairs(names) do
        append_gate(reply, (Record.open(root, name)))
    end

    return reply
end


-- gate_update: changes the settings that are not empty, and replies like
-- gate_list.  pause is in ms: 0 resumes, and Record.FOREVER has no end.  The
-- workers are notified, and their calls grant the slots that this frees.
-- Cost: O(workers).
function Control.gate_update(root, args)
    local gate, now = Record.open(root, args.name), Context.now()
    local pause = tonumber(args.pause)

    if not gate.version then
        return {}
    end

    gate.max_concurrency = tonumber(args.max_concurrency) or gate.max_concurrency
    gate.group_limit = tonumber(args.group_limit) or gate.group_limit
    gate.max_waiting = tonumber(args.max_waiting) or gate.max_waiting

    if pause then
        gate.paused_until = pause > 0 and math.min(now + pause, Record.FOREVER) or 0
    end

    Record.change_settings(gate, now)
    Record.notify_all(gate)

    -- After an outage, a pause can arrive before the workers have reported the
    -- requests that they started alone.  A drain must wait for those.  An idle gate
    -- looks the same.
    if pause and pause > 0 and gate.running and now - gate.seen >= Record.HOLD then
        Transient.begin(gate)
        Record.hold(gate, now)
        call('HSET', gate.key, 'c', Record.counters(gate))
    end

    return append_gate({}, gate)
end
