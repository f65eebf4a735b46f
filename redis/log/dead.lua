-- Logs: dead letters.
--
-- A row is the line "l:g:offset:ms:failed-at:retries:sealed:a:b:c:d:e",
-- followed by five strings with the byte lengths a to e: the id, the producer,
-- the error, the payload ("null" if it has expired) and the group.  sealed
-- marks encryption.

local LogDead = ...
local Context = require('lib.context')
local Lib, Report = require('lib.lib'), require('lib.report')
local Ids, Lane = require('log.ids'), require('log.lane')
local Log, LogPush = require('log.log'), require('log.push')
local LogRepair = require('log.repair')
local call, match = redis.call, string.match
local sub, min = string.sub, math.min


-- The rows of all queues, of one group or of all: "Q:row" by when they failed.
function LogDead.dead_of(root, group)
    return root .. ':lKA' .. (group ~= '' and ':' .. group or '')
end

local PAGE = 1000           -- rows of a call
local ROW = '^(%d+):(%d+):(%d+):(%d+):(%d+):(%d+):(%d):(%d+):(%d+):(%d+)'
            .. ':(%d+):(%d+)\n()'


-- A row of dead letters.
local function read_row(number, text)
    local l, g, offset, ms, failed, retries, sealed, a, b, c, d, e, at
        = match(text, ROW)
    local row = { number = number, l = l, g = g, offset = offset, ms = ms,
                  failed = failed, retries = retries, sealed = sealed }

    for _, part in ipairs({ { 'id', a }, { 'producer', b }, { 'why', c },
                            { 'payload', d }, { 'group', e } }) do
        row[part[1]] = sub(text, at, at + part[2] - 1)
        at = at + part[2]
    end

    return row
end


