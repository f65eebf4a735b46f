-- Logs: the backlog of a queue, measured with a bounded amount of work.
--
-- A request reads at most 1,000 offsets, and searches 20 partitions for a
-- group's start time.  After a start by time, an estimate includes a
-- partition's earlier messages until the group pops it.

local Depth = ...
local Lib = require('lib.lib')
local Group, Lane = require('log.group'), require('log.lane')
local Log = require('log.log')
local call, max, min = redis.call, math.max, math.min

local CURSORS = 1000        -- most cursors that a call reads
local DEFAULT_GROUP = '__QUEUE_MODE__'
local UNREGISTERED = '0:0:a:0:0:0:0:0'      -- a record; no group has number 0


-- Returns the groups whose backlog counts: the named one, otherwise all
-- named groups, otherwise the default group.
local function groups_of(log, name)
    local groups = {}

    if name == '' then
        for _, group in ipairs(Lane.groups_of(log)) do
            if group.name ~= DEFAULT_GROUP then
                groups[#groups + 1] = group
            end
        end

        name = DEFAULT_GROUP
    end

    groups[1] = groups[1] or Lane.group_named(log, name)
                or Lane.group(log.p, name, UNREGISTERED)

    return groups
end


-- The lag according to the counters.
local function lag_of(log, group)
    local waits = group.from > max(log.c.now, log.last)

    return waits and call('EXISTS', group.cursors) == 0 and 0
           or Group.lag(log, group)
end


local function slowest(log, groups)
    local worst, worst_lag = nil, -1

    for _, group in ipairs(groups) do
        local lag = lag_of(log, group)

        if lag > worst_lag then
            worst, worst_lag = group, lag
        end
    end

    return worst
end


-- Returns the numbers of the partitions to inspect for a group, and how many
-- more may have a backlog.
local function select_partitions(log, group)
    if log.lanes <= CURSORS then
        local selected = {}

        for number = 1, log.lanes do
            selected[number] = Lib.text(number)
        end

        return selected, 0
    end

    -- leased partitions have the highest scores
    local unseen = '(' .. Lib.text(group.seen)
    local ready = call('ZRANGE', group.ready, '0', Lib.text(CURSORS - 1), 'REV')
    local pushed = call('ZRANGEBYSCORE', log.p.noted, unseen, '+inf',
                        'LIMIT', '0', Lib.text(CURSORS - #ready))
    local skipped = call('ZCARD', group.ready) - #ready
                    + call('ZCOUNT', log.p.noted, unseen, '+inf') - #pushed

    return Lib.distinct(Lib.extend(ready, pushed)), skipped
end


-- Adds a group's backlog to rows, which maps a partition number to its row.
local function measure(log, group, selected, rows)
    for _, entry in ipairs(Group.group_lanes(log, group, selected)) do
        local partition, cursor = entry.lane, entry.cur
        local first = Group.first_pending(log, group, partition, cursor)
        local row = rows[partition.l]
                    or { name = partition.name, pending = 0, processing = 0 }

        if first then
            row.pending = max(row.pending, partition.next - first)
        else
            row.unknown = true
        end

        row.processing = row.processing
                         + Lane.count_leased(partition, cursor, log.c.now)
        rows[partition.l] = row
    end
end


-- log_depth: the unconsumed messages of a queue.
-- An empty group means the slowest of each partition.  partitions_ready counts
-- those with unleased messages.  The rows are the inspected partitions, sorted
-- by name.  Errors: NOQUEUE.
-- Cost: O(CURSORS); without a group also O(groups).
Depth.log_depth = Log.with_log(function(_, args, log)
    local groups = groups_of(log, args.group)
    local worst = slowest(log, groups)
    local selected, skipped = select_partitions(log, worst)
    local sampled = groups[2] and #groups * log.lanes > CURSORS
    local rows, sorted = {}, {}

    for _, group in ipairs(sampled and { worst } or groups) do
        measure(log, group, selected, rows)
    end

    for _, row in pairs(rows) do
        if row.unknown then
            skipped = skipped + 1
        else
            sorted[#sorted + 1] = row
        end
    end

    table.sort(sorted, function(one, other)
        return one.name < other.name
    end)

    local backlogs, estimated = {}, (sampled or skipped > 0) and 1 or 0
    local pending, processing, lagging, ready = 0, 0, 0, 0

    for _, row in ipairs(sorted) do
        local leased = min(row.processing, row.pending)

        Lib.append(backlogs, row.name, row.pending, leased)
        pending, processing = pending + row.pending, processing + leased
        lagging = lagging + min(1, row.pending)
        ready = ready + min(1, row.pending - leased)
    end

    if skipped > 0 then
        local rest = max(0, lag_of(log, worst) - pending)

        pending, skipped = pending + rest, min(skipped, rest,
                                               log.lanes - #sorted)
    end

    return { pending, processing, lagging + skipped, ready + skipped, estimated,
             unpack(backlogs) }
end)
