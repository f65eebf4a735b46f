-- Pub/Sub: the publish function and its limits.

local PublishCall = ...
local Coalesce, Context = require('lib.coalesce'), require('lib.context')
local Lib, Memory = require('lib.lib'), require('lib.memory')
local Report, Catalog = require('lib.report'), require('pubsub.catalog')
local Publish = require('pubsub.publish')
local Quota = require('lib.quota')
local DefaultLimit = require('lib.default_limit')
local find, format, match = string.find, string.format, string.match
local floor = math.floor

local FANOUT = 20000            -- copies that a call makes, after filters,
local BYTES = 1073741824        -- and the bytes of their bodies
local STEPS_PER_COPY = 100      -- filter steps that the limit allows for each copy


-- The advice ignores filters, so that it holds for any messages.
local function check_fanout(amount, unit, targets, stored, limit, directive)
    if stored > limit then
        Report.fail('LIMIT', format('Publishing %.0f %s to %d subscriptions and '
            .. 'snapshots would store %.0f %s, which exceeds the fan-out limit of '
            .. '%.0f %s (%s). Publish at most %.0f %s per request.', amount, unit,
            targets, stored, unit, limit, unit, directive, floor(limit / targets), unit))
    end
end


-- Filters that match nothing make no copies, but could block Redis for seconds.
local function check_filters(messages, steps, limit)
    if messages * steps > limit then
        Report.fail('LIMIT', format('Filtering %.0f messages would take %.0f steps, '
            .. 'which exceeds the limit of %.0f (%d times queues_pubsub_max_fanout). '
            .. 'Publish at most %.0f messages per request.', messages, messages * steps,
            limit, STEPS_PER_COPY, floor(limit / steps)))
    end
end


-- topic_publish: appends messages to all subscriptions of a topic whose filters
-- they pass, all or none.
-- Arguments: name, then per message its body and meta: empty, or
-- AT:LEN:KEY: where the text of its attributes' object begins in the body, from
-- 1 (0: it has none), the bytes of it, and the ordering key.  An optional last
-- argument "MESSAGES BYTES" sets the fan-out limits.  Reply: the id of the first
-- one, ms-n; those of the others follow by n.  Errors: NOTOPIC, LIMIT, FULL,
-- PROJECTLIMIT.
-- Cost: O(messages * subscriptions).
local function publish(root, args)
    local t = Catalog.resource_id(root, 'topic', args[1])

    if not t then
        return Catalog.missing('topic')
    end

    local topic = Publish.read_topic(root, t)
                  or Report.fail('DAMAGED', Catalog.lost_record('topic', args[1]))
    local max_messages, max_bytes = match(args[#args], '^(%d+) (%d+)$')
    local n, list, bytes = #args - (max_messages and 1 or 0), {}, 0
    local targets = #topic.fan

    if n < 3 or n % 2 == 0 or n > 2 * Lib.BATCH + 1 then
        return Report.wrong('topic_publish')
    end

    for i = 2, n, 2 do
        local body, meta = args[i], args[i + 1]

        if meta ~= '' and not find(meta, '^%d+:%d+:') then
            return Report.wrong('topic_publish')
        end

        list[i / 2] = { body = body, meta = meta }
        bytes = bytes + #body
    end

    max_messages, max_bytes = tonumber(max_messages) or FANOUT, tonumber(max_bytes) or BYTES

    -- Copies are counted only if an upper bound does not fit.
    if #list * targets > max_messages or bytes * targets > max_bytes then
        check_filters(#list, Publish.filter_steps(root, topic), STEPS_PER_COPY * max_messages)

        local copies, copied_bytes = Publish.count_copies(root, topic, list)

        check_fanout(#list, 'messages', targets, copies, max_messages,
                     'queues_pubsub_max_fanout')
        check_fanout(bytes, 'bytes', targets, copied_bytes, max_bytes,
                     'queues_pubsub_max_fanout_size')
    end

    local bound = (targets + 1) * (bytes + #list * Publish.COPY_OVERHEAD)

    if bound > Memory.SMALL_WRITE and bound > Memory.free_memory(1) then
        Memory.require_memory(Publish.fanout_bytes(root, topic, list),
                              'Each subscription stores its own copy. Publish '
                              .. 'less per request or raise the limit.')
    end

    DefaultLimit.expect(bound)

    local stored = Context.limit and Publish.fanout_bytes(root, topic, list)
    local rejection = stored and stored > 0 and Quota.admit(root, stored)

    if rejection then
        return rejection
    end

    Context.work = Context.work + bound  -- bounds a coalesced call

    return Publish.publish(root, topic, list)
end

PublishCall.topic_publish = Coalesce.each_request(publish)
