-- A group is empty while its only job is debounced, so it can miss its turn.  If it always
-- came back at the end, a key that is sent often would never run.  So a queue with places
-- records a missed turn, and gives it back when a replacement takes its place there.
--
--     Key.slots    hash: "t" and a group → "TURN TIME": its last turn, and when it
--                        missed the next one
--
-- A group has one such turn, however many keys it has.

local MissedTurns = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Key, Groups = require('queue.key'), require('groups.groups')
local append_pair, call, try = Lib.append_pair, redis.call, redis.pcall

local PREFIX = 't'
local LIFETIME = 1800000    -- ms: twice the longest delay that keeps a place


local function parse(value)
    return string.match(value or '', '^(%-?%d+) (%d+)$')
end


-- Call it before these groups leave Key.turns.  held has the counts of slots that a receive
-- has yet to write.
function MissedTurns.record(queue, groups, held)
    local fields, now = {}, Lib.text(Context.now())
    local counts = try('HMGET', queue[Key.slots], unpack(groups))

    for index, score in ipairs(try('ZMSCORE', queue[Key.turns], unpack(groups))) do
        if score then
            local turn = Groups.last_turn(score, held[groups[index]] or counts[index])

            append_pair(fields, PREFIX .. groups[index], Lib.text(turn) .. ' ' .. now)
        end
    end

    if fields[1] then
        try('HSET', queue[Key.slots], unpack(fields))
    end
end


-- Takes the turns of those groups that a send has emptied.  groups is a set.  A receive
-- skips only so many empty groups, so many at the front would keep it from the others.
function MissedTurns.suspend(queue, groups)
    local empty = {}

    for group in pairs(groups) do
        if not (Groups.IS_UNLIMITED[group] or Groups.has_more(queue, group)) then
            empty[#empty + 1] = group
        end
    end

    if empty[1] then
        MissedTurns.record(queue, empty, {})
        try('ZREM', queue[Key.turns], unpack(empty))
    end
end


function MissedTurns.restore(queue, groups)
    local fields, turns = {}, {}

    for index, group in ipairs(groups) do
        fields[index] = PREFIX .. group
    end

    for index, value in ipairs(fields[1] and try('HMGET', queue[Key.slots], unpack(fields))
                               or fields)
    do
        local turn = parse(value)

        if turn then
            local running = tonumber(call('HGET', queue[Key.slots], groups[index]))

            append_pair(turns, Groups.score(turn, running), groups[index])
        end
    end

    if turns[1] then
        try('ZADD', queue[Key.turns], 'LT', unpack(turns))
        call('HDEL', queue[Key.slots], unpack(fields))
    end
end


-- Deletes the expired ones in a page of Key.slots: pairs of a field and its value.
function MissedTurns.clean(queue, page, now)
    local expired = {}

    for index = 1, #page, 2 do
        local _, time = parse(string.find(page[index], '^' .. PREFIX) and page[index + 1])

        expired[#expired + 1] = time and math.abs(now - time) > LIFETIME and page[index] or nil
    end

    Lib.call_with('HDEL', queue[Key.slots], expired)
end
