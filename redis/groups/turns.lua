-- Divides a receive among the groups of a fair queue, and between them and the
-- retries.  It only selects messages; queue/receive_due.lua leases them.
--
-- The state field tn is the last turn given.  tr is 1 if the retries get the odd
-- message of the next receive.

local Turns = ...
local Lib, Groups = require('lib.lib'), require('groups.groups')
local Key, Keys = require('queue.key'), require('queue.keys')
local Limits, ReceiveDue = require('queue.limits'), require('queue.receive_due')
local append_pair, new_list, call = Lib.append_pair, Lib.new_list, redis.call
local ceil, floor, min = math.ceil, math.floor, math.min

local NONE = '0'                -- Groups.NONE
local ADMITTED = 50             -- due delayed messages that join per receive
local MAX_EMPTY_TURNS = 200     -- per receive: of groups that have nothing to give


-- Near the in-flight limit, failing groups must leave room for the others.
local function effective_limit(queue, state, limit)
    if limit == 0 and state.batched + state.single > Limits.CROWDED then
        state.single = call('ZCARD', queue[Key.deadlines])

        if state.batched + state.single > Limits.CROWDED then
            return Limits.CROWDED_GROUP
        end
    end

    return limit
end


-- Returns up to count of a group's waiting ids, and whether it has more.  A probe
-- takes any, so that a run of bad messages does not look like an outage.
local function waiting_ids(queue, receive, group, count)
    local key, score, skipped = queue[Key.delays], '-' .. group, receive.seen[group]

    if receive.is_probe and not skipped then
        local size = call('ZCOUNT', key, score, score)
        local rank = size > 0 and call('ZCOUNT', key, '-inf', '(' .. score)
                                  + receive.token % size

        return rank and call('ZRANGE', key, rank, rank) or {}, size > 1
    end

    local ids = call('ZRANGEBYSCORE', key, score, score, 'LIMIT',
                     skipped and Lib.text(skipped) or '0', Lib.text(count + 1))
    local has_more = ids[count + 1] ~= nil

    ids[count + 1] = nil

    return ids, has_more
end


