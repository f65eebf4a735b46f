-- Logs: queues of partitions (lanes) that are appended to, and groups of
-- consumers, each with a cursor on each lane.  See docs/internals/logs.md.
--
-- What a call knows of a queue is a table t: its plan p, the numbers of its hot
-- hash, and what the call has read and will write.  A call reads and decides
-- first, and writes when nothing can fail any more.
--
-- { nil } is an empty list with room for one element: growing a table is slow.
--
-- Q is a random 12-character id.  Partition numbers (l), group numbers (g) and
-- offsets start at 1.  Strings are stored as canonically escaped JSON, so
-- newlines can separate them.  A project has these keys, after "root:":
--
--     ln, ll          hash: name → Q; sorted set: the names
--     lz              hash: the maintenance mode, push and pop
--     lN:NAMESPACE, lT:TASK, lG:GROUP
--                     sorted sets: log names by label or group
--     lNS, lTS, lGS   sorted sets: all namespaces, tasks and groups
--     lKA, lKA:GROUP  sorted sets: dead letter "Q:row" → failure time; cleaned
--                     lazily
--     lw, lw:NAME     sorted sets: trace name → last use; "Q:trace:l:id" →
--                     time.  Each keeps the latest 10,000.
--     lW:NAME         hash: "Q:l:id" → its number of traces with that name
--     lF              hash, for 24 hours: pop by label → "left:soon:last"
--                     (find.lua)
--     le:LEASE        string, until the lease ends: "Q:g:l" of each leased
--                     partition.  The cursors are authoritative.
--
-- A log has these:
--
--     lq:Q            hash: v (format version), id, name, ns, task, ct
--                     (creation time) and opt (JSON options)
--     lh:Q            hash: the state, also called the hot hash
--     lp:Q, ld:Q      hashes: partition name → l; l → partition record
--     lm:Q            hash: "l:start" → a segment whose first offset is start
--                     (ngx_queues_base_segment.h)
--     la:Q            sorted set: l → activity sequence number
--     lt:Q            sorted set, a sparse time index: "l:ms:start",
--                     zero-padded to 12, 13 and 12 digits
--     lo:Q            sorted set: nonempty l → its first segment's time, or its
--                     next retention check
--     li:Q:W, lj:Q:W  The index of ids: ids.lua and runs.lua
--     lg:Q, lf:Q      hashes: group name → group record; deleted group with
--                     dead letters → g
--     lc:Q:g          hash: l → cursor
--     lr:Q:g          sorted set, the ready set: l → earliest pop time
--     lk:Q, lX:Q      hashes: row number → dead letter; "l:id" → row numbers
--     lK:Q, lK:Q:g    sorted sets: the row numbers of all groups, or of one
--     lv:Q, lu:Q      hashes: number → trace; "l:id" → trace numbers
--
-- The fields of the state hash:
--
--     s       "w:Q:lease:retry:delay:window:ret:cret:maxwait:dlq:enc:dedup:", then
--             "minpop:name".  The flags in w are 1 if a pop waits, and 2 if a
--             pop by label does.  Durations are seconds, except minpop.
--     n       The counters below, as 6-byte big-endian integers, which saves
--             decimal conversions in every push
--     rr      The retention pass over consumed messages: due.lua
--     o + g   "ct:mode:from:new" while the group's start is open: start.lua
--     k + g   "ct:mode:from:" of a start that a seek has set: start.lua
--     x + g   The part of the group's passed that it has not consumed, such as
--             seeks and expired messages.  It can be negative.
--     tr      The last trace number
--     rl, rd  The positions of running partition and dead-letter repairs
--
-- The counters, in order:
--
--     act, seen            The last activity number; the highest that any group
--                          has read
--     last, reg            The time of the last push or registration; the time
--                          that new messages must follow
--     n, pushed            The messages stored, and those ever pushed
--     lanes, groups, dead  The last partition, group and dead-letter numbers
--     iw, is, ip, ir       The current id window; its start; 1 if a previous
--                          one exists; the last window with ranges
--     big                  The largest segment (bytes), to keep reads within
--                          4 MiB
--
-- A partition record has three parts:
--
--     1  Six 6-byte integers: the next offset, the head offset, the last
--        segment's start and time, the activity number and the creation time
--     2  Two bytes with three 5-bit fields, lowest first: the segments plus
--        8 KiB units since the last entry in lt, the last window with
--        individual ids, and the last window with ranges.  A window is
--        W mod 31 + 1, or 0 for none.
--     3  The name
--
-- A group record is "g:seen:mode:from:ct:passed:base:consumed".  New cursors
-- start at the head (mode a) or at the time from (mode t).  passed counts the
-- offsets that its cursors have passed, and base the messages that it skipped
-- by taking only new ones.  The estimated lag is pushed - base - passed.
-- consumed is the time of the last commit.
--
-- A cursor is "committed:seg:lease:expiry:last:lastseg:retries:consumed",
-- followed by the leased ids as lines.  last is the last leased offset.  seg
-- and lastseg locate the segments after committed and last.  An expiry without
-- a lease is the end of a retry delay.

