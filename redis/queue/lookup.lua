-- Get, delete, redrive and run messages by id.  There is no index by id, which
-- would slow every ack.  An id gives the message's place in the queue that it was
-- sent to.  Moved messages are found by a scan that the caller continues step by
-- step.
--
-- In a standard queue, that place takes one read, and in a FIFO queue a binary
-- search per group.  The scan starts at the first moved message.  In a standard
-- queue, a bulk request resumes the previous scan, and a search for one id uses
-- queue/summary.lua.  Once a redrive may have returned messages, an id that is
-- not at its place needs the scan too.  In each worker, a project's scans take
-- turns, so a request can outlast queues_redis_timeout.

local Lookup = ...
local FifoDue, Fifo = require('fifo.due'), require('fifo.fifo')
local FifoRemove = require('fifo.remove')
local Context = require('lib.context')
local Lib, Report = require('lib.lib'), require('lib.report')
local Batch, Count = require('queue.batch'), require('queue.count')
local Dead, Keys = require('queue.dead'), require('queue.keys')
local Message, MessageId = require('queue.message'), require('queue.message_id')
local Hooks, Key = require('queue.hooks'), require('queue.key')
local Moved, Retry = require('queue.moved'), require('queue.retry')
local RunNow = require('queue.run_now')
local TokenField = require('queue.token_field')
local Redrive, Entry = require('queue.redrive'), require('queue.entry')
local Scan, Totals = require('queue.scan'), require('queue.totals')
local Overrun, Summary = require('queue.overrun'), require('queue.summary')
local Finished = require('queue.finished')
local Progress, Redriven = require('queue.progress'), require('keyed.redriven')
local Arguments, Expiry = require('lib.arguments'), require('queue.expiry')
local call, find, match = redis.call, string.find, string.match
local concat, floor, max = table.concat, math.floor, math.max

local UNPACK_LIMIT = 500            -- batched messages unpacked per step
local BATCH_LIMIT = 400             -- batches read per read-only step
local PLAIN_PHASES = 3              -- the most that search_moved() has

-- Outcomes, as in ngx_queues_store_lookup.h.
local PENDING, DONE, EXPIRED, NO_SOURCE = '?', '+', 'x', 's'
local VISIBLE, IN_FLIGHT, DELAYED, FINISHED = 'v', 'f', 'd', 'e'

local standard, fifo = {}, {}
local with_queue = Arguments.resolver(Progress.find_queue, Report.noqueue)


