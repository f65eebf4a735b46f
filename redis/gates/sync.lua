-- The call with which a worker reports its tickets and gets slots.
--
-- A registration is the worker's name and the number of the call that began it.
-- The worker's field in the gate's hash has its registration, the number of its
-- last call, when it renewed its lease, and the ids that other workers' calls
-- have granted to it since.  An idle worker's renewal time is 0, so that its next
-- call shortens the lease again.
--
-- A hold starts if the gate is new to this Redis process, its state is older than a
-- worker's last call, or a worker returns with running requests.  It also starts for a
-- pause after 1.5 seconds without a call, and after 3 seconds without a call if requests
-- were running or the caller replaces its registration.
--
-- A gate without tickets or a hold is idle.  Its subscribed workers call every 30
-- seconds, for a 90-second lease.  Changed settings and a lost gate are announced on
-- the project's channel.  An idle worker's call does not prevent a hold, because that
-- worker may have missed an outage.

local Sync = ...
local Clock, Context = require('lib.clock'), require('lib.context')
local Interruptions = require('gates.interruptions')
local Lib, Report = require('lib.lib'), require('lib.report')
local Record, Tickets = require('gates.record'), require('gates.tickets')
local Transient = require('gates.transient')
local call, try, text = redis.call, redis.pcall, Lib.text
local find, match, sub = string.find, string.match, string.sub

-- In ms.  Workers call at least once a second, unless the gate is idle.
local LEASE = 6000
local RENEW_INTERVAL = 500
local SILENCE = 3000
local IDLE_LEASE = 90000
local IDLE_INTERVAL = 30000

-- The positions of the arguments.
local NAME, WORKER, NUMBER, CONFIRMED, REPLACES, IS_PARTIAL = 1, 2, 3, 4, 5, 6
local CONNECT_FAILED, DIRECTIVE, SETTINGS, FINISHED = 7, 8, 9, 15


