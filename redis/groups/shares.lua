-- Divides the messages of a receive among groups, as so many single receives would.
-- An even split would let a busy tenant keep its lead.

local Shares = ...
local Lib, Groups = require('lib.lib'), require('groups.groups')
local new_list = Lib.new_list


-- Adds a position to a list that is sorted by score from first on.
local function insert_sorted(list, first, position, scores)
    local at, score = #list, scores[position]

    while at >= first and scores[list[at]] > score do
        list[at + 1], at = list[at], at - 1
    end

    list[at + 1] = position
end


-- Gives each of the wanted messages to the group with the lowest score, which that raises.
-- scores and running have an element per group, and a false score excludes it.  Returns
-- the position of the group of each message, in a list that can be longer than wanted.
function Shares.divide(wanted, scores, running, turn)
    local picks = new_list(#scores + wanted)

    for position = 1, #scores do
        if scores[position] then
            insert_sorted(picks, 1, position, scores)
        end
    end

    if wanted > 1 and picks[1] then
        scores, running = { unpack(scores) }, { unpack(running) }

        for number = 1, wanted - 1 do
            local position = picks[number]

            running[position] = running[position] + 1
            scores[position] = turn + number + running[position] * Groups.BUSY
            insert_sorted(picks, number + 1, position, scores)
        end
    end

    return picks
end