-- Rows of a queue by their numbers, as far as they are there; they stop
-- where a call has read enough: bytes is what it has read before.  Returns
-- them, and the bytes.
function LogDead.dead_rows(t, numbers, bytes)
    local rows, i = {}, 1

    while numbers[i] and (bytes < Lib.BYTES or i == 1) do
        local last = min(#numbers, i + min(100, Lane.room(t, bytes)) - 1)
        local texts = call('HMGET', t.p.dead, unpack(numbers, i, last))

        for k = 1, last - i + 1 do
            if texts[k] then
                rows[#rows + 1] = read_row(numbers[i + k - 1], texts[k])
                bytes = bytes + #texts[k]
            end
        end

        i = last + 1
    end

    return rows, bytes
end


-- The name of a lane.
function LogDead.lane_name(t, l)
    if t.lane_of[l] == nil then
        local text = call('HGET', t.p.records, l)
        t.lane_of[l] = text and Lane.lane(l, text) or false
    end

    return t.lane_of[l] and t.lane_of[l].name or ''
end


-- Appends the 15 elements of a row to a reply.
function LogDead.tell_row(out, t, row)
    Lib.append(out, row.number, t.p.q, t.p.name, row.l,
               LogDead.lane_name(t, row.l), row.group, row.offset, row.ms,
               row.failed, row.retries, row.sealed, row.id, row.producer,
               row.why, row.payload)
end


-- Keys of a wrong type fail here.
function LogDead.check_rows(p, rows)
    Lib.check_types('HLEN', p.dead, p.row_of)
    Lib.check_types('ZCARD', p.rows, LogDead.dead_of(p.root, ''))

    for _, row in ipairs(rows) do
        Lib.check_types('ZCARD', p.rows .. ':' .. row.g,
                        LogDead.dead_of(p.root, row.group))
    end
end


-- Removes rows.
function LogDead.drop_rows(t, rows)
    local p = t.p

    LogDead.check_rows(p, rows)
    call('HLEN', p.former)

    for _, row in ipairs(rows) do
        local number, own = row.number, p.rows .. ':' .. row.g

        Log.remove_number(p.row_of, row.l, row.id, number)
        call('HDEL', p.dead, number)
        call('ZREM', p.rows, number)
        call('ZREM', own, number)

        if call('ZCARD', own) == 0 then
            call('HDEL', p.former, row.group)
        end

        for _, group in ipairs({ '', row.group }) do
            call('ZREM', LogDead.dead_of(p.root, group), p.q .. ':' .. number)
        end
    end
end


-- The set of the rows of a queue, of one group or of all; or nothing.
local function set_of(t, group)
    if group == '' then
        return t.p.rows
    end

    local g = Lane.group_named(t, group)
    local number = g and g.g or call('HGET', t.p.former, group)

    return number and t.p.rows .. ':' .. number or nil
end


-- A page of the rows of all queues.  Entries of deleted queues are dropped, and
-- the page is then filled up, 10 times at most.
local function tell_all(c, group, offset, limit)
    local key = LogDead.dead_of(c.root, group)
    local out, bytes, told = { 0 }, 0, 0

    for _ = 1, 10 do
        local gone = {}

        for _, member in ipairs(Log.newest(key, offset + told, limit - told)) do
            local q, number = match(member, '^(.*):(%d+)$')
            local t, rows = Log.by_id(c, q), {}

            if bytes >= Lib.BYTES then
                break
            end

            if t then
                rows, bytes = LogDead.dead_rows(t, { number }, bytes)
            end

            if rows[1] then
                LogDead.tell_row(out, t, rows[1])
                told = told + 1
            elseif not Context.is_read_only then
                gone[#gone + 1] = member
            end
        end

        Log.many('ZREM', key, gone, #gone)

        if not gone[1] or bytes >= Lib.BYTES or told >= limit then
            break
        end
    end

    out[1] = call('ZCARD', key)

    return out
end


-- log_dead: dead letters, the newest first.
-- An empty name means all queues (100,000 rows at most), an empty group all
-- groups.  A page ends after 1,000 rows or about 4 MiB.
-- Cost: O(limit + log rows).
function LogDead.log_dead(root, args)
    local c, offset, limit = Log.call(root), args.offset, min(args.limit, PAGE)

    if args.name == '' then
        return tell_all(c, args.group, offset, limit)
    end

    local t = Log.open(c, args.name)
    local key = t and set_of(t, args.group)

    if not key then
        return { 0 }
    end

    local out = { call('ZCARD', key) }
    local rows = LogDead.dead_rows(t, Log.newest(key, offset, limit), 0)

    for _, row in ipairs(rows) do
        LogDead.tell_row(out, t, row)
    end

    return out
end


-- All rows of a queue.
function LogDead.purge_dead(t)
    local p = t.p
    local keys = { p.dead, p.rows, p.row_of, p.former }

    for _, record in ipairs(Lib.extend(call('HVALS', p.groups),
                                       call('HVALS', p.former))) do
        keys[#keys + 1] = p.rows .. ':' .. match(record, '^%d+')
    end

    Log.unlink(keys)
end


-- log_purge_dead: removes the dead letters of a queue.
-- An empty group means all groups.  For one group, a call removes up to 1,000.
-- Cost: O(1), or O(rows * log).
function LogDead.log_purge_dead(root, args)
    local t = Log.open(Log.call(root), args.name)

    if t and args.group == '' then
        local count = call('ZCARD', t.p.rows)

        LogDead.purge_dead(t)

        return { count, 0 }
    end

    local key = t and set_of(t, args.group)

    if not key then
        return { 0, 0 }
    end

    local numbers = Log.newest(key, 0, PAGE)
    local rows = LogDead.dead_rows(t, numbers, 0)

    -- entries whose rows are lost would keep the purge from ending
    if not rows[1] then
        Log.many('ZREM', key, numbers, #numbers)
        Log.many('ZREM', t.p.rows, numbers, #numbers)
    end

    LogDead.drop_rows(t, rows)

    return { #rows, call('EXISTS', key) }
end


-- Returns the row numbers of a message, oldest first; only args.row unless that
-- is 0.
local function chosen_rows(log, args)
    local numbers = log and Log.numbers_of(log.p.row_of, args.partition,
                                           args.transaction_id) or {}

    if (args.row or 0) == 0 then
        return numbers
    end

    for _, number in ipairs(numbers) do
        if tonumber(number) == args.row then
            return { number }
        end
    end

    return {}
end


-- log_delete_dead: removes the dead letters of a message, or one of them.
-- Cost: O(rows * log).
function LogDead.log_delete_dead(root, args)
    local t = Log.by_id(Log.call(root), args.log_id)
    local numbers = chosen_rows(t, args)
    local rows = LogDead.dead_rows(t, { unpack(numbers, 1, PAGE) }, 0)

    if rows[1] then
        LogDead.drop_rows(t, rows)
    end

    return #rows
end


-- log_retry_dead: pushes the newest dead letter of a message anew, to the end
-- of its lane, and removes it.  row chooses another one.
-- If new_transaction_id was pushed before, the reply describes that message.
-- Errors: NOMESSAGE.
-- Cost: O(log).
function LogDead.log_retry_dead(root, args)
    local c = Log.call(root)
    local t = Log.by_id(c, args.log_id)

    if t then
        Log.numbers(t)
        LogRepair.repair(t)
    end

    local numbers = chosen_rows(t, args)
    local row = numbers[1] and LogDead.dead_rows(t, { numbers[#numbers] }, 0)[1]

    if not row then
        return Report.err('NOMESSAGE', 'no such dead letter')
    end

    LogDead.check_rows(t.p, { row })
    call('HLEN', t.p.former)
    c.as_it_was = true

    -- the arguments are those of log_push
    local lane, id = LogDead.lane_name(t, row.l), args.new_transaction_id
    local words, failed = LogPush.plan_push(c, {
        '1', t.p.name, '', '', '1',
        '1', lane, '1', row.sealed,
        Ids.hash(lane, id),
        Lane.segment(c.text, 1, row.sealed, row.producer, id, '',
                     Lib.text(#row.payload), ''),
        row.payload }, 1)

    if not words then
        return failed
    end

    LogPush.write_push(c)
    LogDead.drop_rows(t, { row })

    local q, l, ms, offset = match(words[1], '^(.-):(.-):(%d+):(%d+)')
    local before, at = match(words[1], ' 0:(%d+):(%d+)$')

    return { q, l, tonumber(at or ms), tonumber(before or offset) }
end