-- Selects up to count of a group's messages.  held is its number of slots, if
-- they are counted.  Returns whether it keeps its turn.
local function serve_group(queue, receive, group, count, held)
    if held and held >= receive.group_limit then
        return false
    end

    local ids, has_more = waiting_ids(
        queue, receive, group, held and min(count, receive.group_limit - held) or count)

    for index = 1, #ids do
        if ReceiveDue.select_message(queue, receive, ids[index]) then
            receive.undelayed[#receive.undelayed + 1] = ids[index]

            if held then
                held = held + 1
                append_pair(receive.slots, ids[index], group)
            end
        end
    end

    receive.seen[group] = (receive.seen[group] or 0) + #ids
    receive.held[group] = held
    receive.are_waiting = receive.are_waiting or has_more

    return has_more and not (held and held >= receive.group_limit)
end


-- Messages without a group: delayed ones that are due, then the plain stream.
-- They always keep their turn, because a send does not give them one.
local function serve_ungrouped(queue, state, receive, count)
    local rest = receive.wanted - count

    receive.is_ungrouped_empty =
        not serve_group(queue, receive, NONE, count)
        and receive.wanted > rest
        and not ReceiveDue.select_new(queue, state, receive, receive.wanted - rest)

    return true
end


-- The first groups by turn.  If there is none although messages wait, the list
-- may have been lost.
local function next_groups(queue, receive)
    local groups = call('ZRANGE', queue[Key.turns], '0', Lib.text(receive.wanted))

    if not (groups[2] or next(receive.seen)) then
        local group = Groups.next_waiting(queue, '-inf')

        if group and Groups.enter(queue, Groups.open(queue, receive.group_limit, true),
                                  { group }) > 0
        then
            Keys.due(queue, receive.now)
            groups = call('ZRANGE', queue[Key.turns], '0', Lib.text(receive.wanted))
        end
    end

    for index = 1, receive.is_ungrouped_empty and #groups or 0 do
        if groups[index] == NONE then
            table.remove(groups, index)
        end
    end

    return groups
end


-- Gives each group its share, and moves it to the back.  Returns how many turns
-- gave nothing.
local function serve_round(queue, state, receive, groups)
    local counts = receive.group_limit > 0
                   and call('HMGET', queue[Key.slots], unpack(groups))
    local kept, removed, empty = new_list(2 * #groups), {}, 0

    for index = 1, #groups do
        local group, wanted = groups[index], receive.wanted
        local share = ceil(wanted / (#groups - index + 1))

        if wanted == 0 then
            receive.are_waiting = receive.are_waiting or group ~= NONE

        elseif group == NONE and serve_ungrouped(queue, state, receive, share)
            or serve_group(queue, receive, group, share, counts and (
                   receive.held[group] or tonumber(counts[index]) or 0))
        then
            receive.turn = receive.turn + 1
            append_pair(kept, Lib.text(receive.turn), group)
        else
            removed[#removed + 1] = group
        end

        empty = empty + (receive.wanted == wanted and 1 or 0)
    end

    Lib.call_with('ZADD', queue[Key.turns], kept)
    Lib.call_with('ZREM', queue[Key.turns], removed)

    return empty
end


local function serve_groups(queue, state, receive)
    local empty = 0

    while receive.wanted > 0 do
        local groups = next_groups(queue, receive)

        receive.is_unfinished = empty >= MAX_EMPTY_TURNS

        if receive.is_unfinished or not groups[1] then
            break
        end

        empty = empty + serve_round(queue, state, receive, groups)
    end

    if receive.wanted > 0 and not receive.is_ungrouped_empty then
        serve_ungrouped(queue, state, receive, receive.wanted)
    end
end


-- Selects up to count retries, and returns their number.
local function serve_retries(queue, receive, count)
    local rest = receive.wanted - count

    if count == 0 then
        return 0
    end

    receive.wanted = count

    local selected = #ReceiveDue.select_due(queue, receive, Key.deadlines)

    receive.wanted = receive.wanted + rest

    return selected
end


-- Selects the messages of a receive.  Sets receive.are_waiting if groups are known
-- to have more, receive.may_find_more if due messages have yet to join them, and
-- receive.is_unfinished if it stopped early.
function Turns.select(queue, state, receive, due)
    local turn, odd = unpack(call('HMGET', queue.hot, 'tn', 'tr'))
    local has_retries = due.single and due.single <= receive.now
                        and not receive.new_only
    local wanted = receive.wanted

    if due.delay and due.delay <= receive.now then
        receive.may_find_more = Groups.admit_delayed(queue, receive.group_limit,
                                                     receive.now, ADMITTED)
    end

    receive.group_limit = effective_limit(queue, state, receive.group_limit)
    receive.turn, receive.seen = tonumber(turn) or 0, {}
    receive.undelayed, receive.slots, receive.held = new_list(wanted), {}, {}
    receive.deliveries, receive.deadlines = new_list(2 * wanted), new_list(2 * wanted)

    local retries = has_retries and serve_retries(
        queue, receive, floor((wanted + (odd == '1' and 1 or 0)) / 2)) or 0

    serve_groups(queue, state, receive)

    local first_attempts = wanted - retries - receive.wanted

    if has_retries then
        retries = retries + serve_retries(queue, receive, receive.wanted)
    end

    receive.odd = first_attempts > retries and '1'
                  or first_attempts < retries and '0' or odd or '0'
end


-- Writes the slots of the selected messages.
function Turns.hold_slots(queue, receive)
    local fields = receive.slots

    for group, held in pairs(fields[1] and receive.held or {}) do
        if held > 0 then
            append_pair(fields, group, Lib.text(held))
        end
    end

    Lib.call_with('HSET', queue[Key.slots], fields)
end


-- Whether messages still wait in groups after a receive.
function Turns.are_waiting(queue, receive)
    if receive.are_waiting or Groups.next_waiting(queue, '-inf') then
        return true
    end

    call('UNLINK', queue[Key.turns])

    return false
end
