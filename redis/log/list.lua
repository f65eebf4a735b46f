-- Logs: what there is.

local LogList = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Report, Group = require('lib.report'), require('log.group')
local Lane, Log = require('log.lane'), require('log.log')
local LogQueue, Recover = require('log.queue'), require('log.recover')
local Page = require('lib.page')
local call, table_remove, min = redis.call, table.remove, math.min
local match = string.match

local PAGE = 100            -- labels of a call
local LANES = 1000          -- lanes of a call
local DEAD = 1000           -- most dead letters that are counted by partition
local SUM = 1000            -- queues over which a call sums
local MODE = '__QUEUE_MODE__'


-- How many messages the queue mode has not consumed; empty where nobody has
-- used it.
local function mode_lag(t)
    local g = Lane.group_named(t, MODE)

    return g and Group.lag(t, g) or ''
end


-- How many messages the queue mode has leased; empty if the call would read
-- over 1,000 cursors.  Leased and delayed partitions have future scores.
local function mode_leased(log)
    local context, group = log.c, Lane.group_named(log, MODE)
    local future, leased = '(' .. context.text, 0
    local count = group and call('ZCOUNT', group.ready, future, '+inf') or 0
    local cursors_read = (context.cursors_read or 0) + count

    if count == 0 then
        return 0
    elseif cursors_read > LANES then
        return ''
    end

    local numbers = call('ZRANGEBYSCORE', group.ready, future, '+inf')

    for _, entry in ipairs(Group.group_lanes(log, group, numbers)) do
        leased = leased + Lane.count_leased(entry.lane, entry.cur, context.now)
    end

    context.cursors_read = cursors_read

    return leased
end


-- Returns a table of partition number → dead letters, or nothing if the log has
-- too many to count.
local function dead_by_partition(log)
    if call('ZCARD', log.p.rows) > DEAD then
        return
    end

    local index, counts = call('HGETALL', log.p.row_of), {}

    for i = 1, #index, 2 do
        local number = match(index[i], '^%d+')

        counts[number] = (counts[number] or 0) + #Lib.matches(index[i + 1], '%d+')
    end

    return counts
end


