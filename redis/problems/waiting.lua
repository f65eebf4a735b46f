-- How long a queue's visible messages have waited for a worker.  The age of its oldest
-- message can be that of a running job or a waiting retry.

local Waiting = ...
local Lib, Key = require('lib.lib'), require('queue.key')
local Context, Entry = require('lib.context'), require('queue.entry')
local Dead, Groups = require('queue.dead'), require('groups.groups')
local Fifo = require('fifo.fifo')
local call, earlier = redis.call, Lib.earlier

local SAMPLED_GROUPS = 10


local function standard_since(plan)
    local cursor = call('HGET', plan.hot, 'cur') or '0-0'
    local unread = call('XRANGE', plan[Key.messages], '(' .. cursor, '+', 'COUNT', '1')[1]
    local due = Lib.first_score(plan[Key.deadlines], Groups.UNPARKED)

    Context.spend(Entry.size(unread))

    return earlier(earlier(unread and Lib.sent(unread[1]), due and due % Dead.AGAIN),
                   earlier(Lib.first_score(plan[Key.delays], '(0'),
                           Groups.waiting_since(plan)))
end


-- Messages behind a group's waiting retry do wait.
local function fifo_since(plan)
    local since = earlier(Lib.first_score(plan[Key.ready_groups]),
                          Lib.first_score(plan[Key.deadlines]))

    for _, name in ipairs(call('ZRANGE', plan[Key.group_ages], '0', SAMPLED_GROUPS - 1)) do
        local group = not Context.spent() and Fifo.read_group(plan, name)
        local value = group and group.h <= group.t
                      and Fifo.read_message(plan, group, group.h)

        if value then
            local sent, _, due = Fifo.head(value)

            Context.spend(#value)
            since = earlier(since, due or sent)
        end
    end

    return since
end


-- Returns the longest wait in seconds.  counts is the result of Estimate.counts().
function Waiting.longest(plan, counts, now)
    if counts.in_flight + counts.failed_attempts + counts.delayed == 0 then
        return counts.oldest_age - plan.delay
    end

    local since = earlier((plan.fifo and fifo_since or standard_since)(plan),
                          Lib.first_score(plan[Key.batch_deadlines]))

    if since and since <= now then
        return math.min(counts.oldest_age, math.floor((now - since) / 1000))
    end

    -- Only parked retries are visible, and they have no due time.
    return counts.in_flight > counts.retrying and 0 or counts.oldest_age
end
