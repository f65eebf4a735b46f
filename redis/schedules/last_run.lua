-- The message of a schedule's last run, which the part "message" of its state names.

local LastRun = ...
local Entry, Key = require('queue.entry'), require('queue.key')
local Lib = require('lib.lib')
local MessageId, Overrun = require('queue.message_id'), require('queue.overrun')
local ScheduleList, ScheduleState = require('schedules.list'), require('schedules.state')
local call, match = redis.call, string.match


-- Returns its generation, its id, and its field in a FIFO queue.
local function parse(state)
    return match(state.message, '^(%d+),([^,]+),?(.*)$')
end


-- Returns its messageId, which is empty if there was no run, and its FIFO sequence or 0.
function LastRun.identify(queue, state)
    local generation, id, field = parse(state)

    return id and MessageId.message_uuid(queue.q .. ',' .. generation .. ',' .. id) or '',
           tonumber(match(field or '', ':(%d+)$')) or 0
end


function LastRun.is_in_queue(queue, state)
    local generation, id, field = parse(state)

    if generation ~= queue.gen or Overrun.has_expired(queue, id) then
        return false
    end

    if queue.fifo then
        return call('HEXISTS', queue[Key.fifo_messages], field) == 1
    end

    local stream, stream_id = Entry.locate(queue, id)

    return call('XRANGE', stream, stream_id, stream_id)[1] ~= nil
end


-- Returns the states of a queue's schedules, each with name and is_declared.
-- Cost: O(size of the settings hash).
local function read_states(queue)
    local states = {}

    for field, value in pairs(Lib.by_name(call('HGETALL', queue.settings))) do
        local prefix, name = match(field, '^(.:)(.*)')
        local is_declared = prefix == ScheduleState.DECLARED
        local state = (is_declared or prefix == ScheduleState.STORED)
                      and ScheduleState.parse(value)

        if state then
            state.name, state.is_declared = name, is_declared
            states[#states + 1] = state
        end
    end

    return states
end


-- Returns the ids that the last runs have in retries/waits.lua, and their schedules' names
-- by id.  A run may have left the queue.
function LastRun.list(queue)
    local ids, names = {}, {}

    for _, state in ipairs(read_states(queue)) do
        local generation, id, field = parse(state)

        if generation == queue.gen then
            id = queue.fifo and field or id
            ids[#ids + 1], names[id] = id, state.name
        end
    end

    return ids, names
end


-- Returns the name and the last run of a schedule that has skipped a run at least so many
-- seconds after that one, and still waits for it.
function LastRun.find_blocked(queue, seconds)
    for _, state in ipairs(read_states(queue)) do
        if state.through - state.last_run >= seconds and LastRun.is_in_queue(queue, state)
            and (state.is_declared or ScheduleList.skips_overlap(queue.settings, state.name))
        then
            return state.name, state.last_run
        end
    end
end
