-- Moves the due retries of a fair queue into their groups, where they take turns.
-- A parked retry stays among the deadlines, with its group in its score.  The key y
-- is for first attempts, so a move there would restart its receive count.
--
-- A parked score must not count as a due time, or the long polls of a blocked group
-- would spin.

local Parking = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Dead = require('queue.dead')
local Groups, Key = require('groups.groups'), require('queue.key')
local Waits = require('retries.waits')
local call = redis.call


-- Parks up to count messages whose deadline has passed, and frees their slots.
-- Those without another attempt are dead-lettered.  Returns whether more may be due.
function Parking.park(queue, limit, now, count)
    local ids = call('ZRANGEBYSCORE', queue[Key.deadlines], Groups.UNPARKED,
                     Lib.text(now), 'LIMIT', '0', count)
    local target = ids[1] and queue.mrc > 0 and Dead.dead_letter_queue(queue)
    local records = target and call('HMGET', queue[Key.deliveries], unpack(ids))
    local parked, groups, scores, dead = {}, {}, {}, {}

    for index, id in ipairs(ids) do
        if index > 1 and Context.spent() then
            break

        elseif records and Dead.is_exhausted(queue, records[index]) then
            dead[#dead + 1] = id
        else
            local group = Groups.of_stored(queue, id)

            parked[#parked + 1], groups[#groups + 1] = id, group
            Lib.append_pair(scores, Groups.parked_score(group), id)
        end
    end

    if dead[1] then                         -- keys of a wrong type fail here
        Dead.can_move(queue, target)
    end

    if parked[1] then
        Groups.enter(queue, Groups.open(queue, limit), groups)
        call('ZADD', queue[Key.deadlines], 'XX', unpack(scores))
        Waits.free_slots(queue, parked, true)
    end

    local buried = dead[1] and Dead.bury(queue, target, dead, now) or 0

    return #ids == count or #parked + buried < #ids
end
