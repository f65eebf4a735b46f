-- Pub/Sub: copies a subscription's backlog into a new snapshot.
--
-- An unordered backlog is copied in steps.  Between steps the snapshot is a draft:
-- a record with an empty name and a short life, so that maintenance removes it if
-- the client goes away.  The step that reaches the end of the stream also adds the
-- snapshot to the topic's fan-out list, so no message is missed.
--
-- A step copies 1,000 messages or 4 MiB, or up to 10,000 messages to outrun the
-- publishers.  A draft expires after 15 s, and a seek restarts its copy.  The
-- copy of an ordered backlog is not in id order, so only ordered subscriptions
-- can seek to it.
--
-- From 90% of maxmemory, an unordered snapshot of over 2 MiB is rejected.

local SnapshotCopy = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Memory, Project = require('lib.memory'), require('lib.project')
local Report, BringBack = require('lib.report'), require('pubsub.bring_back')
local ReceiveNew = require('queue.receive_new')
local Quota = require('lib.quota')
local DefaultLimit, Shares = require('lib.default_limit'), require('lib.shares')
local call, try, format = redis.call, redis.pcall, string.format
local max, min = math.max, math.min

local MAX_MESSAGES = 1000000
local MAX_ORDERED = 100000      -- default; copied in one call
local MAX_BYTES = 268435456
local MIN_STEP, MAX_STEP = 1000, 10000          -- messages
local DRAFT_LIFE = 15000        -- ms after the last step
local FIELD_OVERHEAD = 100      -- bytes


local function too_big(limit)
    return Report.err('TOOBIG', Lib.text(limit))
end


function SnapshotCopy.discard_draft(root, id)
    call('UNLINK', BringBack.snap(root, id), BringBack.snap_stream(root, id))
    call('ZREM', Project.agenda(root), 'n:' .. id)
end


local function read_draft(plan, id, backlog)
    local draft = Lib.read_record(BringBack.snap(plan.root, id),
                                  { 'source', 'cursor', 'bytes', 'backlog' })

    if draft.source == plan.m
        and call('EXISTS', BringBack.snap_stream(plan.root, id)) == 1
    then
        return draft.cursor, tonumber(draft.bytes), tonumber(draft.backlog)
    end

    -- The first step, or a seek has replaced the backlog.
    SnapshotCopy.discard_draft(plan.root, id)

    return '0-0', 0, backlog
end


-- Returns an error unless a step fits.  copied includes the step's bytes.
local function check_step(backlog, step_bytes, copied)
    if backlog > MAX_MESSAGES then
        return too_big(MAX_MESSAGES)
    end

    if copied > MAX_BYTES then
        return too_big(MAX_BYTES)
    end

    local free, limit = Memory.free_memory(Shares.RESERVE)

    if step_bytes > free and copied > Context.WORK then
        return Report.err('FULL', format('Redis is full. The snapshot does not '
            .. 'fit in %.0f%% of the Redis maxmemory limit of %.0f bytes.%s '
            .. 'Acknowledge messages or raise maxmemory.',
            Shares.RESERVE * 100, limit, Memory.cache_advice()))
    end
end


local function copy_step(plan, id, topic_id, now)
    local root, backlog = plan.root, call('XLEN', plan.m)
    local cursor, copied, last_backlog = read_draft(plan, id, backlog)

    -- The copy has to outrun the publishers.
    local count = min(MIN_STEP + max(0, backlog - last_backlog), MAX_STEP)
    local entries = ReceiveNew.entries(plan, '(' .. cursor, count, Lib.BYTES)
    local stream, bytes = BringBack.snap_stream(root, id), 0

    for _, entry in ipairs(entries) do
        bytes = bytes + #entry[2][2]
    end

    local failed = check_step(backlog, bytes, copied + bytes)
                   or Context.limit
                      and Quota.admit(root, bytes + #entries * FIELD_OVERHEAD)

    if failed then
        SnapshotCopy.discard_draft(root, id)
        return false, failed
    end

    for _, entry in ipairs(entries) do
        cursor = entry[1]
        call('XADD', stream, cursor, 'b', entry[2][2])
    end

    if not call('XRANGE', plan.m, '(' .. cursor, '+', 'COUNT', '1')[1] then
        call('UNLINK', BringBack.snap(root, id))
        return true
    end

    local expire = Lib.text(now + DRAFT_LIFE)

    call('HSET', BringBack.snap(root, id), 'v', Lib.SCHEMA, 'name', '', 't',
         topic_id,
         'expire', expire, 'source', plan.m, 'cursor', cursor, 'bytes',
         Lib.text(copied + bytes), 'backlog', Lib.text(backlog))
    call('ZADD', Project.agenda(root), expire, 'n:' .. id)

    return false
end


-- Counts every field: a sample can miss the large messages.
local function hash_bytes(key)
    local usage = try('MEMORY', 'USAGE', key, 'SAMPLES', '0')

    if type(usage) ~= 'table' then
        return usage or 0
    end

    local cursor, bytes = '0', 0

    repeat
        local page = call('HSCAN', key, cursor)

        for _, text in ipairs(page[2]) do
            bytes = bytes + #text + FIELD_OVERHEAD / 2
        end

        cursor = page[1]
    until cursor == '0' or bytes > MAX_BYTES

    return bytes
end


-- The four keys describe each other, so they are copied together.
local function copy_ordered(plan, id, limit)
    if call('HLEN', plan.u) > limit then
        return false, too_big(limit)
    end

    local bytes = hash_bytes(plan.u)

    if bytes > MAX_BYTES then
        return false, too_big(MAX_BYTES)
    end

    -- The sorted set x has the same names as g, at about twice the size.
    bytes = bytes + 3 * hash_bytes(plan.g) + hash_bytes(plan.d)

    if bytes > Memory.SMALL_WRITE then
        Memory.require_memory(bytes, 'Acknowledge messages or raise the limit.',
                              true)
    end

    DefaultLimit.expect(bytes)

    local rejection = Context.limit and Quota.admit(plan.root, bytes)

    if rejection then
        return false, rejection
    end

    SnapshotCopy.discard_draft(plan.root, id)

    local copies = BringBack.group_keys(plan.root, id .. ':0')

    for index, key in ipairs({ plan.u, plan.g, plan.d, plan.x }) do
        call('COPY', key, copies[index])
    end

    return true
end


-- Returns whether the copy is complete, and an error if it was abandoned.
function SnapshotCopy.copy_backlog(plan, id, topic_id, now, ordered_limit)
    if plan.fifo then
        return copy_ordered(plan, id, ordered_limit or MAX_ORDERED)
    end

    return copy_step(plan, id, topic_id, now)
end
