-- Pub/Sub: snapshots.  One has what its subscription had not acknowledged when it
-- was made: a copy of its stream, in gx:N, or of the messages and groups of a FIFO
-- queue, in u, g, d and x of N:0.  What is published later comes to gx:N as well.
--
-- Besides the fields in catalog.lua, a record has t (the topic), filter, kind
-- (s or f) and expire.  A draft also has its progress in source, cursor, bytes
-- and backlog.

local Snapshot = ...
local FifoDue, Context = require('fifo.due'), require('lib.context')
local Lib, Project = require('lib.lib'), require('lib.project')
local Report, BringBack = require('lib.report'), require('pubsub.bring_back')
local Catalog = require('pubsub.catalog')
local SnapshotCopy, Sub = require('pubsub.snapshot_copy'), require('pubsub.sub')
local Topic = require('pubsub.topic')
local Quota = require('lib.quota')
local call = redis.call
local max = math.max

function Snapshot.snaps_by_name(root) return root .. ':gn' end

local function listing(root)   return root .. ':gm' end

local LIFE = 604800000          -- ms that a snapshot lives, less the age of the
local LEAST = 3600000           -- first message in it; and no less than that
local MOST = 1000               -- snapshots of a topic
local STEPS = 20                -- of a seek, which has to be through
local SEEK_WORK = 8388608       -- of those steps together: see Context.spend


-- Appends the six elements that tell of a snapshot.
local function tell(out, root, h)
    return Lib.append(out, h.id, tonumber(h.ver), h.name,
                      call('HGET', Topic.topic(root, h.t), 'name') or '',
                      tonumber(h.expire), h.cfg)
end


-- When the first message of a subscription was sent that is not acknowledged, or
-- nothing.
local function oldest_of(p, now)
    local sent

    if p.fifo then
        sent = Lib.first_score(p.x)
    else
        local head = call('XRANGE', p.m, '-', '+', 'COUNT', '1')[1]
        sent = head and Lib.sent(head[1])
    end

    return sent and max(sent, now - p.ret)
end


-- Keys of a wrong type fail here.
local function check(root, t)
    call('HLEN', Snapshot.snaps_by_name(root))
    Lib.check_types('ZCARD', listing(root), Project.agenda(root),
                    Topic.topic_snaps(root, t))
    Catalog.check_record(root, 'topic', t)
    call('HLEN', BringBack.uses(root))
end


