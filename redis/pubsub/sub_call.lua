-- Pub/Sub: subscriptions as resources: create, get, list, update, delete, detach.

local SubCall = ...
local FifoSend, Context = require('fifo.send'), require('lib.context')
local Lib, Project = require('lib.lib'), require('lib.project')
local Report, BringBack = require('lib.report'), require('pubsub.bring_back')
local Catalog, Filter = require('pubsub.catalog'), require('pubsub.filter')
local Forward, Sub = require('pubsub.forward'), require('pubsub.sub')
local Topic, Restricted = require('pubsub.topic'), require('push.restricted')
local Subscription, Keys = require('push.subscription'), require('queue.keys')
local Queue = require('queue.queue')
local Memory, Quota = require('lib.memory'), require('lib.quota')
local call, find, match = redis.call, string.find, string.match
local floor = math.floor

local function listing(root)   return root .. ':gk' end

local MOST = 1000               -- subscriptions of a topic


-- SUB_SETTINGS under the names of the record's fields, or nothing if invalid.
local function settings(args)
    local f = { vt = Lib.text(args.ack_deadline), ret = Lib.text(args.retention),
                mrc = Lib.text(args.max_attempts), dlq = args.dead_letter,
                min = args.min_backoff, max = args.max_backoff,
                flags = args.flags }

    return match(f.min .. f.max, '^%d*$') and (f.min == '') == (f.max == '')
           and match(f.flags, '^[oer]*$') and not find(f.dlq, ':', 1, true)
           and f
end


-- Whether there is the topic for dead letters that a subscription names.
local function no_topic_of(root, dlq)
    return dlq ~= '' and dlq ~= '-'
           and not Catalog.resource_id(root, 'topic', dlq)
           and Report.err('NODLTOPIC', 'no such dead-letter topic')
end


-- Makes, changes or removes the push part of a subscription.  Returns how many
-- of the project are active, or -1 where that is as it was.
local function set_push(root, f, k, url, x)
    local s = Subscription.subscription_of(root, f.q)

    if url == '' or f.det == '1' then
        return s and Subscription.unsubscribe(root, s) or -1
    end

    if s then
        if s.url ~= url or s.x ~= x or s.to ~= f.vt then
            Subscription.change_subscription(root, s, { '', 'url', url, 'x', x,
                                                        'to', f.vt })
        end

        return -1
    end

    local now = Lib.text(floor(Context.now() / 1000))

    call('HSET', Keys.subscription(root, k), 'v', Lib.SCHEMA, 'id', '', 'q', f.q,
         'url', url, 'to', f.vt, 'bs', '1', 'mc', '100', 'st', 'a', 'sec',
         '', 'ct', now, 'ut', now, 'ver', '1', 'o', '', 'fn', '0', 'w', '1',
         'fl', '0', 'ls', '0', 'le', '', 'nd', '0', 'ne', '0', 'nm', '0',
         'x', x)
    call('HSET', Keys.subscriptions(root), f.q, k)
    call('SADD', Subscription.active(root), k)
    call('SADD', Subscription.free(root), k)
    Restricted.guard_subscription(root, Subscription.read_subscription(root, k))

    return call('SCARD', Subscription.active(root))
end


-- Keys of a wrong type fail here, for flags of before and of then.
local function check(root, f, flags)
    if find(flags, 'r', 1, true) then
        Topic.can_relog(root, f.t)
    end

    Subscription.check_push(root)
    Subscription.subscription_of(root, f.q)
    call('HLEN', Sub.subs_by_name(root))
    call('ZCARD', listing(root))
    call('ZCARD', Project.agenda(root))
    call('ZCARD', Topic.topic_subs(root, f.t))
    Catalog.check_record(root, 'topic', f.t)
    call('HLEN', BringBack.uses(root))
end