local Log = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Project, Report = require('lib.project'), require('lib.report')
local Convert, LogMemory = require('log.convert'), require('log.memory')
local LogQueue, Recover = require('log.queue'), require('log.recover')
local LogRepair, Arguments = require('log.repair'), require('lib.arguments')
local Quota = require('lib.quota')
local call, find, match, rep = redis.call, string.find, string.match, string.rep
local concat, max, min = table.concat, math.max, math.min

function Log.names(root)        return root .. ':ln' end
function Log.listing(root)      return root .. ':ll' end
function Log.switches(root)     return root .. ':lz' end
function Log.rounds(root)       return root .. ':lF' end
function Log.settings(root, q)  return root .. ':lq:' .. q end
function Log.hot(root, q)       return root .. ':lh:' .. q end
function Log.lease(root, lease) return root .. ':le:' .. lease end
function Log.of_space(root, s)  return root .. ':lN:' .. s end
function Log.of_task(root, s)   return root .. ':lT:' .. s end
function Log.of_group(root, s)  return root .. ':lG:' .. s end

Log.POPS = 1000             -- messages of a pop
Log.GROUPS = 10000          -- groups of a queue
Log.CURSOR_BYTES = 80       -- what a group keeps for each partition
Log.KNOWN = 900             -- s for which ids are known at least
Log.FULL = 100              -- messages for which windowBuffer waits no longer
Log.SECONDS = 2147483647    -- the longest lease

local QUEUE_MEMORY = 2048   -- estimated overhead in bytes
local NAME_COPIES = 8


local plans, remember_plan = Lib.bounded_cache(1000)    -- field s → its plan
local known, nknown = {}, 0                             -- root → name → Q

local KEYS = { lanes = 'lp', records = 'ld', segments = 'lm', noted = 'la',
               times = 'lt', oldest = 'lo', groups = 'lg', dead = 'lk',
               rows = 'lK', row_of = 'lX', index = 'li', runs = 'lj',
               traces = 'lv', traced = 'lu', former = 'lf' }

-- The numbers of a hot hash are one field of it, as they are read and written
-- together with each push: of 13 fields that took a tenth of its time.
local NUMBERS = '>I6I6I6I6I6I6I6I6I6I6I6I6I6I6'


-- The settings of a queue that a push or pop gives birth to.  Labels are
-- the first two parts of its name.
function Log.defaults(name)
    local space, task = match(name, '^([^.]*)%.?([^.]*)')

    return { lease = 300, retry = 3, delay = 0, window = 0, ret = 0,
             cret = 0, maxwait = 0, dlq = 1, enc = 0, dedup = 3600,
             minpop = 0, ns = space, task = task, opt = '' }
end


-- The field s of a hot hash.
function Log.pack(flags, q, name, s)
    return concat({ flags, q, s.lease, s.retry, s.delay, s.window, s.ret,
                    s.cret, s.maxwait, s.dlq, s.enc, s.dedup, s.minpop,
                    name }, ':')
end


-- What it says, with the names of the queue's keys; shared by calls, and
-- never changed.
function Log.plan(root, s)
    local p = plans[s]

    if p and p.root == root then
        return p
    end

    local flags, q, lease, retry, delay, window, ret, cret, maxwait, dlq,
          enc, dedup, minpop, name
        = match(s, '^(%d):([^:]*):' .. rep('(%d+):', 11) .. '(.*)$')

    p = {
        s = s, root = root, q = q, flags = tonumber(flags), name = name,
        lease = tonumber(lease), retry = tonumber(retry),
        delay = delay * 1000, window = window * 1000,
        timed = delay + window > 0,
        ret = ret * 1000, cret = cret * 1000, maxwait = maxwait * 1000,
        dlq = dlq == '1', sealed = enc, dedup = dedup * 1000,
        minpop = tonumber(minpop), hot = Log.hot(root, q),
        span = max(dedup + 0, cret + 0, Log.KNOWN) * 1000
    }

    -- how old a message gets, whatever becomes of it
    p.age = p.ret > 0 and p.maxwait > 0 and min(p.ret, p.maxwait)
            or max(p.ret, p.maxwait)

    for field, tag in pairs(KEYS) do
        p[field] = concat({ root, tag, q }, ':')
    end

    return remember_plan(s, p)
