-- How long a queue's visible messages have waited for a worker.  The age of its oldest
-- message can be that of a running job or a waiting retry.

local Waiting = ...
local Lib, Key = require('lib.lib'), require('queue.key')
local Context, Entry = require('lib.context'), require('queue.entry')
local Dead, Groups = require('queue.dead'), require('groups.groups')
local Fifo, Places = require('fifo.fifo'), require('keyed.places')
local call, earlier = redis.call, Lib.earlier

local SAMPLED_GROUPS = 10


local function standard_since(plan, cursor)
    local unread = call('XRANGE', plan[Key.messages], '(' .. cursor, '+', 'COUNT', '1')[1]
    local due = Lib.first_score(plan[Key.deadlines], Groups.UNPARKED)
    local delayed = Lib.first_score(plan[Key.delays])

    if delayed and delayed <= 0 then        -- messages wait in groups
        delayed = earlier(Lib.first_score(plan[Key.delays], '(0'),
                          Groups.waiting_since(plan))
    end

    Context.work = Context.work + Entry.size(unread)

    return earlier(earlier(unread and Lib.sent(unread[1]), due and due % Dead.AGAIN),
                   delayed)
end


-- The ready time of the first unreceived message in the oldest groups, or nothing.
local function oldest_unreceived(plan)
    local names = call('ZRANGE', plan[Key.group_ages], '0', SAMPLED_GROUPS - 1)

    for index, record in ipairs(names[1] and call('HMGET', plan[Key.groups], unpack(names))
                                or {}) do
        local group = record and Fifo.group(names[index], record)

        -- Without a record of its receives, a group's first message may be in a batch.
        local sequence = group and group.h + (group.received and 0 or 1)
        local value = group and sequence <= group.t
                      and Fifo.read_message(plan, group, sequence)

        if value then
            local sent, _, due = Fifo.head(value)

            Context.spend(#value)

            return due or sent
        end
    end
end


local function fifo_since(plan)
    local ready = Lib.first_score(plan[Key.ready_groups])
                  or Lib.first_score(plan[Key.delayed_groups])

    return earlier(earlier(ready, Lib.first_score(plan[Key.deadlines])),
                   oldest_unreceived(plan))
end


-- Returns the longest wait in seconds.  counts is the result of Estimate.counts(), and
-- cursor and batched are the state fields cur and nb.
function Waiting.longest(plan, counts, cursor, batched)
    local now = Context.now()
    local since = earlier((plan.fifo and fifo_since or standard_since)(plan, cursor),
                          batched ~= '0' and Lib.first_score(plan[Key.batch_deadlines]))

    if since and since <= now then
        return math.min(counts.oldest_age, math.floor((now - since) / 1000))
    end

    -- Parked retries have no due time, but they wait if nothing is running.
    return (plan.fifo or counts.in_flight > counts.retrying) and 0 or counts.oldest_age
end


-- The same for job keys.  A replacement has a new age, but keeps its key's place.
function Waiting.longest_of_keys(plan)
    local now = Context.now()

    return math.max(0, math.floor((now - (Places.earliest(plan) or now)) / 1000))
end