local function is_valid(args)
    for index = NUMBER, FINISHED do
        if not find(args[index] or '', '^%d+$') then
            return false
        end
    end

    local last_finished = FINISHED + args[FINISHED]

    for index = FINISHED + 1, #args do
        local ticket = index <= last_finished and args[index]
                       or match(args[index], '^[nwr](.*)')

        if not find(ticket or '', Tickets.PATTERN) then
            return false
        end
    end

    return #args[WORKER] == Record.WORKER_LENGTH
           and last_finished <= math.min(#args, FINISHED + Tickets.PER_CALL)
           and #args - last_finished <= Tickets.PER_CALL
end


local function parse_worker(field)
    local registration, number, renewed, grants
        = match(field or '', '^(%S+) (%d+) (%d+) (.*)$')

    return registration and { registration = registration, grants = grants,
                              number = tonumber(number),
                              renewed = tonumber(renewed) }
end


-- A lost key would otherwise leak slots for good.
local function is_intact(gate, worker)
    local turns = try('ZCARD', gate.turns)

    return try('ZCARD', gate.tickets) == gate.running + gate.waiting
           and try('ZCARD', gate.queue) == gate.waiting
           and type(turns) == 'number' and (turns > 0) == (gate.waiting > 0)
           and type(try('ZCARD', gate.leases)) == 'number'
           and (not worker or call('ZSCORE', gate.leases, worker.registration))
end


local function apply_settings(gate, args, now)
    local directive, version = tonumber(args[DIRECTIVE]), gate.version

    if tonumber(args[SETTINGS]) > gate.version then
        Record.restore(gate, args, SETTINGS)
        Record.write_settings(gate)
    end

    if directive > 0 and directive ~= gate.declared then
        gate.declared = directive
        gate.max_concurrency = math.floor(directive / 1e10)
        gate.group_limit = math.floor(directive / 1e5) % 1e5
        gate.max_waiting = directive % 1e5
        Record.change_settings(gate, now)
    end

    -- During a hold, nodes with different directives would keep waking each other.
    if gate.version ~= version and gate.hold_until <= now then
        Record.notify_all(gate)
    end
end


-- Whether requests may be running that Redis does not know.
local function may_lack_tickets(gate, worker, args, now)
    local confirmed = tonumber(args[CONFIRMED])
    local returns = confirmed > 0 and args[REPLACES] == '1'

    -- After an outage, workers replace their registrations.  Idle ones do not.
    if now - gate.seen >= SILENCE and (gate.running > 0 or returns) then
        return true
    end

    if worker then
        return worker.number < confirmed
    end

    -- Its lease has ended.  Running tickets come first.
    return returns and sub(args[FINISHED + 1] or '', 1, 1) == 'r'
end


-- Returns the gate, the worker if it is registered, and whether its lease is due.
local function open(root, args, now)
    local gate, field = Record.open(root, args[NAME], args[WORKER])
    local worker = parse_worker(field)
    local renews = not worker or args[REPLACES] == '1'
                   or math.abs(now - worker.renewed) >= RENEW_INTERVAL

    if not gate.version then
        Record.restore(gate, args, SETTINGS)
    end

    if not gate.running or renews and not is_intact(gate, worker) then
        if gate.running then
            Report.damage('gate "' .. gate.name .. '" has lost a key; its '
                          .. 'workers register again')
        end

        Record.reset(gate)
        Record.hold(gate, now)
        Record.notify_all(gate)

        return gate, nil, true
    end

    if Clock.is_ahead(gate.seen, now) then
        Clock.lower_scores(gate.leases, now + LEASE, now + LEASE)
        gate.seen = now
    end

    gate.hold_until = math.min(gate.hold_until, now + Record.HOLD)

    if may_lack_tickets(gate, worker, args, now) then
        Record.hold(gate, now)
    end

    return gate, worker, renews
end


local function register(gate, args, previous)
    if previous then
        call('ZADD', gate.leases, '0', previous.registration)
        gate.sweeping = 1
    end

    return { grants = '',
             registration = args[WORKER] .. string.format('%014.0f', args[NUMBER]) }
end


local function renew(gate, worker, args, now)
    gate.is_idle = #args == FINISHED and gate.running + gate.waiting == 0
                   and gate.hold_until <= now
    worker.renewed = gate.is_idle and 0 or now

    call('ZADD', gate.leases, text(now + (gate.is_idle and IDLE_LEASE or LEASE)),
         worker.registration)
end


-- Returns the ids of the new tickets that got no place.
local function apply_tickets(gate, args, registration)
    local last_finished, rejected = FINISHED + args[FINISHED], {}

    for index = FINISHED + 1, last_finished do
        Tickets.remove(gate, registration, args[index])
    end

    -- Requests that already run count before any slot is granted.
    for index = last_finished + 1, #args do
        if sub(args[index], 1, 1) == 'r' then
            Tickets.add(gate, registration, 'r', sub(args[index], 2))
        end
    end

    for index = last_finished + 1, #args do
        local kind, ticket = sub(args[index], 1, 1), sub(args[index], 2)

        if kind ~= 'r' and not Tickets.add(gate, registration, kind, ticket) then
            rejected[#rejected + 1] = tonumber(Tickets.id(ticket))
        end
    end

    Tickets.grant(gate)

    return rejected
end


-- Returns the caller's ids.  Other workers get theirs by message and in their field.
local function deliver(gate, worker, changes)
    local own, others = {}, {}

    for id in string.gmatch(worker.grants, '%d+') do
        own[#own + 1] = tonumber(id)
    end

    for _, entry in ipairs(gate.grants) do
        local id, registration = Tickets.parse_grant(entry)

        if registration == worker.registration then
            own[#own + 1] = tonumber(id)
        else
            local field = 'w:' .. sub(registration, 1, Record.WORKER_LENGTH)

            others[field] = (others[field] or call('HGET', gate.key, field) or '')
                            .. id .. ','
            Record.notify(gate, registration, id)
        end
    end

    for field, value in pairs(others) do
        Lib.append_pair(changes, field, value)
    end

    return own
end


-- The ms until a call could grant more although no ticket changes, or -1.
-- Only an idle gate's value exceeds LEASE.
local function next_call(gate, now)
    local opens = math.max(gate.hold_until, gate.paused_until)

    if gate.sweeping == 1 or gate.has_more then
        return 0
    end

    if gate.is_idle then
        return IDLE_INTERVAL
    end

    return gate.waiting > 0 and opens > now and math.min(opens - now, LEASE) or -1
end


local function reply(gate, now, is_accepted, is_extended)
    return { is_accepted and 1 or 0, now, next_call(gate, now),
             gate.hold_until > now and gate.hold_until or 0, gate.interrupted_at,
             Interruptions.unreachable_until(gate, now), is_extended and 1 or 0,
             gate.version, gate.declared, gate.max_concurrency, gate.group_limit,
             gate.max_waiting, gate.paused_until }
end


-- gate_sync: removes a worker's finished tickets, adds its new ones, renews its
-- lease and grants slots.  It creates the gate if necessary.
-- number counts the worker's calls, and confirmed is the last one accepted.
-- replaces begins a new registration; is_partial means that running tickets are
-- still unreported: its own, or after an outage those of other workers.
-- connect_failed means that a request has had to reconnect since the last call.
-- directive is 0, or the values of queues_gate as three groups of five
-- digits.  The settings are the newest that the worker knows.  An added
-- ticket follows its kind: see Tickets.add().
-- If the call is not accepted, the worker must replace its registration.
-- extended asks the worker to schedule maintenance.  The reply's hold_until,
-- interrupted_at and unreachable_until are 0 if they do not apply.
-- Cost: O(1000 * log tickets).
function Sync.gate_sync(root, args)
    if not is_valid(args) then
        return Report.wrong('gate_sync')
    end

    local now, number = Context.now(), tonumber(args[NUMBER])
    local gate, worker, renews = open(root, args, now)
    local is_extended = renews and Record.extend(gate, now)
    local last = worker and worker.number

    gate.grants = {}
    apply_settings(gate, args, now)
    Transient.begin(gate)

    if args[REPLACES] == '1' and number > (last or 0) then
        worker = register(gate, args, worker)

    elseif number - 1 ~= last then
        gate.seen = now
        Tickets.save(gate, {})

        return Lib.append(reply(gate, now, false, is_extended), 0)
    end

    if args[IS_PARTIAL] == '1' then
        Record.hold(gate, now)
    end

    if renews then
        renew(gate, worker, args, now)
    end

    -- An idle worker may have missed an outage, so it does not end a silence.
    if not gate.is_idle then
        gate.seen = now
    end

    local changes = { 'w:' .. args[WORKER], worker.registration .. ' '
                      .. args[NUMBER] .. ' ' .. text(worker.renewed) .. ' ' }

    if Interruptions.update(gate, now, args[CONNECT_FAILED] == '1') then
        Lib.append_pair(changes, 'i', Record.interruptions(gate))
    end

    if renews or gate.sweeping == 1 then
        gate.sweeping = Tickets.sweep(gate, gate.hold_until > now and 0 or now)
                        and 1 or 0
    end

    gate.is_open = gate.sweeping == 0 and gate.hold_until <= now
                   and gate.paused_until <= now

    local rejected = apply_tickets(gate, args, worker.registration)
    local granted = deliver(gate, worker, changes)
    local result = reply(gate, now, true, is_extended)

    Tickets.save(gate, changes)
    result[#result + 1] = #granted

    return Lib.extend(Lib.extend(result, granted), rejected)
end
