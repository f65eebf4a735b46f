-- Queues: create, get, list, update, purge, delete.

local Queue = ...
local FifoSend = require('fifo.send')
local Context = require('lib.context')
local Lib = require('lib.lib')
local Page = require('lib.page')
local Project = require('lib.project')
local Report = require('lib.report')
local Hooks = require('queue.hooks')
local Keys = require('queue.keys')
local Records = require('queue.records')
local call, try, find = redis.call, redis.pcall, string.find
local gmatch, sub, concat = string.gmatch, string.sub, table.concat
local floor, max, min = math.floor, math.max, math.min


function Queue.read_settings(key)
    return call('HMGET', key, 'v', 'id', 'name', 'kind', 'vt', 'wait', 'ret',
                'delay', 'max', 'cbd', 'dlq', 'mrc', 'ct', 'ut')
end


-- Stores what Queue.read_settings() returns; command is call or try.
function Queue.write_settings(command, key, s)
    command('HSET', key, 'v', s[1], 'id', s[2], 'name', s[3], 'kind', s[4],
            'vt', s[5], 'wait', s[6], 'ret', s[7], 'delay', s[8], 'max', s[9],
            'cbd', s[10], 'dlq', s[11], 'mrc', s[12], 'ct', s[13], 'ut', s[14])
end


-- The plan and the settings of a queue, or nothing.
function Queue.find_settings(root, ref)
    local p = Keys.find(root, ref or '', Keys.read_plan)
    local s = p and Records.load_settings(root, p.q)

    if s then
        return p, s
    end
end


-- Appends the 14 elements of a settings reply.  The dead-letter queue is told
-- by its UUID.
-- Elements: Q id name kind vt wait ret delay max cbd dlq mrc ct ut.
function Queue.settings(out, root, q, s)
    local n = #out

    out[n + 1], out[n + 2], out[n + 3], out[n + 4] = q, s[2], s[3], s[4]

    for i = 5, 14 do
        out[n + i] = tonumber(s[i]) or 0
    end

    out[n + 11] = s[11] ~= '' and (call('HGET', Keys.queue(root, s[11]), 'id')
                                   or (Records.load_settings(root, s[11]) or {})[2])
                  or ''

    return out
end


-- Counts the queues that name a queue as their dead-letter queue.
function Queue.refer(root, q, dlq, by)
    if dlq == '' or dlq == q then
        return
    end

    if call('HINCRBY', Keys.sources(root), dlq, by) <= 0 then
        call('HDEL', Keys.sources(root), dlq)
    end
end


function Queue.unlink(p)
    call('UNLINK', unpack(p.keys))
    call('UNLINK', Keys.exit_keys(p))
end


-- What a hot hash has for a generation without messages.
function Queue.reset(p_hot, s)
    call('HSET', p_hot, 's', s, 'cur', '0-0', 't', '0', 'nb', '0', 'nf', '0',
         'hx', '0', 'n', '0')
    call('HDEL', p_hot, 'ex', 'dl', 'dropped', 'rd', 'in', 'repair')
end


-- The dead-letter queue that a reference means, for a queue of this id and
-- kind: its id, '' for none; or nothing and an error.
local function dead_letters(root, ref, q, kind)
    if ref == '' then
        return ''
    end

    local p = Keys.find(root, ref, Keys.read_plan)

    if not p then
        return nil, Report.err('NODLQ', 'no such dead-letter queue')
    end

    if p.q == q then
        return nil, Report.err('DLQSELF', 'a queue cannot be its own')
    end

    if p.fifo ~= (kind == 'fifo') then
        return nil,
               Report.err('DLQKIND', 'the dead-letter queue is of another kind')
    end

    return p.q
end


