-- Logs: where a consumer group starts in a partition.
--
-- Cursors are created lazily, from the start in the group's record.  A pop of
-- any partition, or a seek, fixes that start for all partitions.  Until then the
-- start is "open": a pop that specifies its own start applies it to the cursors
-- that it creates.
--
-- A pop without start parameters uses the start of the group's first pop from
-- the queue.  "new" and "now" refer to the first pop that used them.
--
-- A seek of all partitions writes no cursors, but only sets the start.  A state
-- field tells that start from a pop's, because only a seek gives up the messages
-- before it.

local Start = ...
local Lib, Lane = require('lib.lib'), require('log.lane')
local Wake = require('log.wake')
local NewGroup = require('log.new_group')
local call, match = redis.call, string.match

local CACHED = 10000
local RECOUNT = 1000        -- most cursors that are read to correct the lag

-- Ready set key -> creation time of a group whose start is not open.  Saves
-- ordinary pops a read.
local closed, remember_closed = Lib.bounded_cache(CACHED)


local function field_of(group)
    return 'o' .. group.g
end


-- The field can be left over from before a seek or the group's deletion, so
-- it is valid only for the record that it names.
local function signature(group)
    return group.ct .. ':' .. group.mode .. ':' .. Lib.text(group.from) .. ':'
end


local function write_open(log, group, new_since)
    call('HSET', log.p.hot, field_of(group),
         signature(group) .. Lib.text(new_since))
end


-- Returns the time that "new" means for the group (0: not requested yet), or
-- nothing if its start is not open.
local function read_open(log, group)
    local text = call('HGET', log.p.hot, field_of(group)) or ''
    local owner, new_since = match(text, '^(.*:)(%d+)$')

    if owner and owner == signature(group) then
        return tonumber(new_since)
    end
end


function Start.close_start(log, group)
    call('HDEL', log.p.hot, field_of(group))
end


-- Records that a seek has set the group's present start.
function Start.mark_seek(log, group)
    call('HSET', log.p.hot, 'k' .. group.g, signature(group))
end


function Start.is_from_seek(log, group)
    return call('HGET', log.p.hot, 'k' .. group.g) == signature(group)
end


function Start.forget_start(log, group)
    call('HDEL', log.p.hot, field_of(group), 'k' .. group.g)
end


-- Registers the group of a pop.  Returns it, or nothing and an error.
function Start.subscribe(scan, log, name, pinned)
    local default = name == '__QUEUE_MODE__'
    local mode = (default or scan.mode == 'e') and 'a' or scan.mode
    local group, failure = NewGroup.register(log, name, mode, scan.from)

    -- a group whose record was lost redelivers from the head
    local restarted = group and mode ~= 'a' and group.mode == 'a'

    if group and pinned and not default and not restarted then
        closed[group.ready] = nil
        write_open(log, group, mode == 'n' and group.from or 0)
    end

    return group, failure
end


-- Returns the time from which a pop wants to read (0: the head), or nothing
-- if the group's start applies.
function Start.requested_start(scan, log, group)
    local new_since = scan.mode ~= 'a' and read_open(log, group)
    local start = { from = 0 }

    if not new_since then
        return
    end

    if scan.mode == 't' then
        Lane.begin_at(log, start, scan.from)
    elseif scan.mode == 'n' and new_since > 0 then
        -- a consumer repeats "new" on every pop, and must not skip the
        -- messages that it has been waiting for
        start.from = new_since
    elseif scan.mode == 'n' then
        Lane.begin_now(log, start)
        write_open(log, group, start.from)
    end

    return start.from
end


-- Like Lane.cursor_start(), but applies the start that the pop requests.
function Start.first_cursor(scan, log, group, partition)
    local from = closed[group.ready] ~= group.ct
                 and Start.requested_start(scan, log, group)

    if not from then
        return Lane.cursor_start(log, group, partition)
    end

    local offset = from == 0 and partition.head
                   or Lane.since(log.p, partition, from)

    if offset or scan.mode == 'n' or from <= scan.now then
        return Lane.move_cursor(log, group, partition, nil,
                                offset or partition.next)
    end
end


-- Sets the start in all partitions without a cursor: a time, or the head.
-- The caller writes the group and the log's counters.
function Start.set_start(log, group, from)
    if from then
        Lane.begin_at(log, group, from)
    else
        group.mode, group.from = 'a', 0
    end

    -- partitions that had nothing for the group may have messages now
    group.seen, group.dirty = 0, true

    if call('HLEN', group.cursors) <= RECOUNT then
        local passed = 0

        for _, text in ipairs(call('HVALS', group.cursors)) do
            passed = passed + match(text, '^%d+')
        end

        group.base = 0
        Lane.set_passed(group, passed)
    end

    Start.close_start(log, group)
end


-- Called for a pop of any partition, which fixes the group's start.
function Start.settle_start(scan, log, group)
    if closed[group.ready] == group.ct then
        return
    end

    local from = Start.requested_start(scan, log, group)

    if from and from ~= group.from then
        Start.set_start(log, group, from > 0 and from)
        Wake.wake(log)
    else
        Start.close_start(log, group)
    end

    remember_closed(group.ready, group.ct)
end
