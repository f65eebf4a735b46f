-- Logs: detects lost keys and restores them.
--
-- A push or pop counts the log's keys with one EXISTS.  The full check runs if
-- that count changes, and every INTERVAL, because another log may have
-- recreated a lost key with only part of its content.
--
-- The result of each lost key:
--
--     lm                  The gap is skipped and reported.  Its ids still count
--                         as duplicates.
--     ld                  Stored messages are skipped, but use memory until the
--                         log is deleted.  Partitions get new ids.
--     lh                  Rebuilt, with counts extrapolated beyond 10,000
--                         partitions.  Deduplication may restart.
--     lq                  Rebuilt with a new id and createdAt.  retryDelay and
--                         the options that have no effect are lost.
--     lp, la, lo, lK, lX  Rebuilt in steps.  Until lp is complete, a push can
--                         create a second partition with the same name.
--     lk                  The dead letters are lost.
--     lg, lc              Retained messages are redelivered.
--     lr, ll              Restored when used, as are the indexes of labels and
--                         groups
--     ln                  Logs in the maintenance schedule are recovered.
--                         Others restart empty, and leave their keys behind.
--     others              Not detected.  Calls work without that data.

local LogRepair = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Project, LogDead = require('lib.project'), require('log.dead')
local Lane, Log = require('log.lane'), require('log.log')
local LogQueue, Recover = require('log.queue'), require('log.recover')
local Wake = require('log.wake')
local call, try, find = redis.call, redis.pcall, string.find
local format, max = string.format, math.max

local INTERVAL = 10000      -- ms
local CACHED = 5000         -- most logs and groups that are remembered
local PER_CALL = 100        -- logs of one call that are checked
local BATCH = 500            -- lanes or dead letters reindexed per call

-- state hash key -> result of the last full check
local checked, nchecked = {}, 0


local function missing(key)
    return call('EXISTS', key) == 0
end


-- Adds a name to a project index.  Returns whether it was missing.
local function enlist(key, name)
    return not try('ZSCORE', key, name) and call('ZADD', key, '0', name) > 0
end


local function restore_state(log)
    local plan = log.p

    call('HSET', plan.hot, 's', plan.s, 'tr', call('HLEN', plan.traces))
    log.set, log.recovered = true, nil
    Log.write_numbers(log)

    -- the flags of waiting pops are lost too
    Project.hint(plan.root, plan.q)
    Project.hint(plan.root, 'd')
end


-- The state hash has every option that has an effect, except retryDelay.
local function restore_settings(log, space, task)
    local plan = log.p
    local uuid = redis.sha1hex(plan.q):gsub(
        '^(........)(....)(...)(...)(............).*', '%1-%2-4%3-8%4-%5')
    local options = cjson.encode({
        leaseTime = plan.lease, retryLimit = plan.retry,
        delayedProcessing = plan.delay / 1000,
        windowBuffer = plan.window / 1000,
        retentionEnabled = plan.ret + plan.cret > 0,
        retentionSeconds = plan.ret / 1000,
        completedRetentionSeconds = plan.cret / 1000,
        maxWaitTimeSeconds = plan.maxwait / 1000,
        dedupWindowSeconds = plan.dedup / 1000,
        minPopWaitTime = plan.minpop, deadLetterQueue = plan.dlq,
        dlqAfterMaxRetries = plan.dlq, encryptionEnabled = plan.sealed == '1'
    })

    call('HSET', Log.settings(plan.root, plan.q), 'v', Lib.SCHEMA,
         'id', uuid, 'name', plan.name, 'ns', space, 'task', task,
         'ct', log.c.text, 'opt', options)
    Recover.lost(plan.name, 'settings; rebuilding them')
end


