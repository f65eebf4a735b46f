-- Peek: pages of messages, without receiving them.

local Peek = ...
local Fifo = require('fifo.fifo')
local Lib, Report = require('lib.lib'), require('lib.report')
local Scan = require('queue.scan')
local Waits = require('retries.waits')
local Overrun = require('queue.overrun')
local FinishedStore = require('queue.finished_store')
local Progress = require('queue.progress')
local call, find, format = redis.call, string.find, string.format
local gmatch, match = string.gmatch, string.match
local floor, max, min = math.floor, math.max, math.min


local function lists_in_flight(scan)
    return scan.label == 'f' or scan.label == 'r'
end


local function is_skipped_retry(scan, token, deadline)
    return scan.label == 'r' and (Waits.score(token, deadline, scan.now) or 0) > 0
end


local function show(scan, id, token, count, first, deadline)
    local entry = (Lib.sent(id) > scan.cutoff
                   or lists_in_flight(scan) and Overrun.may_finish(scan.plan, id))
                  and not is_skipped_retry(scan, token or '', scan.score)
                  and Scan.scan_entry(scan, id)

    if entry then
        Scan.show_entry(scan, id, entry, count or '0', first or '0',
                        scan.label == 'd' and scan.score)
        Scan.show_retry(scan, token or '', deadline or scan.score)
    end
end


local function show_single(scan, id)
    show(scan, id, match(call('HGET', scan.plan.d, id) or '',
                         '^([^:]*):(%d+):(%d+):'))
end


local function show_batch(scan, token, major, minor)
    local resume = format('%.0f-%.0f', major, minor)
    local received, ids = match(call('HGET', scan.plan.e, token) or '0 ',
                                '^(%d+) (.*)$')

    for id in gmatch(ids, '[^ ]+') do
        if not Lib.after(resume, id) and not Scan.scan_stops(scan, Lib.parts(id))
        then
            scan.reads = scan.reads + 1     -- also if it has expired
            show(scan, id, token, '1', received)
        end
    end
end


local function show_unread(scan, entry)
    Scan.show_entry(scan, entry[1], entry, '0', '0')
end


-- Scans f, then b.  A lookup by id unpacks batches into f, earliest first.
-- If that happened to the cursor's batch, the scan follows it there.
local function scan_received(scan, after, last, visit_single, visit_batch)
    local plan, from = scan.plan, scan.from

    if from.phase == scan.phase + 2
        and call('HEXISTS', plan.e, from.member) == 0
        and call('ZCOUNT', plan.f, from.score, from.score) > 0
    then
        from.phase, from.member = from.phase - 1, ''
    end

    Scan.scan_index(scan, plan.f, after, last, visit_single)
    Scan.scan_index(scan, plan.b, after, last, visit_batch)
end


local function peek_standard(scan, state)
    local plan, after, last = scan.plan, Lib.text(scan.now), '+inf'

    if state == 'v' then
        after, last = '-inf', after
    end

    if state ~= 'd' then
        scan_received(scan, after, last, show_single, show_batch)
    end

    if not lists_in_flight(scan) then
        Scan.scan_index(scan, plan.y, after, last, show_single)
    end

    if state == 'v' then
        local read = call('HGET', plan.hot, 'cur') or '0-0'

        Scan.scan_stream(scan, Lib.sent(read) > scan.cutoff and read
                               or Scan.last_id_at(scan.cutoff), '+', show_unread)
    end
end


-- Returns true instead of showing a delayed message in another state's list.
local function show_fifo(scan, group, sequence, count, first, entry)
    local value = Scan.scan_value(scan, group, sequence)
    local sent, _, due = Fifo.head(value or '0-0::0::')

    if due and due > scan.now and scan.label ~= 'd' then
        return true
    end

    if sent > scan.cutoff then
        Scan.show_value(scan, group, sequence, value, count, first)
        scan.unreceived = scan.unreceived + (count == '0' and 1 or 0)

        if entry then
            Scan.show_retry(scan, entry.token, entry.moment)
        end
    end
end


-- Expired messages are at the front of a group.  A gap may end the search
-- too early, but never too late.
local function skip_expired(scan, group, low)
    local function expired(sequence)
        local value = Scan.scan_value(scan, group, sequence)

        return value and Fifo.head(value) <= scan.cutoff
    end

    if tonumber(call('ZSCORE', scan.plan.x, group.name) or 0) > scan.cutoff
        or not expired(low)
    then
        return low
    end

    return expired(group.t) and group.t + 1
           or Lib.bisect(low + 1, group.t, expired)
end


-- Shows a group's visible messages that were never received.
local function show_rest(scan, group, major, first)
    if first > group.t or Scan.scan_stops(scan, major, first) then
        return
    end

    for sequence = skip_expired(scan, group, first), group.t do
        if Scan.scan_stops(scan, major, sequence)
            or show_fifo(scan, group, sequence, '0', '0')
        then
            return
        end
    end
end


local function show_group(scan, name, _, resume)
    local group = Fifo.read_group(scan.plan, name)
    local in_flight = lists_in_flight(scan)

    for _, entry in ipairs(group and Fifo.received(scan.plan, group.gid) or {})
    do
        if entry.seq >= resume and (entry.moment > scan.now) == in_flight
            and not is_skipped_retry(scan, entry.token, entry.moment)
            and not Scan.scan_stops(scan, 0, entry.seq)
        then
            show_fifo(scan, group, entry.seq, entry.count, entry.first, entry)
        end
    end

    if group and not in_flight then
        show_rest(scan, group, 0, max(group.h, resume))
    end
end