-- Adds the message to scan.found if it is one of the requested ones.
local function consider(scan, origin, message)
    local original = origin and match(origin, '^[^,]*,[^,]*,([^,]*)')
                     or message.id
    local uuid = scan.original_ids[original]
                 and MessageId.message_uuid(Entry.origin(scan.plan, message.id,
                                                         origin))

    if uuid and scan.indexes[uuid] then
        message.index, message.origin = scan.indexes[uuid], origin
        scan.found[#scan.found + 1] = message
        scan.indexes[uuid], scan.left = nil, scan.left - 1
    end
end


local function consider_entry(scan, entry, id)
    consider(scan, Lib.by_name(entry[2]).o,
             { id = id or entry[1], entry = entry })
end


local function consider_grouped(scan, entry)
    consider_entry(scan, entry, 'z' .. entry[1])
end


-- Scans the plain stream for messages that were moved there.
local function search_moved(scan, moved_since)
    local plan = scan.plan
    local unmoved, has_moved = Moved.unmoved_prefix(plan, scan.from.phase == 0)

    if not has_moved then
        scan.cursor = has_moved == nil and '' or nil
        return
    end

    -- A message is moved after it was sent, unless the clock went back.
    local boundary = Scan.last_id_at(moved_since - 1)

    if Lib.sent(unmoved) >= moved_since then
        boundary = unmoved
    end

    local last = '+'

    if scan.start then
        last = Lib.after(scan.start, boundary) and scan.start or boundary
        scan.scan_stream(scan, last, '+', consider_entry)
    end

    scan.scan_stream(scan, boundary, last, consider_entry)
    scan.scan_stream(scan, unmoved, boundary, consider_entry)

    if scan.start and scan.found[1] then
        Moved.set_last_found(plan, scan.found[#scan.found].id)
    end
end


function standard.search(scan, own_ids, moved_since)
    local plan = scan.plan

    for _, id in ipairs(own_ids) do
        local entry = scan.from.phase == 0 and scan.bytes < Lib.BYTES
                      and Scan.scan_entry(scan, id)

        if entry then
            consider_entry(scan, entry, id)
        end
    end

    if scan.found[1] then
        scan.cursor = ''
        return
    end

    if not moved_since then
        return
    end

    if scan.from.phase == 0 and not Moved.narrow_grouped(plan) then
        scan.cursor = ''
        return
    end

    search_moved(scan, moved_since)

    local after, last = Moved.grouped_range(plan)

    if after then
        -- As in search_moved(), the entries from before the send come last.
        local boundary = Lib.sent(after) >= moved_since and after
                         or last ~= '+' and Lib.sent(last) < moved_since and last
                         or Scan.last_id_at(moved_since - 1)

        scan.phase = PLAIN_PHASES       -- also if they were skipped
        scan.scan_stream(scan, boundary, last, consider_grouped, plan.z)
        scan.scan_stream(scan, after, boundary, consider_grouped, plan.z)
    end
end


-- Replaces unpacking while Redis rejects writes: reads batches until
-- holds(record).  Returns the message's state, or nothing if that needs
-- another step.  Batches cannot change meanwhile, so a rank is a cursor.
local function find_batch(scan, message, holds)
    local plan, first = scan.plan, scan.batches_read
    local page = call('ZRANGE', plan.b, first, first + BATCH_LIMIT - 1,
                      'WITHSCORES')

    for index = 1, #page, 2 do
        local record = call('HGET', plan.e, page[index])

        if record and holds(record) then
            message.count, message.first = '1', match(record, '^%d+')

            return tonumber(page[index + 1]) > scan.now and IN_FLIGHT or VISIBLE
        end
    end

    scan.batches_read = first + BATCH_LIMIT

    return #page < 2 * BATCH_LIMIT and VISIBLE or nil
end


-- Takes the message out of its batch and returns its state, or nothing if
-- that needs another step.  A batch cannot be found from its messages.
function standard.isolate(scan, message)
    local plan, id = scan.plan, message.id
    local due = tonumber(call('ZSCORE', plan.y, id))
    local received = not find(id, '^z')
                     and not Lib.after(id, call('HGET', plan.hot, 'cur'))

    while received and call('HEXISTS', plan.d, id) == 0
          and call('ZCARD', plan.b) > 0
    do
        if Context.is_read_only then
            return find_batch(scan, message, function(record)
                return find(record .. ' ', ' ' .. id .. ' ', 1, true)
            end)
        end

        if scan.unpacked >= UNPACK_LIMIT then
            return
        end

        scan.unpacked = scan.unpacked + Batch.explode_ended(plan, '+inf', 10)
    end

    message.token, message.count, message.first
        = match(call('HGET', plan.d, id) or '', '^([^:]*):(%d+):(%d+):')

    message.due = due
    message.deadline = tonumber(call('ZSCORE', plan.f, id) or 0)

    return (due or 0) > scan.now and DELAYED
           or message.deadline > scan.now and IN_FLIGHT
           or VISIBLE
end


function standard.show(scan, message)
    Scan.show_entry(scan, message.id, message.entry, message.count or '0',
                    message.first or '0', message.due)
end


function standard.delete(scan, message)
    local plan = scan.plan
    local stream, stream_id = Entry.locate(plan, message.id)

    Message.can_drop(plan)
    Totals.lose(plan, 'rd',
                Message.drop(plan, stream, { message.id }, { stream_id }, Finished.DELETED))
    Keys.wake(plan)                 -- it may have been at the in-flight limit
    Dead.notify_sender(plan, message.id, message.origin, message.entry[2][2],
                       Lib.by_name(message.entry[2]).a)
end


function standard.move(scan, message, destination)
    Dead.move(scan.plan, destination, { message.id }, scan.now, 'rd', nil, Redriven.put)
end


local function is_waiting(scan, message)
    return message.token and Retry.waiting_since(TokenField.parse(message.token),
                                                 message.deadline, scan.now)
end


-- Returns whether the message became due.
function standard.run(scan, message, state)
    if state == DELAYED or is_waiting(scan, message) then
        RunNow.make_due(scan.plan, state == DELAYED and Key.delays
                                   or Key.deadlines, { message.id }, scan.now)
        return true
    end
end


local function consider_value(scan, group, sequence, value)
    local _, _, due, _, origin = Fifo.head(value)

    consider(scan, origin ~= '' and origin or nil,
             { id = match(value, '^[^:]*'), value = value, due = due,
               group = group, sequence = sequence })
end


local function search_group(scan, name, _, resume)
    local group = Fifo.read_group(scan.plan, name)

    if not group then
        return
    end

    for sequence = max(FifoDue.first_of(scan.plan, group), resume), group.t do
        if Scan.scan_stops(scan, 0, sequence) then
            return
        end

        local value = Scan.scan_value(scan, group, sequence)

        if value then
            consider_value(scan, group, sequence, value)
        end
    end
end


-- Compares FIFO ids, or values, which start with theirs.  Serials wrap around.
local function precedes(left, right)
    local time, serial = match(left, '^(%d+)%-(%d+)')
    local other_time, other_serial = match(right, '^(%d+)%-(%d+)')

    if time ~= other_time then
        return tonumber(time) < tonumber(other_time)
    end

    return (serial - other_serial) % 2 ^ 32 >= 2 ^ 31
end


-- Reads a group's messages from scan.first_id to scan.last_id.  The first one
-- is in [low, high], which the cursor keeps.  After a probe into a gap, the
-- next reads low, so that the range always shrinks.
local function bisect_group(scan, name, high, low)
    local group = Fifo.read_group(scan.plan, name)

    if not group then
        return
    end

    -- Most groups end before a recent message, so the last one comes first.
    local probe = high == 0 and group.t

    low = max(FifoDue.first_of(scan.plan, group), low)
    high = high == 0 and group.t + 1 or high

    while low <= group.t do
        if probe ~= low and Scan.scan_stops(scan, high, low) then
            return
        end

        local sequence = probe or max(low, floor((low + high - 1) / 2))
        local value = Scan.scan_value(scan, group, sequence)

        probe = nil

        if value and precedes(value, scan.first_id) then
            low = sequence + 1

        elseif sequence > low then
            high, probe = value and sequence or high, not value and low

        elseif value and precedes(scan.last_id, value) then
            return

        else
            if value then
                consider_value(scan, group, sequence, value)
                high = low
            end

            low = low + 1
        end
    end
end


-- x has every group, and its scores only rise, so the scan misses none.  They
-- never pass the send time of a message that is still in the group.
function fifo.search(scan, own_ids, moved_since)
    FifoDue.check_fifo(scan.plan)

    for _, id in ipairs(own_ids) do
        if not find(id, '^z') then
            local first, last = scan.first_id or id, scan.last_id or id

            scan.first_id = precedes(id, first) and id or first
            scan.last_id = precedes(last, id) and id or last
        end
    end

    local last = scan.last_id and match(scan.last_id, '^%d+') or '-inf'

    -- Requests mostly name the first messages of groups, so these go first.  The
    -- phase must exist in every step, even if it is empty.  The next one covers it
    -- again, because a group's score can rise between steps.
    Scan.scan_index(scan, scan.plan.x,
                    scan.first_id and Lib.sent(scan.first_id) - 1 or '+inf', last,
                    bisect_group)
    Scan.scan_index(scan, scan.plan.x, '-inf', last, bisect_group)

    if moved_since then
        Scan.scan_index(scan, scan.plan.x, '-inf', '+inf', search_group)
    end
end


function fifo.isolate(scan, message)
    local plan, group = scan.plan, message.group

    if not Context.is_read_only then
        local change = Fifo.open_fifo(plan, scan.now)
        local count, is_unbatched = FifoDue.out_of_batches(
            change, Fifo.read_group(plan, group.name),
            UNPACK_LIMIT - scan.unpacked)

        Fifo.close_fifo(change)
        scan.unpacked = scan.unpacked + count

        if not is_unbatched then
            return
        end

    elseif not (group.received or call('ZSCORE', plan.o, group.name)
                or (message.due or 0) > scan.now)
    then
        return find_batch(scan, message, function(record)
            for _, range in ipairs((Fifo.groups_of(record))) do
                if range.gid == group.gid then
                    return message.sequence <= range.z
                end
            end
        end)
    end

    for _, entry in ipairs((Fifo.received(plan, message.group.gid))) do
        if entry.seq == message.sequence then
            message.count, message.first = entry.count, entry.first
            message.token, message.deadline = entry.token, entry.moment

            return entry.moment > scan.now and IN_FLIGHT or VISIBLE
        end
    end

    return (message.due or 0) > scan.now and DELAYED or VISIBLE
end


function fifo.show(scan, message)
    Scan.show_value(scan, message.group, message.sequence, message.value,
                    message.count or '0', message.first or '0')
end


function fifo.delete(scan, message)
    local content = FifoDue.moved(scan.plan, message.group, message.value)

    FifoRemove.remove_from_group(scan.plan, message.group.name, message.sequence,
                                 scan.now)
    Dead.notify_sender(scan.plan, message.id, message.origin, content.body,
                       content.attributes)
end


function fifo.move(scan, message, destination)
    FifoDue.append_moved(destination, { FifoDue.moved(scan.plan, message.group,
                                                      message.value) })
    fifo.delete(scan, message)
    Totals.note_redrive(destination)
end


function fifo.run(scan, message)
    if is_waiting(scan, message) then
        local change = Fifo.open_fifo(scan.plan, scan.now)

        RunNow.make_group_due(change, message.group.name, function(entry)
            return entry.seq == message.sequence
        end)
        Fifo.close_fifo(change)

        return true
    end
end


-- Returns a found message's state, or nothing if that needs another step.
local function state_of(kind, scan, message)
    -- A job that is about to become a dead letter must not seem lost to its waiter.
    if Lib.sent(message.id) > scan.cutoff
        or scan.shows_records and Expiry.keeps(scan.plan, message.origin)
    then
        return kind.isolate(scan, message)
    elseif not Overrun.may_finish(scan.plan, message.id) then
        return EXPIRED
    end

    local state = kind.isolate(scan, message)

    return state == VISIBLE and EXPIRED or state    -- its batch has timed out
end


local function show(kind, scan, message, state)
    kind.show(scan, message)
    Scan.show_retry(scan, message.token or '', message.deadline)

    return state
end


-- One step; act(kind, scan, message, state, route) returns an outcome.
-- The cursor is "[start@][batches read#]scan cursor".  It keeps the start,
-- because other searches change the stored one.  In place of a scan cursor, a waiting get
-- has "=" and the id under which it has found the message before.
local function step(plan, has_progress, args, act, route)
    local full_cursor, uuids = args.cursor, args.ids
    local start, rest = match(full_cursor, '^(%d+%-%d+)@(.*)$')
    local batches_read, cursor = match(rest or full_cursor, '^(%d+)#(.*)$')

    cursor = cursor or rest or full_cursor

    if full_cursor == '' and uuids[2] and not plan.fifo then
        start = Moved.last_found(plan)
    end

    local known_id = match(cursor, '^=(z?%d+%-%d+)$')
    local scan = Scan.open_scan(plan, 'i', known_id and '' or cursor, #uuids, has_progress)
    local kind, outcomes = plan.fifo and fifo or standard, {}

    if not scan then                -- another queue has taken its name
        return Report.noqueue()
    end

    scan.original_ids, scan.indexes = {}, {}
    scan.found, scan.unpacked, scan.start = {}, 0, start
    scan.batches_read = tonumber(batches_read or 0)
    scan.only_id = not (start or uuids[2]) and MessageId.original_id(uuids[1])
    scan.scan_stream = (scan.only_id and Summary or Scan).scan_stream
    scan.shows_records = act == show and plan.keeps_finished

    for index, uuid in ipairs(uuids) do
        if scan.shows_records and Scan.show_record(scan, uuid, true) then
            outcomes[index] = FINISHED
        else
            scan.original_ids[MessageId.original_id(uuid)] = true
            scan.indexes[uuid], outcomes[index] = index, PENDING
        end
    end

    if known_id and scan.left > 0 then
        kind.search(scan, { known_id })
        scan.phase = 0              -- later steps have only the search below
    end

    if scan.left > 0 then
        kind.search(scan, Moved.classify(plan, uuids))
    end

    for _, message in ipairs(scan.found) do
        local state = state_of(kind, scan, message)

        if not state then
            scan.cursor = Lib.text(scan.batches_read) .. '#' .. cursor
            break
        end

        outcomes[message.index] = state == EXPIRED and state
                                  or act(kind, scan, message, state, route)
    end

    if start and scan.cursor then
        scan.cursor = start .. '@' .. scan.cursor
    end

    return { scan.cursor or '', concat(outcomes), scan.cursor and 1 or 0,
             (Count.counts(plan, scan.now)), Scan.scan_results(scan) }
end


-- message_get, message_delete, message_redrive, message_run_now: a step of a
-- search by id.
-- destination is as for redrive; ids are distinct lowercase UUIDs.  outcomes
-- has one character per id.  If more is 1, call again with the cursor and the
-- pending ids.  remaining counts the visible messages.  The packed part is a
-- receive reply with the messages of message_get.  Errors: as for redrive.
-- Cost: one scan step, and O(log) for each message found or unpacked.
local function search_handler(act)
    return with_queue(function(_, args, plan, has_progress)
        local destination, failure
            = Redrive.redrive_destination(plan, args.destination)

        return failure or step(plan, has_progress, args, act,
                               Redrive.redrive_router(plan, destination))
    end)
end


Lookup.message_get = search_handler(show)


Lookup.message_delete = search_handler(function(kind, scan, message)
    kind.delete(scan, message)
    Moved.count_deletions(scan.plan, 1)

    return DONE
end)


Lookup.message_redrive = search_handler(function(kind, scan, message, state,
                                                 route)
    if state ~= VISIBLE then
        return state
    end

    local destination = route(message.origin)

    if not destination then
        return NO_SOURCE
    end

    kind.move(scan, message, destination)

    return DONE
end)


Lookup.message_run_now = search_handler(function(kind, scan, message, state)
    if not kind.run(scan, message, state) then
        return state
    end

    if not scan.has_ended_backoff then
        scan.has_ended_backoff = true
        Hooks.end_backoff(scan.plan)
    end

    return DONE
end)
