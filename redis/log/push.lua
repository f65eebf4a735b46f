-- Logs: pushes.

local LogPush = ...
local Lib, Append = require('lib.lib'), require('log.append')
local Combine, Convert = require('log.combine'), require('log.convert')
local LogDue, Ids = require('log.due'), require('log.ids')
local Lane, Log = require('log.lane'), require('log.log')
local LogMemory, PushArgs = require('log.memory'), require('log.push_args')
local LogQueue, Wake = require('log.queue'), require('log.wake')
local Context, Quota = require('lib.context'), require('lib.quota')
local Lifetime = require('lib.lifetime')
local new_list, hset, call = Lib.new_list, Lib.hset, redis.call

local MESSAGE_OVERHEAD = 200    -- bytes, in the id index and the segment hash
local LANE_MEMORY = 512         -- bytes


-- Gives each append its partition, and numbers the new ones.
local function find_partitions(log)
    local appends, names = log.pushes, log.names
    local partitions = Lane.lanes_named(log, names)

    for index = 1, #names do
        if partitions[index] then
            log.old = true
        else
            LogMemory.will_write(log.c, LANE_MEMORY + 2 * #names[index])
            Log.set(log, 'lanes', log.lanes + 1)
            partitions[index] = {
                l = Convert.digits[log.lanes], next = 1, head = 1, seg = 1,
                last = 0, act = 0, since = 0, own = 0, runs = 0,
                name = names[index], new = true }
        end
    end

    for index = 1, #appends do
        local append = appends[index]

        append.lane = partitions[append.lane]
    end
end


-- Keys of a wrong type fail here.  The segments of the first queue that is
-- written, if it is there, are the first thing to be written at all.
local function check(t, first)
    local p, w = t.p, t.write

    if t.new or not first then
        call('HLEN', p.segments)
    end

    if not t.old then
        call('HLEN', p.records)
    end

    if not w.looked then
        call('HLEN', p.index .. ':' .. Convert.digits[t.iw])
    end

    if w.runs and not w.probed then
        call('ZCARD', p.runs .. ':' .. Convert.digits[t.iw])
    end

    if w.noted then
        call('ZCARD', p.noted)
    end

    if w.oldest then
        call('ZCARD', p.oldest)
    end

    if w.times then
        call('ZCARD', p.times)
    end
end


-- Quota.admit() for the planned pushes.  Duplicates always pass.
function LogPush.admit(context)
    local messages, new_logs = 0, 0

    for _, log in ipairs(context.list) do
        messages = messages + log.stored
        new_logs = new_logs + (log.new and 1 or 0)
    end

    local bytes = context.planned + messages * MESSAGE_OVERHEAD

    if new_logs > 0 then
        return Quota.admit_resources(context.root, new_logs, bytes)
    end

    return messages > 0 and Quota.admit(context.root, bytes)
end


-- Assigns offsets to pushes, which are lists of appends, and replaces each
-- append with its part of the reply.
local function decide(context, pushes)
    local logs = context.list

    for index = 1, #logs do
        if logs[index].pushes then
            find_partitions(logs[index])
            Ids.name_ids(logs[index])
            Append.append(logs[index])
        end
    end

    for number = 1, #pushes do
        local appends = pushes[number]

        for index = 1, #appends do
            appends[index] = appends[index].reply
        end
    end

    -- a failed first write would also fail the requests for other logs
    local first = not (context.combined and logs[2])

    for index = 1, #logs do
        if logs[index].write then
            check(logs[index], first)
            first = first and logs[index].stored == 0
        end
    end
end


-- Plans the push of a transaction, from args[at] on.  Returns its reply and
-- the next index, or nothing and an error.
function LogPush.plan_push(context, args, at)
    local reply, following = PushArgs.read_push(context, args, at)

    if reply then
        decide(context, { reply })
    end

    -- the transaction's acks must see the appended messages
    for _, log in ipairs(context.list) do
        for _, partition in ipairs(log.write and log.write.changed or {}) do
            log.lane_of[partition.l] = partition
        end
    end

    return reply, following
end


local function plan_requests(context, requests)
    local replies = new_list(#requests)

    for index = 1, #requests do
        local appends, failure = PushArgs.read_push(context, requests[index], 1)

        if not appends then
            return nil, failure
        end

        for number = 1, requests[index].arrived and #appends or 0 do
            appends[number].arrived = requests[index].arrived
        end

        replies[index] = appends
    end

    decide(context, replies)

    local rejection = Context.limit and LogPush.admit(context)

    if rejection then
        return nil, rejection
    end

    return replies
end


local function write_partitions(key, partitions)
    for index = 1, #partitions do
        local partition = partitions[index]

        hset[index * 2 - 1] = partition.l
        hset[index * 2] = Lane.lane_text(partition)
    end

    Log.many('HSET', key, hset, #partitions * 2)
end


local function store(command, key, list)
    if list then
        Log.many(command, key, list, #list)
    end
end


local function write_runs(t, w)
    local key = t.p.runs .. ':' .. Convert.digits[t.iw]

    store('ZADD', key, w.runs)

    if t.ir ~= t.iw then
        Ids.expire(t.p, key)
        Log.set(t, 'ir', t.iw)
    end
end


local function write(t)
    local p, w = t.p, t.write
    local key = p.index .. ':' .. Convert.digits[t.iw]

    if t.new then
        Log.make(t)
    end

    if t.stored == 0 then
        return
    end

    store('HSET', p.segments, w.segments)
    write_partitions(p.records, w.changed)
    store('HSET', p.lanes, w.lanes)
    store('ZADD', p.noted, w.noted)
    store('ZADD', p.oldest, w.oldest)
    store('ZADD', p.times, w.times)

    if t.turned and t.over[1] then
        Lifetime.delete(p.root, unpack(t.over))
    end

    Log.many('HSET', key, w.index, w.index.n)
    if w.runs then
        write_runs(t, w)
    end

    -- the queue's maintenance is due before the window's deadline
    if t.turned then
        Ids.expire(p, key)
        LogQueue.due_at(t, t.c.now + p.span)
    end

    if w.oldest and p.age + p.cret > 0 then
        LogQueue.due_at(t, LogDue.soonest(p, tonumber(w.oldest[1])))
    end

    t.big, t.last, t.n = w.big, w.last, t.n + t.stored
    Log.set(t, 'pushed', t.pushed + t.stored)
    Log.write_numbers(t)
    Wake.wake(t, w.changed)
end


-- Writes what was decided.
function LogPush.write_push(c)
    for i = 1, #c.list do
        if c.list[i].write then
            write(c.list[i])
        end
    end
end


-- log_push: appends messages to lanes; all or nothing.  Queues and lanes
-- that are not there are made.
-- Arguments: how many queues, for each of them name, Q and UUID
-- (the last two are used where it is to be made); how many groups, for each
-- of them: number of the queue (from 1), lane, how many messages, flags (1:
-- they are sealed; 2: their ids were made for this call, none can be known;
-- 4: their ids rise) and after these in lines the lowest and the highest id
-- of all, or where they rise of each segment; then segments till these
-- messages are there: the hashes of its ids, what it begins with, and the
-- rest or nothing.  A segment keeps its timestamp if possible.
-- A lane is in one group, and ids in a group differ.  Reply: for each group
-- "Q:l:ms:start", and " i:offset:ms" for each message that was pushed before
-- (i from 0); the others have offsets from start on, in order, and ms.
-- Errors: SEAL i (number of a queue), IDTAKEN (a new queue's Q), FULL,
-- PROJECTLIMIT.
-- Cost: O(n), or O(n * log runs) where ids are among others that rose, and
-- O(log lanes) for each lane.
LogPush.log_push = Combine.combined(plan_requests, LogPush.write_push)
