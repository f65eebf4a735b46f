-- Queues as the SQS API sees them, with stored-only attributes and tags: the
-- fields "a:NAME" and "t:KEY" of the settings hash.
--
-- In arguments and replies, "metadata" is two lists, attributes and tags.  Each
-- is a count followed by that many pairs of name and value.

local SqsQueue = ...
local Lib, Report = require('lib.lib'), require('lib.report')
local Memory = require('lib.memory')
local Count, Keys = require('queue.count'), require('queue.keys')
local Queue, Records = require('queue.queue'), require('queue.records')
local Deduplication = require('queue.deduplication')
local append_pair, call, format = Lib.append_pair, redis.call, string.format
local match, sub = string.match, string.sub

local ATTRIBUTE, TAG = 'a:', 't:'
local MAX_TAGS = 50


-- Returns the metadata as a map of hash fields, and the other arguments.
local function split_metadata(args)
    local fields, position = {}, 1

    for _, prefix in ipairs({ ATTRIBUTE, TAG }) do
        local count = tonumber(match(args[position] or '', '^%d+$'))

        if not count or position + 2 * count > #args then
            return
        end

        for index = position + 1, position + 2 * count, 2 do
            fields[prefix .. args[index]] = args[index + 1]
        end

        position = position + 2 * count + 1
    end

    return fields, { unpack(args, position) }
end


-- Returns the sorted names in a map of hash fields that have this prefix.
local function names_with(prefix, fields)
    local names = {}

    for field in pairs(fields) do
        if sub(field, 1, #prefix) == prefix then
            names[#names + 1] = sub(field, #prefix + 1)
        end
    end

    table.sort(names, Lib.before)

    return names
end


local function check_tag_count(plan, changes)
    local fields = plan and Lib.by_name(call('HGETALL', plan.settings)) or {}

    for field, value in pairs(changes) do
        fields[field] = value
    end

    local count = #names_with(TAG, fields)

    if count > MAX_TAGS then
        Report.fail('LIMIT', format('The queue would have %d tags, but at most '
                                    .. '%d are allowed. Remove some first.',
                                    count, MAX_TAGS))
    end
end


-- sqs_create, sqs_update, sqs_tag: queue_create, queue_update and queue_get
-- that also store metadata, all or none.  An empty attribute is removed.
-- Errors are those of the wrapped function, and LIMIT (too many tags).
-- Cost: O(tags log tags) more.
local function with_metadata_write(name, wrapped)
    return function(root, args)
        local fields, rest = split_metadata(args)

        if not fields then
            return Report.wrong(name)
        end

        local plan = wrapped ~= Queue.queue_create
                     and Queue.find_settings(root, rest[1])

        check_tag_count(plan, fields)

        for field, value in pairs(plan and fields or {}) do
            Memory.require_settings(call('HGET', plan.settings, field), value)
        end

        local reply = wrapped(root, rest)

        if reply.err then
            return reply
        end

        local queue_id = reply[1]

        for field, value in pairs(fields) do
            if value == '' and sub(field, 1, #ATTRIBUTE) == ATTRIBUTE then
                call('HDEL', Keys.queue(root, queue_id), field)
            else
                call('HSET', Keys.queue(root, queue_id), field, value)
            end
        end

        Records.apply_deduplication_scope(root, queue_id)

        return reply
    end
end

SqsQueue.sqs_create = with_metadata_write('sqs_create', Queue.queue_create)
SqsQueue.sqs_update = with_metadata_write('sqs_update', Queue.queue_update)
SqsQueue.sqs_tag = with_metadata_write('sqs_tag', Queue.queue_get)


-- sqs_get, sqs_count: queue_get and queue_count with metadata.
-- length counts the columns of the wrapped function's reply.  Errors: NOQUEUE.
-- Cost: O(tags log tags) more.
local function with_metadata_read(wrapped)
    return function(root, args)
        local queue = wrapped(root, args)

        if queue.err then
            return queue
        end

        local plan = Records.find_plan(root, args[1])
        local fields = Lib.by_name(call('HGETALL', plan.settings))
        local target = plan.dlq ~= '' and Records.load_settings(root, plan.dlq)
        local reply = { #queue, unpack(queue) }

        reply[#reply + 1] = target and target.name or ''

        for _, prefix in ipairs({ ATTRIBUTE, TAG }) do
            local keys = names_with(prefix, fields)

            reply[#reply + 1] = #keys

            for _, key in ipairs(keys) do
                append_pair(reply, key, fields[prefix .. key])
            end
        end

        return reply
    end
end

SqsQueue.sqs_get = with_metadata_read(Queue.queue_get)
SqsQueue.sqs_count = with_metadata_read(Queue.with_settings(
    function(root, _, plan, settings) return (Count.reply(root, plan, settings)) end))


-- sqs_untag: removes tags; they need not exist.
-- Errors: NOQUEUE.
-- Cost: O(keys).
SqsQueue.sqs_untag = Queue.with_settings(function(_, args, plan)
    for index = 2, #args do
        call('HDEL', plan.settings, TAG .. args[index])
    end

    return 1
end)


-- sqs_purge: queue_purge that also drops the deduplication windows.
-- Errors: NOQUEUE.
-- Cost: O(1).
SqsQueue.sqs_purge = Queue.with_settings(function(root, args, plan)
    Queue.queue_purge(root, args)

    local current = call('HGET', plan.hot, 'dw')

    if current then
        local prefix = root .. ':i:' .. plan.q .. ':'

        call('UNLINK', prefix .. current, prefix .. Lib.text(current - 1))
    else
        Deduplication.forget(plan)
    end

    return 1
end)