end


-- A call: what it has read of queues, by Q and by name.
function Log.call(root)
    local now = Context.now()

    return { root = root, now = now, text = Convert.digits[now],
             list = { nil }, by_q = {}, by_name = {}, planned = 0 }
end


local function add(c, p)
    local t = { p = p, c = c, lane_of = {}, group_of = {}, group_list = {},
                act = 0, seen = 0, last = 0, reg = 0, n = 0, pushed = 0,
                lanes = 0, groups = 0, dead = 0, iw = 0, is = 0, ip = 0,
                ir = 0, big = 0, stored = 0 }

    c.list[#c.list + 1], c.by_q[p.q], c.by_name[p.name] = t, t, t

    return t
end


-- The numbers of the hot hash are fields of t then.
local function numbers(t, text)
    t.act, t.seen, t.last, t.reg, t.n, t.pushed, t.lanes, t.groups, t.dead,
    t.iw, t.is, t.ip, t.ir, t.big
        = struct.unpack(NUMBERS, text or rep('\0', 84))

    t.read = true
end


function Log.numbers(t)
    if not t.read then
        numbers(t, call('HGET', t.p.hot, 'n'))
    end
end


-- One that log_write_numbers() writes.
function Log.set(t, name, value)
    Log.numbers(t)
    t[name], t.set = value, true
end


function Log.write_numbers(t)
    if t.set then
        call('HSET', t.p.hot, 'n',
             struct.pack(NUMBERS, t.act, t.seen, t.last, t.reg, t.n, t.pushed,
                         t.lanes, t.groups, t.dead, t.iw, t.is, t.ip, t.ir,
                         t.big))
        t.set = false
    end
end


-- Adds a log to the call; text is the field s, or false if that is missing.
-- A call that lists logs skips one of an unknown format; others fail.
local function load(c, q, text)
    local settings = Log.settings(c.root, q)
    local version = call('HGET', settings, 'v')

    if version and version ~= Lib.SCHEMA then
        if not c.listing then
            Report.check_record(settings, 'log')
        end

        Report.attempt(Report.check_record, settings, 'log')
        return
    end

    if text then
        return add(c, Log.plan(c.root, text))
    end

    text = version and Recover.recover_plan(c.root, q)

    if text then
        local log = add(c, Log.plan(c.root, text))

        Recover.recover_numbers(log)
        return log
    end
end


-- The queue with this Q, or nothing.  Without its numbers.
function Log.by_id(c, q)
    local t = c.by_q[q]

    if t == nil then
        local s = call('HGET', Log.hot(c.root, q), 's')

        t = load(c, q, s) or false
        c.by_q[q] = t
    end

    return t or nil
end


local function read_hot(c, q, name)
    local h = call('HMGET', Log.hot(c.root, q), 's', 'n')
    local t = c.by_q[q] or load(c, q, h[1])

    if t and t.p.name == name then
        if not t.read then
            numbers(t, h[2])
        end

        return t
    end
end


-- The queue of this name, or nothing.  s says itself whether Q is still the
-- one that was meant.
function Log.by_name(c, name)
    local t = c.by_name[name]

    if t then
        Log.numbers(t)
        return t
    end

    local names = known[c.root]
    local q = names and names[name]

    t = q and read_hot(c, q, name)
    if t then
        return t
    end

    q = call('HGET', Log.names(c.root), name) or Recover.recover_id(c, name)
    t = q and read_hot(c, q, name)

    if t then
        if nknown >= 1000 then
            known, nknown, names = {}, 0, nil
        end

        if not names then
            names = {}
            known[c.root] = names
        end

        names[name], nknown = q, nknown + 1
    end

    return t or nil
end


-- Wraps a read-only handler(root, args, log).  Errors: NOQUEUE.
Log.with_log = Arguments.resolver(function(root, name)
    return Log.by_name(Log.call(root), name)
end, Report.noqueue)


-- Like log_by_name(), for a call that writes: repairs lost keys first.
function Log.open(context, name)
    local log = Log.by_name(context, name)

    if not log or log.new or log.opened then
        return log
    end

    if not LogRepair.repair(log) then
        known[context.root], context.by_name[name] = nil, nil
        return Log.open(context, name)
    end

    log.opened = true

    return log
end


-- Like log_by_name(), for a call that goes through many logs.
function Log.listed(context, name)
    context.listing = true

    return Log.by_name(context, name)
end


-- A queue that is to be made, or nothing and an error; log_make() writes it.
-- Keys of a wrong type fail here.
function Log.new_queue(c, name, q, uuid, s)
    local root = c.root

    if q == '' or find(q, '[: ]') then
        return nil, Report.wrong('log_push')
    end

    if call('EXISTS', Log.settings(root, q), Log.hot(root, q)) > 0 then
        return nil, Report.err('IDTAKEN', 'a queue with this id exists')
    end

    LogMemory.will_write(c, QUEUE_MEMORY + NAME_COPIES * #name)
    call('ZCARD', Log.listing(root))
    LogQueue.check_labels(root, s.ns, s.task)

    local t = add(c, Log.plan(root, Log.pack(0, q, name, s)))

    numbers(t)
    t.new = { uuid = uuid, s = s }

    return t
end


function Log.label(root, name, space, task)
    if space ~= '' then
        call('ZADD', Log.of_space(root, space), '0', name)
        call('ZADD', LogQueue.spaces(root), '0', space)
    end

    if task ~= '' then
        call('ZADD', Log.of_task(root, task), '0', name)
        call('ZADD', LogQueue.tasks(root), '0', task)
    end
end


-- Whoever waits for queues with its labels does not know it yet.
function Log.make(t)
    local root, p, s = t.c.root, t.p, t.new.s

    call('HSET', Log.names(root), p.name, p.q)
    call('ZADD', Log.listing(root), '0', p.name)
    call('HSET', Log.settings(root, p.q), 'v', Lib.SCHEMA, 'id', t.new.uuid,
         'name', p.name, 'ns', s.ns, 'task', s.task, 'ct', t.c.text, 'opt',
         s.opt)
    call('HSET', p.hot, 's', p.s)
    Log.label(root, p.name, s.ns, s.task)
    Project.hint(root, 'd')
    t.new = nil
end


function Log.create_queue(c, name, q, uuid, s)
    local rejection = Context.limit
                      and Quota.admit_resources(c.root, 1, #name + #s.opt)

    if rejection then
        return nil, rejection
    end

    local t, failed = Log.new_queue(c, name, q, uuid, s)

    if t then
        Log.make(t)
    end

    return t, failed
end


-- Adds two arguments to one of the lists of a table, which is false at first.
function Log.put(lists, name, a, b)
    local list = lists[name]

    if not list then
        lists[name] = { a, b }
        return
    end

    local n = #list

    list[n + 1], list[n + 2] = a, b
end


-- Calls a command with a key and many arguments, n of them.
function Log.many(command, key, list, n)
    if n <= 1000 then
        if n > 0 then
            return call(command, key, unpack(list, 1, n))
        end

        return {}
    end

    local all, count = {}, nil

    for a = 1, n, 1000 do
        local some = call(command, key, unpack(list, a, min(a + 999, n)))

        if type(some) == 'table' then
            Lib.extend(all, some)
        else
            count = (count or 0) + some
        end
    end

    return count or all
end


function Log.unlink(keys)
    for first = 1, #keys, Lib.BATCH do
        call('UNLINK', unpack(keys, first, min(first + Lib.BATCH - 1, #keys)))
    end
end


-- A page of a sorted set, from the highest score down.  Further arguments are
-- options of ZRANGE.
function Log.newest(key, offset, limit, ...)
    return call('ZRANGE', key, Lib.text(offset), Lib.text(offset + limit - 1),
                'REV', ...)
end


-- The numbers of a message's dead letters or traces, from their index.
function Log.numbers_of(index, l, id)
    return Lib.matches(call('HGET', index, l .. ':' .. id) or '', '%d+')
end


function Log.remove_number(index, l, id, number)
    local left = Lib.distinct(Log.numbers_of(index, l, id), number)

    if left[1] then
        call('HSET', index, l .. ':' .. id, concat(left, ' '))
    else
        call('HDEL', index, l .. ':' .. id)
    end
end