-- snap_create: keeps what a subscription has not acknowledged.
-- max_ordered limits the messages of an ordered subscription.  If version is 0,
-- the copy is unfinished: repeat the call.  Errors: EXISTS, IDTAKEN, NOSUB,
-- DETACHED, TOOOLD (it would live for less than an hour), TOOBIG limit, FULL,
-- LIMIT, SEEKING (a seek is unfinished), TOOMANY (the topic has 1,000),
-- PROJECTLIMIT.
-- Cost: one step of SnapshotCopy.copy_backlog(); O(messages) if they are ordered.
function Snapshot.snap_create(root, args)
    local n, name, cfg = args.id, args.name, args.config

    if Catalog.resource_id(root, 'snapshot', name) then
        return Report.err('EXISTS', 'a snapshot of this name exists')
    end

    if call('EXISTS', BringBack.snap(root, n), BringBack.snap_stream(root, n),
            unpack(BringBack.group_keys(root, n .. ':0'))) > 0
        and call('HGET', BringBack.snap(root, n), 'name') ~= ''  -- not a draft
    then
        return Report.err('IDTAKEN', 'a snapshot with this id exists')
    end

    local record = Catalog.find(root, 'subscription', args.subscription)

    if not record then
        return Catalog.missing('subscription')
    end

    local f, p = Sub.open(root, record)

    if f.det == '1' then
        return Report.err('DETACHED', 'the subscription is detached')
    end

    check(root, f.t)
    Catalog.repair_listing(root, 'snapshot')
    Catalog.repair_listing(root, 'snapshot', f.t)

    if call('ZCARD', Topic.topic_snaps(root, f.t)) >= MOST then
        return Report.err('TOOMANY', 'the topic has 1,000 snapshots')
    end

    local rejection = Context.limit and Quota.admit_resources(root, 1, #cfg)

    if rejection then
        SnapshotCopy.discard_draft(root, n)
        return rejection
    end

    local now, steps, work = Context.now(), 0, 0

    while p.is_y and steps < STEPS and work < SEEK_WORK do
        local done, plan = pcall(BringBack.bring_back, p, now)

        work = work + Context.work
        p, steps, Context.work = done and plan or p, steps + 1, 0
    end

    if p.is_y then
        return Report.err('SEEKING', 'a seek of the subscription is not through')
    end

    if p.fifo then                      -- keys of a wrong type fail here
        FifoDue.check_fifo(p)
    end

    local oldest = oldest_of(p, now)
    local life = LIFE - (oldest and max(0, now - oldest) or 0)

    if life < LEAST then
        return Report.err('TOOOLD', 'the first message is too old')
    end

    local complete, failed = SnapshotCopy.copy_backlog(p, n, f.t, now,
                                                       args.max_ordered)

    if not complete then
        return failed or { n, 0, name, '', 0, cfg }
    end

    local expire = Lib.text(now + life)

    call('HSET', BringBack.snap(root, n), 'v', Lib.SCHEMA, 'name', name, 't', f.t,
         'filter', f.filter, 'cfg', cfg, 'expire', expire, 'ver', '1', 'kind',
         p.fifo and 'f' or 's')
    call('HSET', Snapshot.snaps_by_name(root), name, n)
    call('ZADD', listing(root), '0', name)
    call('ZADD', Project.agenda(root), expire, 'n:' .. n)

    if call('EXISTS', Topic.topic(root, f.t)) == 1 then
        Sub.fan_add(root, f.t, 'n', n, f.filter)
        call('ZADD', Topic.topic_snaps(root, f.t), '0', name)
    end

    return tell({}, root, Catalog.read(root, 'snapshot', n))
end


-- snap_get: a snapshot.  snap_list: snapshots in the order of their names.
-- Errors: NOSNAP.
-- Cost: O(1); of the list, O(log snapshots + limit).
Snapshot.snap_get, Snapshot.snap_list = Catalog.readers('snapshot', tell)


-- snap_update: replaces what is told of a snapshot, where it is still of that
-- version.
-- Errors: NOSNAP, CHANGED.
-- Cost: O(1).
Snapshot.snap_update = Catalog.handler('snapshot', Catalog.find,
                                       function(root, args, h)
    if h.ver ~= args.version then
        return Report.err('CHANGED', 'the snapshot is of another version')
    end

    call('HLEN', Topic.topic(root, h.t))  -- a key of a wrong type fails here
    h.cfg, h.ver = args.config, Lib.text(h.ver + 1)
    call('HSET', BringBack.snap(root, h.id), 'cfg', h.cfg, 'ver', h.ver)

    return tell({}, root, h)
end)


local function remove(root, n, h)
    check(root, h.t)
    call('HDEL', Snapshot.snaps_by_name(root), h.name)
    call('ZREM', listing(root), h.name)
    call('ZREM', Project.agenda(root), 'n:' .. n)
    call('ZREM', Topic.topic_snaps(root, h.t), h.name)
    call('UNLINK', BringBack.snap(root, n))
    Sub.fan_set(root, h.t, n)
    BringBack.drop_source(root, 'gx:' .. n)
end


-- snap_delete: removes a snapshot.  What a seek brings back of it comes back all
-- the same.
-- Errors: NOSNAP.
-- Cost: O(log snapshots); memory is freed in the background.
Snapshot.snap_delete = Catalog.handler('snapshot', Catalog.resource_id,
                                       function(root, args, n)
    remove(root, n, Catalog.read(root, 'snapshot', n)
                    or { name = args.name, t = Catalog.topic_feeding(root, n) })

    return 1
end)


-- Removes a snapshot whose time is over.  Returns when to look again, or nothing.
function Snapshot.expire_snap(root, n, now)
    local h = Catalog.read(root, 'snapshot', n)

    if h and tonumber(h.expire) > now then
        return tonumber(h.expire)
    end

    -- Without a record the name is unknown; it stays until it is deleted.
    remove(root, n, h or { name = '', t = Catalog.topic_feeding(root, n) })
end
