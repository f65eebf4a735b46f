-- Where the dead letters of a Pub/Sub subscription would go.  Subscriptions refer to a
-- dead-letter topic by name, but to their own topic by id: a topic that is deleted and
-- created again receives dead letters, and has lost its subscriptions.

local DeadLetterTopic = ...
local Catalog, Context = require('pubsub.catalog'), require('lib.context')
local Publish, Sub = require('pubsub.publish'), require('pubsub.sub')
local call, find = redis.call, string.find

local SEARCHED_SUBSCRIPTIONS = 100
local SUBSCRIPTION_COST = 512   -- of Context.WORK


-- Returns the name of a subscription's dead-letter topic, if it passes dead letters on.
-- A filter that tests the attributes of dead letters is assumed to prevent a loop.
local function next_topic(root, subscription_id)
    local name, filter = unpack(call('HMGET', Sub.sub(root, subscription_id), 'dlq', 'filter'))

    return name ~= '' and name ~= '-'
           and not find(filter or '', 'CloudPubSubDeadLetterSource', 1, true) and name
end


-- Searches breadth first, so that the limit hides only long or wide loops.
local function leads_back(root, first_id, own_id)
    local topic_ids, is_seen = { first_id }, { [first_id] = true }
    local remaining = SEARCHED_SUBSCRIPTIONS

    for _, topic_id in ipairs(topic_ids) do
        local ids = Catalog.fan_ids(root, 'subscription', topic_id)

        Context.work = Context.work + #ids * SUBSCRIPTION_COST

        for _, id in ipairs(ids) do
            local name = next_topic(root, id)
            local target = name and Catalog.resource_id(root, 'topic', name)

            remaining = remaining - 1

            if target == own_id or remaining == 0 then
                return target == own_id
            end

            if target and not is_seen[target] then
                is_seen[target], topic_ids[#topic_ids + 1] = true, target
            end
        end
    end

    return false
end


-- Returns nothing if the subscription has no dead-letter topic, or is detached.
function DeadLetterTopic.inspect(plan)
    if plan.dlq == '' or plan.dlq == '-' or plan.is_x then
        return
    end

    local root = plan.root
    local id = Catalog.resource_id(root, 'topic', plan.dlq)
    local topic = id and Publish.read_topic(root, id)
    local own_id = call('HGET', Sub.sub(root, plan.q), 't')

    return { name = plan.dlq, is_deleted = not id,
             keeps_nothing = topic and not (topic.fan[1] or topic.log),
             is_loop = topic and own_id and next_topic(root, plan.q)
                       and (id == own_id or leads_back(root, id, own_id)) }
end