-- Appends the columns that log_get and log_queues share.
local function append_log(out, t, with_options)
    local p = t.p
    local s = Lib.read_record(Log.settings(p.root, p.q),
        { 'id', 'ns', 'task', 'ct', with_options and 'opt' })

    Log.numbers(t)
    Lib.append(out, p.q, s.id or '', s.ns or '', s.task or '', s.ct or 0)

    if with_options then
        out[#out + 1] = s.opt or ''
    end

    return Lib.append(out, t.n, t.pushed, t.lanes, call('HLEN', p.groups),
                      call('ZCARD', p.rows))
end


-- log_get: a queue.
-- pushed counts all messages ever.  lag is that of the queue mode, or empty if
-- it was never used.  leased is empty if it is unknown.  Errors: NOQUEUE.
-- Cost: O(1000).
LogList.log_get = Log.with_log(function(_, _, t)
    return Lib.append(append_log({}, t, true), t.last, t.p.s, mode_lag(t),
                      mode_leased(t))
end)


-- log_lanes: lanes of a queue, in the order in which they came.
-- At most 1,000.  newest and oldest are message timestamps.  committed,
-- lease_deadline and leased are those of the queue mode, which has passed the
-- messages before its start.  dead_letters is empty if it is unknown.
-- Errors: NOQUEUE.
-- Cost: O(limit + 1000).
LogList.log_lanes = Log.with_log(function(_, args, t)
    local offset, now = args.offset, t.c.now
    local out, ls = { t.p.q, now, t.lanes }, {}

    for l = offset + 1, min(t.lanes, offset + min(args.limit, LANES)) do
        ls[#ls + 1] = Lib.text(l)
    end

    local lanes, mode = Lane.read_many(t.p, ls), Lane.group_named(t, MODE)
    local firsts = Lib.call_with('ZMSCORE', t.p.oldest, ls)
    local cursors = mode and Log.many('HMGET', mode.cursors, ls, #ls) or {}
    local dead = dead_by_partition(t)

    for i, lane in ipairs(lanes) do
        local cur = cursors[i] and Lane.cursor(cursors[i])

        if lane then
            local first = mode and mode.mode == 't'
                          and Group.first_pending(t, mode, lane, cur)

            Lib.append(out, lane.l, lane.name, Lib.text(lane.created),
                       lane.head, lane.next, lane.last,
                       lane.head < lane.next and firsts[i] or '',
                       cur and cur.committed or first and first - 1 or '',
                       cur and Lane.is_leased(cur, now) and cur.expiry or '',
                       Lane.count_leased(lane, cur, now),
                       dead and (dead[lane.l] or 0) or '')
        end
    end

    return out
end)


-- log_queues: the queues of these names that exist, as in log_get.
-- Cost: O(names + 1000).
function LogList.log_queues(root, args)
    local c, names, out = Log.call(root), args.names, {}

    for i = 1, #names do
        local t = Log.listed(c, names[i])

        if t then
            out[#out + 1] = names[i]
            Lib.append(append_log(out, t), mode_lag(t), mode_leased(t))
        end
    end

    return out
end


-- Sums over the queues of some names.
local function sum(c, names)
    local s = { queues = 0, lanes = 0, n = 0, pushed = 0, dead = 0, lag = 0,
                groups = 0 }

    for i = 1, #names do
        local t = Log.listed(c, names[i])

        if t then
            local lag = mode_lag(t)

            s.queues, s.lanes = s.queues + 1, s.lanes + t.lanes
            s.n, s.pushed = s.n + t.n, s.pushed + t.pushed
            s.dead = s.dead + call('ZCARD', t.p.rows)
            s.groups = s.groups + call('HLEN', t.p.groups)
            s.lag = s.lag + (lag == '' and t.n or lag)
        end
    end

    return s
end


-- log_labels: the namespaces or tasks of a project, in order.
-- label N selects namespaces, T tasks; at most 100.  pending is the lag of the
-- queue mode.  The sums cover at most 1,000 queues per call.
-- Cost: O(limit + 1000).
function LogList.log_labels(root, args)
    local c, limit, left = Log.call(root), min(args.limit, PAGE), SUM
    local of = args.label == 'N' and Log.of_space or Log.of_task
    local labels = Page.after(args.label == 'N' and LogQueue.spaces(root)
                              or LogQueue.tasks(root), args.after, limit + 1)
    local out = { labels[limit + 1] and 1 or 0 }

    for i = 1, min(limit, #labels) do
        local key = of(root, labels[i])
        local names = left > 0 and Page.after(key, '', left) or {}
        local s = sum(c, names)

        left = left - #names
        Lib.append(out, labels[i], call('ZCARD', key), s.lanes, s.n, s.lag)
    end

    return out
end


-- Like mode_leased(), for the logs of some names.
local function sum_leased(context, names)
    local total = 0

    for _, name in ipairs(names) do
        local log = Log.listed(context, name)
        local leased = log and mode_leased(log) or 0

        if leased == '' then
            return ''
        end

        total = total + leased
    end

    return total
end


-- log_overview: sums over the queues of a project, 1,000 in a call.
-- next continues the sums, and is empty at the end.  namespaces and tasks count
-- the whole project.  leased is empty if it is unknown.
-- Cost: O(1000).
function LogList.log_overview(root, args)
    local c = Log.call(root)
    local names = Recover.names_after(root, args.after, SUM + 1)
    local more = table_remove(names, SUM + 1)
    local s = sum(c, names)

    return { more and names[SUM] or '', s.queues, s.lanes, s.n, s.pushed,
             s.dead, s.lag, s.groups, call('ZCARD', LogQueue.spaces(root)),
             call('ZCARD', LogQueue.tasks(root)), sum_leased(c, names) }
end


-- log_switch: the switches of maintenance.
-- With empty arguments, it only reads them.
-- Cost: O(1).
function LogList.log_switch(root, args)
    local key, kind, value = Log.switches(root), args.kind, args.enabled

    if (kind == '') ~= (value == '') then
        return Report.wrong('log_switch')
    end

    if value == '1' then
        call('HSET', key, kind, value)
    elseif value == '0' then
        call('HDEL', key, kind)
    end

    local now = call('HMGET', key, 'push', 'pop')

    return { now[1] and 1 or 0, now[2] and 1 or 0 }
end


-- log_ping: a round trip.
-- Returns the time in ms.
function LogList.log_ping()
    return Context.now()
end
