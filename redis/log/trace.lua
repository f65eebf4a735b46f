-- Logs: traces, what consumers note of messages.

local Trace = ...
local Context = require('lib.context')
local Lib, Report = require('lib.lib'), require('lib.report')
local LogDead, Log = require('log.dead'), require('log.log')
local LogRead = require('log.read')
local Quota = require('lib.quota')
local call, match = redis.call, string.match
local sub, concat = string.sub, table.concat
local min = math.min

function Trace.trace_names(root)       return root .. ':lw' end
function Trace.traces_of(root, name)   return root .. ':lw:' .. name end
function Trace.traced_of(root, name)   return root .. ':lW:' .. name end

local OF_MESSAGE = 1000     -- traces of a message
local OF_NAME = 10000       -- of a name
local NAMES = 10000         -- names of a project
local OF_QUEUE = 100000     -- traces of a queue
local PAGE = 1000           -- rows of a call
local ENTRY_OVERHEAD = 400  -- bytes of a trace, and of each of its names
local TRACE = '^(%d+):(%d+):(%d+):(%d+):(%d+):(%d+):(%d+)\n()'


-- A trace: l:ms:a:b:c:d:e, a line feed, then id (a bytes), id of the message
-- (b), group (c), type (d), data (e), and its names in lines.
local function read_trace(number, text)
    local l, ms, a, b, c, d, e, at = match(text, TRACE)
    local one = { number = number, l = l, ms = ms }

    for _, part in ipairs({ { 'id', a }, { 'txn', b }, { 'group', c },
                            { 'type', d }, { 'data', e } }) do
        one[part[1]] = sub(text, at, at + part[2] - 1)
        at = at + part[2]
    end

    one.names = Lib.matches(sub(text, at), '[^\n]+')

    return one
end


-- What a trace is among those of a name: "Q:number:l:id".
local function member_of(t, one)
    return concat({ t.p.q, one.number, one.l, one.txn }, ':')
end


-- Takes members off a name; a name without any is forgotten.
local function unname(root, name, members)
    local key, traced = Trace.traces_of(root, name),
                        Trace.traced_of(root, name)

    for i = 1, #members do
        if call('ZREM', key, members[i]) == 1 then
            local q, message = match(members[i], '^([^:]*:)%d+:(.*)$')

            message = q .. message

            if call('HINCRBY', traced, message, '-1') <= 0 then
                call('HDEL', traced, message)
            end
        end
    end

    if call('ZCARD', key) == 0 then
        call('UNLINK', key, traced)
        call('ZREM', Trace.trace_names(root), name)
    end
end


-- Removes a trace of a queue, if it is there.
local function remove(t, number)
    local text = call('HGET', t.p.traces, number)

    if not text then
        return
    end

    local one = read_trace(number, text)

    Log.remove_number(t.p.traced, one.l, one.txn, number)
    call('HDEL', t.p.traces, number)

    for i = 1, #one.names do
        unname(t.p.root, one.names[i], { member_of(t, one) })
    end
end


-- A trace is among those of a name.
local function add_name(t, one, name)
    local root = t.p.root
    local key, names = Trace.traces_of(root, name), Trace.trace_names(root)

    call('ZADD', key, t.c.text, member_of(t, one))
    call('HINCRBY', Trace.traced_of(root, name),
         concat({ t.p.q, one.l, one.txn }, ':'), '1')
    call('ZADD', names, t.c.text, name)

    if call('ZCARD', key) > OF_NAME then
        unname(root, name, call('ZRANGE', key, '0', '0'))
    end

    if call('ZCARD', names) > NAMES then
        local first = call('ZRANGE', names, '0', '0')[1]

        call('UNLINK', Trace.traces_of(root, first),
             Trace.traced_of(root, first))
        call('ZREM', names, first)
    end
end