-- The position in a batch is the index of a group and a sequence number.
local function show_fifo_batch(scan, token, first_index, resume)
    local plan, in_flight = scan.plan, lists_in_flight(scan)
    local ranges, _, received = Fifo.groups_of(call('HGET', plan.e, token)
                                               or '0 0\n\n')

    for index = max(first_index, 1), #ranges do
        local range = ranges[index]

        for sequence = max(range.a, resume), range.z do
            if (scan.score > scan.now) == in_flight
                and not Scan.scan_stops(scan, index, sequence)
            then
                show_fifo(scan, range, sequence, '1', Lib.text(received))
            end
        end

        local group = not in_flight and not scan.cursor
                      and Fifo.batch_group(range.name,
                                           call('HGET', plan.g, range.name),
                                           range.gid, range.a)

        if group then
            scan.reads = scan.reads + 1
            show_rest(scan, group, index, max(range.z + 1, resume))
        end

        resume = 0
    end
end


local function show_fifo_delayed(scan, member)
    local group_id, sequence, name = match(member, '^(%d+):(%d+):(.*)$')

    show_fifo(scan, { gid = group_id, name = name }, sequence, '0', '0')
end


-- A redrive or a shorter delay puts visible messages behind delayed ones.
local function show_behind_delayed(scan, member, _, resume)
    local sequence, name = match(member, '^%d+:(%d+):(.*)$')
    local group = Fifo.read_group(scan.plan, name)

    if group then
        show_rest(scan, group, 0, max(sequence + 1, resume))
    end
end


-- Whether this page alone has every visible message.
local function has_all_visible(scan)
    local plan = scan.plan
    local held, batched, single = unpack(call('HMGET', plan.hot, 'n', 'nb', 'nf'))
    local delayed = call('ZCOUNT', plan.y, '(' .. Lib.text(scan.now), '+inf')

    return scan.unreceived + delayed + (batched or 0) + (single or 0)
           == tonumber(held)
end


local function peek_fifo(scan, state)
    local plan = scan.plan

    scan.unreceived = 0

    if state == 'd' then
        Scan.scan_index(scan, plan.y, Lib.text(scan.now), '+inf',
                        show_fifo_delayed)
        return
    end

    if state == 'v' then
        Scan.scan_index(scan, plan.o, '-inf', '+inf', show_group)
        Scan.scan_index(scan, plan.k, '-inf', Lib.text(scan.now), show_group)
    end

    scan_received(scan, '-inf', '+inf', show_group, show_fifo_batch)

    if state == 'v' and not has_all_visible(scan) then
        Scan.scan_index(scan, plan.y, Lib.text(scan.now), '+inf',
                        show_behind_delayed)
    end
end


-- Shows a member of the index of waits, if its record agrees.
local function show_waiting(scan, id)
    local plan = scan.plan

    if not plan.fifo then
        local record = call('HGET', plan.d, id) or ''
        local token, count, first = match(record, '^([^:]*):(%d+):(%d+):')
        local deadline = tonumber(call('ZSCORE', plan.f, id))

        if token and deadline and (Waits.score(token, deadline, scan.now) or 0) > 0 then
            show(scan, id, token, count, first, deadline)
        end

        return
    end

    local group_id, sequence = match(id, '^(%d+):(%d+)$')
    local entries, name = Fifo.received(plan, group_id or '')

    scan.reads = scan.reads + floor(#entries / 10)

    for _, entry in ipairs(entries) do
        if entry.seq == tonumber(sequence)
            and (Waits.score(entry.token, entry.moment, scan.now) or 0) > 0
        then
            show_fifo(scan, { gid = group_id, name = name }, entry.seq, entry.count,
                      entry.first, entry)
        end
    end
end


-- The second phase has the waits that maintenance has yet to begin.
local function peek_waiting(scan)
    local key = Waits.key(scan.plan)

    scan.unreceived = 0

    Scan.scan_index(scan, key, Lib.text(scan.now), '+inf', show_waiting)
    Scan.scan_index(scan, key, Lib.text(-scan.now - 1), '0', show_waiting)
end


local function show_finished(scan, member)
    Scan.show_record(scan, match(member, '^%S*'))
end


local function peek_finished(scan)
    if not scan.plan.keeps_finished then
        Report.fail('NORECORDS', 'it keeps no finished jobs')
    end

    Scan.scan_index(scan, FinishedStore.index(scan.plan), '-inf',
                    '(' .. Lib.text(-Scan.records_cutoff(scan)), show_finished)
end


-- peek: a page of the messages in one state.
-- state: v visible, f in flight, w those of them that wait for a retry, r the others
-- of them, d delayed, e finished.
-- limit is at most 100.  cursor is empty at the start and at the end.  For retries,
-- see Scan.scan_results().  The packed part is a receive reply with count and first
-- in every word, 0 if never received, and then the due time of a standard queue's
-- delayed message.
-- Errors: NOQUEUE; LIMIT (invalid cursor); NORECORDS.
-- Cost: one scan step.
function Peek.peek(root, args)
    local plan, has_progress = Progress.find_queue(root, args[1])
    local state, limit = args[2], tonumber(args[3])

    if not plan then
        return Report.noqueue()
    end

    if not limit or not find(state, '^[vfwrde]$') then
        return Report.wrong('peek')
    end

    local scan = Scan.open_scan(plan, state, args[4] or '',
                                max(1, min(limit, 100)), has_progress)
    local peek = state == 'e' and peek_finished
                 or state == 'w' and peek_waiting or plan.fifo and peek_fifo
                 or peek_standard

    if not scan then
        return Report.err('LIMIT', 'invalid cursor')
    end

    peek(scan, state)

    return { scan.cursor or '', Scan.scan_results(scan) }
end