-- sub_create: makes a subscription of a topic.
-- docs/internals/pubsub.md describes the settings.  An empty url means pull
-- delivery.  active counts the project's active push subscriptions, or is -1 if
-- unchanged.  Errors: EXISTS, IDTAKEN (Q or K is in use), NOTOPIC, NODLTOPIC,
-- TOOMANY (the topic has 1,000), PROJECTLIMIT.
-- Cost: O(log subscriptions), and O(subscriptions of the topic) for what it
-- keeps.
-- In SUB, topic is empty if it was deleted.
function SubCall.sub_create(root, args)
    local q, name, f = args.id, args.name, settings(args)
    local filter, ttl, k = args.filter, args.ttl, args.push_id

    if not f
        or not pcall(function() Filter.matches(Filter.program(filter), {}) end)
    then
        return Report.wrong('sub_create')
    end

    if Catalog.resource_id(root, 'subscription', name) then
        return Report.err('EXISTS', 'a subscription of this name exists')
    end

    if call('EXISTS', Sub.sub(root, q), Keys.hot(root, q), Keys.queue(root, q),
            Keys.subscription(root, k)) > 0
    then
        return Report.err('IDTAKEN', 'a subscription with this id exists')
    end

    local t = Topic.find_topic(root, args.topic)

    if not t then
        return Topic.notopic()
    end

    local failed = no_topic_of(root, f.dlq)
                   or Context.limit
                      and Quota.admit_resources(root, 1, #args.config)

    if failed then
        return failed
    end

    Catalog.repair_listing(root, 'subscription')
    Catalog.repair_listing(root, 'subscription', t)

    if call('ZCARD', Topic.topic_subs(root, t)) >= MOST then
        return Report.err('TOOMANY', 'the topic has 1,000 subscriptions')
    end

    f.q, f.name, f.t, f.filter, f.det = q, name, t, filter, '0'
    check(root, f, f.flags)

    local now = Context.now()

    call('HSET', Sub.sub(root, q), 'v', Lib.SCHEMA, 'name', name, 't', t, 'cfg',
         args.config, 'vt', f.vt, 'ret', f.ret, 'mrc', f.mrc, 'dlq', f.dlq,
         'min', f.min, 'max', f.max, 'flags', f.flags, 'filter', filter, 'ttl',
         Lib.text(ttl), 'det', '0', 'ver', '1', 'ct', Lib.text(now), 'src', '')

    local active = set_push(root, f, k, args.url, args.push_options)

    Queue.reset(Keys.hot(root, q), Sub.packed_sub(root, f, nil, {}))
    call('HSET', Keys.hot(root, q), 'use', Lib.text(now))
    call('HSET', Sub.subs_by_name(root), name, q)
    call('ZADD', listing(root), '0', name)
    call('ZADD', Topic.topic_subs(root, t), '0', name)
    Sub.fan_add(root, t, find(f.flags, 'o', 1, true) and 'f' or 's', q,
                f.filter)
    Forward.due_unused(root, q, ttl, now)

    if find(f.flags, 'r', 1, true) then
        Topic.relog(root, t)
    end

    return Sub.tell_sub({ active }, root, Sub.read_sub(root, q))
end


-- sub_get: a subscription.
-- Errors: NOSUB.
-- Cost: O(1).
function SubCall.sub_get(root, args)
    local f = Sub.find_sub_record(root, args.name)

    return f and Sub.tell_sub({}, root, f) or Sub.nosub()
end


-- sub_list: subscriptions in the order of their names.
-- Cost: O(log subscriptions + limit).
function SubCall.sub_list(root, args)
    local function append(reply, _, id)
        local record = Sub.read_sub(root, id)

        return record and Sub.tell_sub(reply, root, record)
    end

    return Catalog.list(root, args, 'subscription', append)
end


-- sub_update: replaces what a subscription has, where it is still of that
-- version.
-- Errors: NOSUB, CHANGED, NODLTOPIC, IDTAKEN (K).
-- Cost: as of sub_create.
function SubCall.sub_update(root, args)
    local old, p = Sub.find_sub(root, args.name)

    if not old then
        return Sub.nosub()
    end

    local f, ttl = settings(args), args.ttl
    local k, url = args.push_id, args.url

    if not f then
        return Report.wrong('sub_update')
    end

    if old.ver ~= args.version then
        return Report.err('CHANGED', 'the subscription is of another version')
    end

    -- one that was deleted may stay: else nothing else could be changed
    local failed = f.dlq ~= old.dlq and no_topic_of(root, f.dlq)

    if failed then
        return failed
    end

    check(root, old, old.flags .. f.flags)
    Memory.require_settings(old.cfg, args.config)

    -- The reply reads these keys, so a wrong type must fail before any write.
    local push = url ~= '' and Subscription.subscription_of(root, old.q)

    if push then
        call('ZCARD', Subscription.leases(root))
        call('ZCARD', Subscription.deliveries(root, push.k))
    end

    if url ~= '' and not p.is_p and call('EXISTS', Keys.subscription(root, k)) == 1
    then
        return Report.err('IDTAKEN', 'a subscription with this id exists')
    end

    local now = Context.now()

    f.q, f.det = old.q, old.det
    f.flags = string.gsub(f.flags, 'o', '') .. (p.fifo and 'o' or '')
    call('HSET', Sub.sub(root, f.q), 'cfg', args.config, 'vt', f.vt,
         'ret', f.ret, 'mrc', f.mrc, 'dlq', f.dlq, 'min', f.min, 'max', f.max,
         'flags', f.flags, 'ttl', Lib.text(ttl), 'ver', Lib.text(old.ver + 1))

    local active = set_push(root, f, k, url, args.push_options)
    local plan = Sub.repack(root, f.q, { pull = url == '' })

    if active >= 0 then
        Project.hint(root, f.q)         -- who pulls, pulls no more
    end

    if f.ret ~= old.ret or f.dlq ~= old.dlq or f.mrc ~= old.mrc then
        call('HSET', p.hot, 't', '0', 'hx', '0')
        Keys.due(plan, now)
        Keys.wake(plan)
    end

    call('HSET', p.hot, 'use', Lib.text(now))
    Forward.due_unused(root, f.q, f.det == '0' and ttl or 0, now)

    if find(f.flags .. old.flags, 'r', 1, true) then
        Topic.relog(root, old.t)
    end

    return Sub.tell_sub({ active }, root, Sub.read_sub(root, f.q))
end


-- Takes a subscription from its topic, with what is to come back of it.
local function leave(root, f)
    call('ZREM', Project.agenda(root), 'x:' .. f.q)

    if call('EXISTS', Topic.topic(root, f.t)) == 1 then
        Sub.fan_set(root, f.t, f.q)
        call('ZREM', Topic.topic_subs(root, f.t), f.name)
    end

    BringBack.release_lines(root, BringBack.src_lines(f))
end


-- Removes a subscription.  Returns how many push subscriptions are active, or
-- -1 where that is as it was.
function SubCall.remove_sub(root, f, p)
    check(root, f, f.flags)

    local active = set_push(root, f, '', '')

    leave(root, f)
    call('ZREM', Project.agenda(root), f.q)
    call('HDEL', Sub.subs_by_name(root), f.name)
    call('ZREM', listing(root), f.name)

    if p then
        call('UNLINK', Sub.pending(p), unpack(p.keys))
    end

    if p and p.fifo then
        FifoSend.forget(p)
    end

    call('UNLINK', Sub.sub(root, f.q), Keys.hot(root, f.q))
    Project.hint(root, f.q)

    if find(f.flags, 'r', 1, true) then
        Topic.relog(root, f.t)
    end

    return active
end


-- sub_delete: removes a subscription, and tells those who wait on it.
-- Errors: NOSUB.
-- Cost: O(log subscriptions); memory is freed in the background.
function SubCall.sub_delete(root, args)
    local id = Catalog.resource_id(root, 'subscription', args.name)

    if not id then
        return Sub.nosub()
    end

    -- Restoring the descriptor changes the record, so it comes first.
    local plan = Sub.sub_plan(root, id)
    local record = Sub.read_sub(root, id)
                   or { q = id, name = args.name, flags = 'r', src = '',
                        t = Catalog.topic_feeding(root, id) }

    return SubCall.remove_sub(root, record, plan)
end


-- sub_detach: a subscription loses its messages and its topic.
-- Errors: NOSUB.
-- Cost: as of sub_delete.
function SubCall.sub_detach(root, args)
    local f, p = Sub.find_sub(root, args.name)

    if not f then
        return Sub.nosub()
    end

    check(root, f, f.flags)

    local active = set_push(root, f, '', '')

    if f.det == '0' then
        leave(root, f)
        call('HSET', Sub.sub(root, f.q), 'det', '1', 'src', '', 'ver',
             Lib.text(f.ver + 1))
        Sub.renew(root, f.q, p, {})

        if find(f.flags, 'r', 1, true) then
            Topic.relog(root, f.t)
        end
    end

    return Sub.tell_sub({ active }, root, Sub.read_sub(root, f.q))
end