-- log_trace: notes something of a message, which need not be there.
-- Errors: NOMESSAGE (no such queue or lane), PROJECTLIMIT.
-- Cost: O(names * log).
function Trace.log_trace(root, args)
    local t = Log.by_id(Log.call(root), args.log_id)

    if not t or call('HEXISTS', t.p.records, args.partition) == 0 then
        return Report.err('NOMESSAGE', 'no such partition')
    end

    local names = Lib.distinct(args.names, '')

    Lib.check_types('HLEN', t.p.traces, t.p.traced)
    call('ZCARD', Trace.trace_names(root))

    for _, name in ipairs(names) do
        call('ZCARD', Trace.traces_of(root, name))
        call('HLEN', Trace.traced_of(root, name))
    end

    local rejection = Context.limit and Quota.admit(root, #args.data
        + (#names + 1) * (ENTRY_OVERHEAD + 2 * #args.transaction_id)
        + 4 * #concat(names) + #args.group + #args.type)

    if rejection then
        return rejection
    end

    local last = tonumber(call('HGET', t.p.hot, 'tr') or 0) + 1
    local one = { number = Lib.text(last), l = args.partition,
                  txn = args.transaction_id }
    local list = Log.numbers_of(t.p.traced, one.l, one.txn)

    if #list >= OF_MESSAGE then
        remove(t, list[1])
    end

    remove(t, Lib.text(last - OF_QUEUE))
    list = Log.numbers_of(t.p.traced, one.l, one.txn)
    list[#list + 1] = one.number
    call('HSET', t.p.hot, 'tr', one.number)
    call('HSET', t.p.traced, one.l .. ':' .. one.txn, concat(list, ' '))
    call('HSET', t.p.traces, one.number,
         concat({ concat({ one.l, t.c.text, #args.id, #one.txn, #args.group,
                           #args.type, #args.data }, ':') .. '\n',
                  args.id, one.txn, args.group, args.type, args.data,
                  concat(names, '\n') }))

    for i = 1, #names do
        add_name(t, one, names[i])
    end

    return 1
end


local function tell(out, one)
    Lib.append(out, one.id, one.type, one.data, one.group, one.ms, #one.names,
               unpack(one.names))
end


-- log_traces: the traces of a message, the oldest first, up to 4 MiB.
-- Cost: O(traces).
function Trace.log_traces(root, args)
    local t = Log.by_id(Log.call(root), args.log_id)
    local numbers = t and Log.numbers_of(t.p.traced, args.partition,
                                         args.transaction_id)
    local out, bytes = {}, 0

    for _, number in ipairs(numbers or {}) do
        local text = bytes < Lib.BYTES and call('HGET', t.p.traces, number)

        if text then
            bytes = bytes + #text
            tell(out, read_trace(number, text))
        end
    end

    return out
end


-- log_traces_named: the traces that have a name, the newest first, up to
-- 4 MiB.  Those of queues that are no more are dropped.
-- At most 1,000.  payload is empty if the message is gone.
-- Cost: O(limit * log).
function Trace.log_traces_named(root, args)
    local c, limit, offset = Log.call(root), args.limit, args.offset
    local out, bytes, gone = { 0 }, 0, {}
    local key = Trace.traces_of(root, args.name)

    for _, member in ipairs(Log.newest(key, offset, min(limit, PAGE))) do
        local q, number = match(member, '^([^:]*):(%d+):')
        local t = Log.by_id(c, q)
        local text = t and call('HGET', t.p.traces, number)

        if bytes >= Lib.BYTES then
            break
        end

        if text then
            local one = read_trace(number, text)
            local m = LogRead.message_of(t, one.l, one.txn)
                      or { sealed = '0', payload = '' }

            tell(out, one)
            Lib.append(out, one.txn, t.p.q, one.l, t.p.name,
                       LogDead.lane_name(t, one.l), m.sealed, m.payload)
            bytes = bytes + #text + #m.payload
        else
            gone[#gone + 1] = member
        end
    end

    if gone[1] and not Context.is_read_only then
        unname(root, args.name, gone)
    end

    out[1] = call('ZCARD', key)

    return out
end


-- log_trace_names: the names that traces have, the one that was used last
-- first.
-- At most 1,000.
-- Cost: O(limit + log).
function Trace.log_trace_names(root, args)
    local key = Trace.trace_names(root)
    local list = Log.newest(key, args.offset, min(args.limit, PAGE),
                            'WITHSCORES')
    local out = { call('ZCARD', key) }

    for i = 1, #list, 2 do
        Lib.append(out, list[i], call('ZCARD', Trace.traces_of(root, list[i])),
                   call('HLEN', Trace.traced_of(root, list[i])), list[i + 1])
    end

    return out
end