-- Appends the project indexes that name the log to keys.
local function restore_listings(plan, space, task, keys)
    local root, name = plan.root, plan.name
    local lost = try('HSETNX', Log.names(root), name, plan.q) == 1

    local function expect(key, member)
        keys[#keys + 1] = key
        lost = enlist(key, member) or lost
    end

    expect(Log.listing(root), name)

    if space ~= '' then
        expect(Log.of_space(root, space), name)
        expect(LogQueue.spaces(root), space)
    end

    if task ~= '' then
        expect(Log.of_task(root, task), name)
        expect(LogQueue.tasks(root), task)
    end

    if lost then
        Recover.lost(name, 'entry in a project index; restoring it')
        Project.hint(root, 'd')
        checked, nchecked = {}, 0       -- other logs share these keys
    end
end


-- Without lane records no segment can be found.  Partitions start again
-- under new numbers; the old segments stay until the log is deleted.
local function abandon_lanes(log)
    local plan = log.p

    for _, group in ipairs(Lane.groups_of(log)) do
        Lane.set_passed(group, max(0, log.pushed - group.base))
        Lane.write_group(log, group)
        call('UNLINK', group.ready)
    end

    Recover.lost(plan.name, format('partition records; skipped %.0f messages',
                                   log.n))
    call('UNLINK', plan.lanes, plan.noted, plan.oldest, plan.times)
    Log.set(log, 'n', 0)
    Log.write_numbers(log)
end


local function reindex_lane(log, number)
    local plan = log.p
    local lane = Lane.read_many(plan, { number })[1]

    if not lane then
        return
    end

    -- a new activity number makes every group inspect the lane
    Log.set(log, 'act', log.act + 1)
    lane.act = log.act
    call('ZADD', plan.noted, Lib.text(lane.act), number)
    call('HSET', plan.records, number, Lane.lane_text(lane))
    call('HSETNX', plan.lanes, lane.name, number)

    if lane.head < lane.next then
        call('ZADD', plan.oldest, 'NX', Lib.text(lane.created), number)
    end
end


local function reindex_dead_letter(log, number)
    local plan = log.p
    local row = LogDead.dead_rows(log, { number }, 0)[1]

    if not row then
        return
    end

    local field = row.l .. ':' .. row.id
    local others = call('HGET', plan.row_of, field)

    if not (others and find(' ' .. others .. ' ', ' ' .. number .. ' ')) then
        call('HSET', plan.row_of, field,
             others and number .. ' ' .. others or number)
    end

    call('ZADD', plan.rows, number, number)
    Context.spend(#row.payload)
end


-- One step of reindexing, from the highest number down.  A field of the
-- state hash holds the position.  Returns whether more remains.
local function reindex(log, field, number, handler)
    if not number then
        return false
    end

    local stop = max(0, number - BATCH)

    while number > stop and not Context.spent() do
        handler(log, Lib.text(number))
        number = number - 1
    end

    Log.write_numbers(log)
    Wake.wake(log)

    if number == 0 then
        call('HDEL', log.p.hot, field)
        return false
    end

    call('HSET', log.p.hot, field, Lib.text(number))
    LogQueue.due_at(log, log.c.now)

    return true
end


local function check_lanes(log, position)
    local plan = log.p
    local count, noted = try('HLEN', plan.records), try('ZCARD', plan.noted)

    if not (tonumber(count) and tonumber(noted)) then
        return false            -- a key of a wrong type fails where it is used
    end

    if count == 0 and noted > 0 then
        abandon_lanes(log)

    elseif count > 0 and not position
        and (noted < count or missing(plan.lanes)
             or (log.n > 0 and missing(plan.oldest)
                 and plan.age + plan.cret > 0 and count == log.lanes))
    then
        Recover.lost(plan.name, 'partition index; rebuilding it')
        position = log.lanes
    end

    return reindex(log, 'rl', position, reindex_lane)
end


local function check_dead_letters(log, position)
    local plan = log.p
    local present = call('EXISTS', plan.dead, plan.rows, plan.row_of)

    if present == 2 and missing(plan.dead) then
        Recover.lost(plan.name, 'dead letters')
        LogDead.purge_dead(log)

    elseif present == 2 and not position then
        Recover.lost(plan.name, 'dead-letter index; rebuilding it')
        position = log.dead
    end

    return reindex(log, 'rd', position, reindex_dead_letter)
end


-- Checks and repairs a log before a call changes it.  Returns false if its
-- name belongs to another log.  Sets log.repairing if more steps remain.
function LogRepair.repair(log)
    local plan, now = log.p, log.c.now
    local cached = checked[plan.hot]

    if not log.recovered
        and (#log.c.list > PER_CALL
             or (cached and now < cached.expires
                 and now >= cached.expires - 2 * INTERVAL   -- clock went back
                 and call('EXISTS', unpack(cached.keys)) == cached.count))
    then
        return true
    end

    local owner = try('HGET', Log.names(plan.root), plan.name)

    if type(owner) == 'string' and owner ~= plan.q then
        return false
    end

    local space, task = Recover.labels_of(plan)
    local keys = { Log.settings(plan.root, plan.q), Log.names(plan.root),
                   LogQueue.groups(plan.root), plan.lanes, plan.records,
                   plan.noted, plan.oldest, plan.dead, plan.rows,
                   plan.row_of }

    if log.recovered then
        restore_state(log)
    elseif missing(keys[1]) then
        restore_settings(log, space, task)
    end

    restore_listings(plan, space, task, keys)

    local positions = call('HMGET', plan.hot, 'rl', 'rd')

    log.repairing = check_lanes(log, tonumber(positions[1]))
                    or check_dead_letters(log, tonumber(positions[2]))

    if nchecked >= CACHED then
        checked, nchecked = {}, 0
    end

    nchecked = nchecked + 1
    checked[plan.hot] = { keys = keys, count = call('EXISTS', unpack(keys)),
                          expires = log.repairing and 0 or now + INTERVAL,
                          groups = {} }

    return true
end


-- Restores a group's entries in the project indexes, once per full check.
function LogRepair.repair_group(log, name)
    local plan = log.p
    local cached = checked[plan.hot]

    if not cached or cached.groups[name] then
        return
    end

    local lost = enlist(Log.of_group(plan.root, name), plan.name)

    if enlist(LogQueue.groups(plan.root), name) or lost then
        Recover.lost(plan.name, format('entry in the index of %s; restoring it',
                                       Recover.group_label(name)))
    end

    cached.groups[name], nchecked = true, nchecked + 1
end
