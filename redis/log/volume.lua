-- Logs: how many of the stored messages were pushed in each interval.
--
-- A partition's offsets have no gaps, and its timestamps never decrease.  So a
-- count is the difference of two offsets, and the time index skips all but
-- the last 32 segments of an interval.

local Volume = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Gap, LogFilter = require('log.gap'), require('log.filter')
local Lane, Log = require('log.lane'), require('log.log')
local call, max, min = redis.call, math.max, math.min

local LOGS = 100            -- per call
local PARTITIONS = 100      -- per command
local PARTITION_COST = 1024 -- of Context.WORK


-- Leaves room for the log's largest segment, but keeps a quarter of the limit,
-- so that one huge message does not slow the search of all others.
local function must_stop(log)
    return Context.work + min(log.big, Context.WORK * 3 / 4) >= Context.WORK
end


-- Returns an offset before which all messages are older than a time.
local function older_until(log, partition, time)
    return partition.last < time and partition.next
           or min(Lane.landmark(log.p, partition, time), partition.next)
end


-- Adds a partition's messages from an offset on to counts.  Returns the offset
-- at which to continue, or nothing at the end.
local function count_partition(log, partition, offset, args, counts)
    local searched      -- the interval that the index was last searched for

    offset = max(offset, older_until(log, partition, args.from))

    while offset < partition.next do
        if must_stop(log) then
            return offset
        end

        local segment = call('HGET', log.p.segments,
                             partition.l .. ':' .. Lib.text(offset)) or ''
        local timestamp, messages = Lane.head(segment)
        local time = tonumber(timestamp)

        Context.spend(#segment)

        if not time then
            offset = Gap.gap_end(log.p, partition, offset + 1)

        elseif time > args.to then
            return

        elseif time < args.from then
            offset = offset + messages

        else
            local start, first = time - time % args.step, offset

            offset = offset + messages

            if start ~= searched then
                searched = start
                offset = max(offset, older_until(log, partition,
                                                 min(start + args.step,
                                                     args.to + 1)))
            end

            counts[start] = (counts[start] or 0) + offset - first
        end
    end
end


-- The same for a log, from a partition's number and an offset in it.  Returns
-- both to continue.
local function count_log(log, number, offset, args, counts)
    while number <= log.lanes and log.last >= args.from do
        local numbers = {}

        for index = 1, min(PARTITIONS, log.lanes - number + 1) do
            numbers[index] = Lib.text(number + index - 1)
        end

        for _, partition in ipairs(Lane.read_many(log.p, numbers)) do
            if must_stop(log) then
                return number, offset
            end

            Context.work = Context.work + PARTITION_COST
            offset = partition
                     and count_partition(log, partition, offset, args, counts)

            if offset then
                return number, offset
            end

            number, offset = number + 1, 0
        end
    end
end


local function reply(counts, after, log_id, number, offset)
    local out = { after and 1 or 0, after or '', log_id or '', number or 0,
                  offset or 0 }

    for start, count in pairs(counts) do
        Lib.append(out, Lib.text(start), count)
    end

    return out
end


-- log_volume: the stored messages per interval of step ms.
-- from and to are in ms, inclusive.  The other arguments are a filter and a
-- position, which starts empty.  While more is 1, call again with the reply's
-- position, and add up the counts.  If log_id is set, the log named after is
-- unfinished.  A new log of that name has another id, and is skipped.
-- Cost: bounded by Context.WORK.
function Volume.log_volume(root, args)
    local context, counts = Log.call(root), {}
    local unfinished = args.log_id ~= '' and Log.listed(context, args.after)

    if unfinished and unfinished.p.q == args.log_id then
        local number, offset = count_log(unfinished, args.partition,
                                         args.offset, args, counts)

        if number then
            return reply(counts, args.after, args.log_id, number, offset)
        end
    end

    local names, last = LogFilter.names(root, args, LOGS)

    for _, name in ipairs(names) do
        local log = Log.listed(context, name)

        -- the empty name is listed even after itself
        if log and log ~= unfinished then
            local number, offset = count_log(log, 1, 0, args, counts)

            if number then
                return reply(counts, name, log.p.q, number, offset)
            end
        end
    end

    return reply(counts, last)
end
