-- Remembers the values that queues_queue has set, to find those that still apply
-- after their parameter was removed.
--
-- Each is a field of the queue's settings hash: "dq:FIELD" for the queue, and
-- "ds:FIELD" for its push subscription.  It counts only while the setting has that
-- value, so a change through any API ends it.
--
-- The field dk marks a queue whose retention has been checked: see raise_retention().

local Declared = ...
local Keys, Records = require('queue.keys'), require('queue.records')
local Queue = require('queue.queue')
local call, match = redis.call, string.match

-- The parts that nginx.conf sets: a rate without its burst, and a retry policy's delays.
local DECLARED_PART = { rl = '^%d*,?%d*', rp = '^%S*' }

local SHORT_DEFAULT = '345600'      -- seconds


-- Returns false if the setting is absent or has its default.
local function custom_value(key, setting)
    local field = setting.field
    local value = key and call('HGET', key, field)

    -- The raw format allows only one batch size.
    if not value or field == 'bs' and call('HGET', key, 'fm') == 'raw' then
        return false
    end

    return value ~= setting.initial and match(value, DECLARED_PART[field] or '.*')
end


-- A queue can be stored with the default of an archive, of SQS or of an earlier release.
-- It gets its declaration's default only once, so that a later choice of 4 days lasts.
local function raise_retention(queue, setting)
    if setting.initial ~= SHORT_DEFAULT and call('HSETNX', queue.settings, 'dk', '1') == 1
        and not setting.is_declared and call('HGET', queue.settings, 'ret') == SHORT_DEFAULT
    then
        Queue.queue_update(queue.root, { 'q' .. queue.q, 'ret', setting.initial })
    end
end


-- queue_declared: records the settings that a declaration has just applied, and
-- returns the indexes of the others that still have a recorded value.
-- Errors: NOQUEUE.
-- Cost: O(settings).
Declared.queue_declared = Records.with_plan(function(root, args, queue)
    local id = call('HGET', Keys.subscriptions(root), queue.q)
    local keys = { q = queue.settings, s = id and Keys.subscription(root, id) }
    local removed = {}

    for _, setting in ipairs(args.settings) do
        if setting.field == 'ret' then
            raise_retention(queue, setting)
        end

        local field = 'd' .. setting.owner .. ':' .. setting.field
        local recorded = call('HGET', queue.settings, field)
        local value = (recorded or setting.is_declared)
                      and custom_value(keys[setting.owner], setting)

        if value and setting.is_declared then
            call('HSET', queue.settings, field, value)
        elseif value and value == recorded then
            removed[#removed + 1] = setting.index
        elseif recorded then
            call('HDEL', queue.settings, field)
        end
    end

    return removed
end)
