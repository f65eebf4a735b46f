-- The runs of queues_schedule.  nginx computes their times; this file decides
-- which node sends each.  A schedule's state is the field "c:NAME" of its
-- queue's settings hash, with these parts, separated by spaces:
--
--     through     no run up to this time (s) is sent any more
--     last_run    the time of the last run that was sent, or 0
--     seen        about when a node last declared the schedule (s)
--     timing      a checksum of its expression and time zone, or its interval
--     message     "G,id" of the last message, then ",gid:seq" in a FIFO queue
--
-- With overlap=skip, the last part makes the check one lookup.  A queue keeps
-- 200 states, and a new one replaces the state that has been unused for
-- longest.  So if a removed schedule returns unchanged, the gap counts as
-- downtime.  The node whose offer is accepted counts the runs between the old
-- and the new "through" as missed.

local Schedules = ...
local Fifo, FifoRequests = require('fifo.fifo'), require('fifo.send_requests')
local Context, Lib = require('lib.context'), require('lib.lib')
local Key, Queue = require('queue.key'), require('queue.queue')
local SendStandard, Entry = require('queue.send_standard'), require('queue.entry')
local Overrun = require('queue.overrun')
local call, concat = redis.call, table.concat
local match, sub = string.match, string.sub
local floor, max = math.floor, math.max

local PREFIX = 'c:'
local MAX_STATES = 200      -- per queue; twice what one node may declare
local SEEN_INTERVAL = 60    -- s

-- Outcomes, as in ngx_queues_store_schedule.h.
local NOT_DUE, SENT, SKIPPED, TOO_LATE = 0, 1, 2, 3


local function parse(text)
    local through, last_run, seen, timing, message
        = match(text or '', '^(%d+) (%d+) (%d+) (%d+) (%S*)')

    return through and { through = tonumber(through), seen = tonumber(seen),
                         last_run = tonumber(last_run), timing = timing,
                         message = message }
end


local function read(queue, name)
    return parse(call('HGET', queue.settings, PREFIX .. name))
end


local function write(queue, name, state, now)
    call('HSET', queue.settings, PREFIX .. name,
         concat({ Lib.text(state.through), Lib.text(state.last_run),
                  Lib.text(now), state.timing, state.message }, ' '))
end


-- No node can tell that the others have removed a schedule too.  So its state
-- stays until a new schedule needs the space.
local function make_room(queue)
    local count, oldest, oldest_seen = 0, nil, math.huge

    for field, text in pairs(Lib.by_name(call('HGETALL', queue.settings))) do
        if sub(field, 1, #PREFIX) == PREFIX then
            local seen = (parse(text) or { seen = 0 }).seen

            count = count + 1

            if seen < oldest_seen then
                oldest, oldest_seen = field, seen
            end
        end
    end

    if count >= MAX_STATES then
        call('HDEL', queue.settings, oldest)
    end
end


-- Returns the schedule's state, which it creates if necessary, and the time.
local function open(queue, settings, args)
    local state, now = read(queue, args.name), floor(Context.now() / 1000)
    local is_starting = args.after == 0

    if not state then
        make_room(queue)

        -- A running worker finds no state after the queue was recreated.
        state = { through = is_starting and now
                            or max(args.after, tonumber(settings.ct)),
                  last_run = 0, timing = args.timing, message = '' }

    -- Only at the start, or nodes that differ would reset each other's runs.
    elseif is_starting and state.timing ~= args.timing then
        state.through, state.timing = max(state.through, now), args.timing

    elseif math.abs(now - state.seen) < SEEN_INTERVAL then
        return state, now
    end

    write(queue, args.name, state, now)

    return state, now
end


local function is_in_queue(queue, message)
    local generation, id, field = match(message, '^(%d+),([^,]+),?(.*)$')

    if generation ~= queue.gen or Overrun.has_expired(queue, id) then
        return false
    end

    if queue.fifo then
        return call('HEXISTS', queue[Key.fifo_messages], field) == 1
    end

    local stream, stream_id = Entry.locate(queue, id)

    return call('XRANGE', stream, stream_id, stream_id)[1] ~= nil
end


-- Returns the message part of the state, or nothing and an error.
local function send_run(queue, args)
    local sequence = args.group == '' and SendStandard or FifoRequests
    local words, problem = sequence.run_alone(queue.root, args.ref, {
        longest = args.length, is_original = true,
        messages = { { group = args.group, body = args.body,
                       attributes = args.attributes } }
    })

    if problem or not queue.fifo then
        return words and queue.gen .. ',' .. words[1], problem
    end

    local id, number = match(words[1], '^(.*):(%d+)$')
    local group = Fifo.read_group(queue, args.group)

    return concat({ queue.gen, id, Fifo.field(group, tonumber(number)) }, ',')
end


-- schedule_check: registers a schedule.  A new one, or one with a new timing,
-- starts now.  after is the latest through that the worker knows, or 0.
-- The reply has Redis's time (ms), and through before and after the call.
-- Errors: NOQUEUE.
-- Cost: O(1); for a new schedule, O(fields of the settings hash).
Schedules.schedule_check = Queue.with_settings(function(_, args, queue,
                                                         settings)
    local state = open(queue, settings, args)

    return { NOT_DUE, Context.now(), state.through, state.through }
end)


-- schedule_send: as schedule_check, and sends a run without deduplication.
-- The run must be later than through, and now must be in [run, next_run).
-- A run that is over catch_up seconds late is settled without a message,
-- unless catch_up is 0.
-- group is empty for a standard queue.  length is that of the decoded body.
-- Errors: those of send_standard or send_fifo; the run then stays due.
-- Cost: that of a send.
Schedules.schedule_send = Queue.with_settings(function(_, args, queue,
                                                        settings)
    local state, now = open(queue, settings, args)
    local previous, outcome = state.through, SKIPPED

    if args.run <= previous or now < args.run or now >= args.next_run then
        return { NOT_DUE, Context.now(), previous, previous }
    end

    if args.catch_up > 0 and now - args.run > args.catch_up then
        outcome = TOO_LATE

    elseif not (args.skip_overlap and is_in_queue(queue, state.message)) then
        local message, problem = send_run(queue, args)

        if not message then
            return problem
        end

        state.message, state.last_run, outcome = message, args.run, SENT
    end

    state.through = args.run
    write(queue, args.name, state, now)

    return { outcome, Context.now(), previous, state.through }
end)


-- schedule_get: for each name, the time (s) after which the next run comes,
-- and that of the last one or 0.
-- Errors: NOQUEUE.
-- Cost: O(names).
Schedules.schedule_get = Queue.with_settings(function(_, args, queue)
    local reply, now = {}, floor(Context.now() / 1000)

    for _, name in ipairs(args.names) do
        local state = read(queue, name) or { through = 0, last_run = 0 }

        Lib.append_pair(reply, max(state.through, now), state.last_run)
    end

    return reply
end)