-- What a call was answered that had this key, as strings; or nothing, and an
-- error where the call was another one.
function Queue.answered(root, key, hash)
    local text = key and call('GET', Keys.once(root, key))

    if not text then
        return
    end

    local out = {}

    for part in gmatch(text, '([^\n]*)\n') do
        out[#out + 1] = part
    end

    if out[1] ~= hash then
        return nil, Report.err('CONFLICT', 'another call had this key')
    end

    return { unpack(out, 2) }
end


-- The reply that a queue_create had, or an error.
local function created(root, key, hash)
    local out, failed = Queue.answered(root, key, hash)

    for i = 5, out and #out or 0 do
        out[i] = i ~= 11 and tonumber(out[i]) or out[i]
    end

    return out or failed
end


-- queue_create: makes a queue.
-- Keys: root.  Arguments: Q id name kind vt wait ret delay max cbd dlq mrc;
-- dlq is a reference, or empty.  Two more where the call may come again: a
-- key, and the hash of what is asked for.  Reply: settings, those of the first
-- answer for 24 hours where the key and hash are the same.  Errors: EXISTS
-- (the name), IDTAKEN (Q is in use), NODLQ, DLQKIND, CONFLICT (the key is the
-- same, the hash not).
-- Cost: O(log queues).
function Queue.queue_create(root, args)
    local q, name, kind, key = args[1], args[3], args[4], args[13]

    if (#args ~= 12 and #args ~= 14) or find(q .. args[2], ':', 1, true)
        or (kind ~= 'standard' and kind ~= 'fifo')
    then
        return Report.wrong('queue_create')
    end

    for i = 5, 12 do
        if i ~= 11 and not tonumber(args[i]) then
            return Report.wrong('queue_create')
        end
    end

    local before = created(root, key, args[14])
    if before then
        return before
    end

    local holder = Records.queue_id(root, name)

    if holder and Records.load_settings(root, holder) then
        return Report.err('EXISTS', 'a queue of this name exists')
    end

    if call('EXISTS', Keys.queue(root, q), Keys.hot(root, q)) > 0 then
        return Report.err('IDTAKEN', 'a queue with this id exists')
    end

    local dlq, failed = dead_letters(root, args[11], q, kind)
    if failed then
        return failed
    end

    Records.restore_listing(root)           -- keys of a wrong type fail here
    call('HLEN', Keys.sources(root))

    local now = Lib.text(floor(Context.now() / 1000))
    local s = { Lib.SCHEMA, args[2], name, kind, args[5], args[6], args[7],
                args[8], args[9], args[10], dlq, args[12], now, now }

    Queue.write_settings(call, Keys.queue(root, q), s)
    Queue.reset(Keys.hot(root, q), Keys.pack('0', q, '1', '0-0', s))
    call('HSET', Keys.names(root), name, q)
    try('HSET', Records.names_copy(root), name, q)
    Keys.forget_name(root, name)
    call('ZADD', Keys.listing(root), '0', name)
    Queue.refer(root, q, dlq, 1)

    local out = Queue.settings({}, root, q, s)

    if key then
        call('SET', Keys.once(root, key), args[14] .. '\n' .. concat(out, '\n')
             .. '\n', 'EX', '86400')
    end

    return out
end


-- queue_get: the settings of a queue.
-- Keys: root.  Arguments: ref.  Reply: settings.  Errors: NOQUEUE.
-- Cost: O(1).
function Queue.queue_get(root, args)
    local p, s = Queue.find_settings(root, args[1])

    if not p then
        return Report.noqueue()
    end

    return Queue.settings({}, root, p.q, s)
end


-- queue_list: queues in order of their names.
-- Keys: root.  Arguments: prefix after limit; after is the last name of the
-- page before, or empty.  Reply: more (1: there are further ones), then
-- settings of each.
-- Cost: O(log queues + limit).
function Queue.queue_list(root, args)
    local prefix, after, limit = args[1], args[2], tonumber(args[3])

    if not limit then
        return Report.wrong('queue_list')
    end

    limit = max(1, min(limit, Lib.BATCH))

    local from = '[' .. prefix
    if after ~= '' and not Lib.before(after, prefix) then
        from = '(' .. after
    end

    local function append(out, name)
        local queue_id = Records.queue_id(root, name)
        local settings = queue_id and Records.load_settings(root, queue_id)

        if settings then
            return Queue.settings(out, root, queue_id, settings)
        end

        Report.damage('queue "' .. name .. '" is listed but has no record')
    end

    return Page.index_page(Records.restore_listing(root) or Keys.listing(root),
                           from,
                           prefix == '' and '+' or '(' .. prefix .. '\255', limit,
                           append)
end


-- Where the fields of an update stand in what Queue.read_settings() returns.
local PLACES = { vt = 5, wait = 6, ret = 7, delay = 8, max = 9, cbd = 10,
                 dlq = 11, mrc = 12 }


-- queue_update: changes settings.
-- Keys: root.  Arguments: ref, then pairs of a field (vt wait ret delay max
-- cbd dlq mrc) and its value; that of dlq is a reference, or empty.  Reply:
-- settings.  Errors: NOQUEUE, NODLQ, DLQKIND, DLQSELF, NOTFIFO (content-based
-- deduplication is for FIFO queues).
-- Cost: O(fields).
function Queue.queue_update(root, args)
    local p, s = Queue.find_settings(root, args[1])

    if not p then
        return Report.noqueue()
    end

    if #args % 2 == 0 then
        return Report.wrong('queue_update')
    end

    local write, new = { Keys.queue(root, p.q) }, {}

    for i = 1, 14 do
        new[i] = s[i]
    end

    for i = 2, #args, 2 do
        local field, value, failed = args[i], args[i + 1], nil

        if not PLACES[field]
            or not (field == 'dlq' or tonumber(value))
        then
            return Report.wrong('queue_update')
        end

        if field == 'dlq' then
            value, failed = dead_letters(root, value, p.q, s[4])
            if failed then
                return failed
            end
        end

        if field == 'cbd' and value == '1' and not p.fifo then
            return Report.err('NOTFIFO', 'only FIFO queues deduplicate')
        end

        new[PLACES[field]] = value
        write[i], write[i + 1] = field, value
    end

    local now = Context.now()

    new[14] = Lib.text(floor(now / 1000))
    write[#write + 1] = 'ut'
    write[#write + 1] = new[14]

    call('HLEN', Keys.sources(root))        -- keys of a wrong type fail here
    call('ZCARD', Project.agenda(root))
    call('HSET', unpack(write))
    call('HSET', p.hot, 's', Keys.pack(sub(p.s, 1, 1), p.q, p.gen, p.low or '0-0',
                                       new))

    if new[11] ~= s[11] then
        Queue.refer(root, p.q, s[11], -1)
        Queue.refer(root, p.q, new[11], 1)
    end

    -- a longer retention may make receivable what was given up before; a
    -- shorter one, and fewer receives, may end what was kept
    if new[7] ~= s[7] or new[11] ~= s[11] or new[12] ~= s[12] then
        call('HSET', p.hot, 't', '0', 'hx', '0')
        Keys.due(p, now)
        Keys.wake(Keys.plan(root, call('HGET', p.hot, 's')))
    end

    return Queue.settings({}, root, p.q, new)
end


-- The larger of an id and the last one that a stream gave.
function Queue.last(key, id)
    if call('EXISTS', key) == 0 then
        return id
    end

    local info = try('XINFO', 'STREAM', key)

    -- Without XINFO, the id of a temporary entry is an upper bound.
    if info.err then
        local probe = call('XADD', key, '*', 'b', '')

        call('XDEL', key, probe)

        return Lib.after(probe, id) and probe or id
    end

    for i = 1, #info, 2 do
        if info[i] == 'last-generated-id' then
            if Lib.after(info[i + 1], id) then
                return info[i + 1]
            end
        end
    end

    return id
end


-- queue_purge: drops all messages, in flight ones too.
-- Keys: root.  Arguments: ref.  Reply: 1.  Errors: NOQUEUE.
-- Cost: O(1); the memory is freed in the background.
function Queue.queue_purge(root, args)
    local p, s = Queue.find_settings(root, args[1])

    if not p then
        return Report.noqueue()
    end

    local low = p.low or '0-0'

    if not p.fifo then
        low = Queue.last(p.z, Queue.last(p.m, low))
    end

    Queue.reset(p.hot, Keys.pack(sub(p.s, 1, 1), p.q, Lib.text(p.gen + 1), low, s))
    call('HSET', Keys.queue(root, p.q), 'gen', Lib.text(p.gen + 1))
    Queue.unlink(p)

    return 1
end


-- queue_delete: removes a queue with all it has, and tells its waiters.
-- Keys: root.  Arguments: ref.  Reply: 1; where it had a subscription, 1 and how
-- many subscriptions of the project are active now.  Errors: NOQUEUE; INUSE (it
-- is another one's dead-letter queue).
-- Cost: O(log queues); the memory is freed in the background.
function Queue.queue_delete(root, args)
    local p, s = Queue.find_settings(root, args[1])

    if not p then
        return Report.noqueue()
    end

    local q = p.q

    if call('HEXISTS', Keys.sources(root), q) == 1 then
        return Report.err('INUSE', 'another queue has it as dead-letter queue')
    end

    call('HLEN', Keys.names(root))          -- keys of a wrong type fail here
    call('ZCARD', Project.agenda(root))

    local subscription = Hooks.subscription_of(root, q)

    -- After the loss of the name index, another queue may have the name.
    if (call('HGET', Keys.names(root), s[3]) or q) == q then
        call('ZREM', Keys.listing(root), s[3])
        call('HDEL', Keys.names(root), s[3])
        try('HDEL', Records.names_copy(root), s[3])
    end

    call('ZREM', Project.agenda(root), q)
    Queue.refer(root, q, s[11], -1)
    Queue.unlink(p)

    if p.fifo then
        FifoSend.forget(p)
    end

    call('UNLINK', Keys.queue(root, q), p.hot)
    Project.hint(root, q)

    return subscription and { 1, Hooks.unsubscribe(root, subscription) } or 1
end
