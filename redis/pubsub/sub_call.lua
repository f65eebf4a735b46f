-- Pub/Sub: subscriptions as resources: create, get, list, update, delete, detach.

local SubCall = ...
local FifoSend, Context = require('fifo.send'), require('lib.context')
local Lib, Project = require('lib.lib'), require('lib.project')
local Report, BringBack = require('lib.report'), require('pubsub.bring_back')
local Catalog, Filter = require('pubsub.catalog'), require('pubsub.filter')
local Forward, Sub = require('pubsub.forward'), require('pubsub.sub')
local Topic, Records = require('pubsub.topic'), require('queue.records')
local Subscription, Keys = require('push.subscription'), require('queue.keys')
local Memory, Quota = require('lib.memory'), require('lib.quota')
local call, find, match = redis.call, string.find, string.match

local function listing(root)   return root .. ':gk' end

local MOST = 1000               -- subscriptions of a topic


-- Appends the 8 elements that tell of a subscription.
local function tell(out, root, f)
    local topic = call('HMGET', Topic.topic(root, f.t), 'name', 'ret')

    return Lib.append(out, f.id, tonumber(f.ver), f.name, topic[1] or '', f.cfg,
                      tonumber(f.det), tonumber(topic[2] or 0),
                      call('HEXISTS', Keys.subscriptions(root), f.id))
end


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
    local s = Subscription.subscription_of(root, f.id)

    if url == '' or f.det == '1' then
        return s and Subscription.unsubscribe(root, s) or -1
    end

    if s then
        if s.url ~= url or s.x ~= x or s.to ~= f.vt then
            Subscription.change_subscription(root, s, 'url', url, 'x', x,
                                             'to', f.vt)
        end

        return -1
    end

    Subscription.add(root, { k = k, id = '', q = f.id, url = url, to = f.vt,
                             bs = '1', mc = '100', st = 'a', sec = '',
                             w = '1' }, 'x', x)

    return call('SCARD', Subscription.active(root))
end


-- Keys of a wrong type fail here, for flags of before and of then.
local function check(root, f, flags)
    if find(flags, 'r', 1, true) then
        Topic.can_relog(root, f.t)
    end

    Subscription.check_push(root)
    Subscription.subscription_of(root, f.id)
    call('HLEN', Sub.subs_by_name(root))
    Lib.check_types('ZCARD', listing(root), Project.agenda(root),
                    Topic.topic_subs(root, f.t))
    Catalog.check_record(root, 'topic', f.t)
    call('HLEN', BringBack.uses(root))
end


-- sub_create: makes a subscription of a topic.
-- pubsub/sub.lua describes the settings.  An empty url means pull
-- delivery.  active counts the project's active push subscriptions, or is -1 if
-- unchanged.  If the name is taken, created is empty: an error would not wait
-- for the replicas.  Errors: IDTAKEN (Q or K is in use), NOTOPIC, NODLTOPIC,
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
        return { -1 }
    end

    if call('EXISTS', Sub.sub(root, q), Keys.hot(root, q), Keys.queue(root, q),
            Keys.subscription(root, k)) > 0
    then
        return Report.err('IDTAKEN', 'a subscription with this id exists')
    end

    local topic = Catalog.find(root, 'topic', args.topic)

    if not topic then
        return Catalog.missing('topic')
    end

    local t = topic.id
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

    f.id, f.name, f.t, f.filter, f.det = q, name, t, filter, '0'
    check(root, f, f.flags)

    local now = Context.now()

    call('HSET', Sub.sub(root, q), 'v', Lib.SCHEMA, 'name', name, 't', t, 'cfg',
         args.config, 'vt', f.vt, 'ret', f.ret, 'mrc', f.mrc, 'dlq', f.dlq,
         'min', f.min, 'max', f.max, 'flags', f.flags, 'filter', filter, 'ttl',
         Lib.text(ttl), 'det', '0', 'ver', '1', 'ct', Lib.text(now), 'src', '')

    local active = set_push(root, f, k, args.url, args.push_options)

    Records.reset_state(Keys.hot(root, q), Sub.packed_sub(root, f, nil, {}))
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

    return tell({ active }, root, Catalog.read(root, 'subscription', q))
end


-- sub_exists: replaces sub_create on a full Redis.  Unlike sub_get, it may
-- write the mark that a wait for replicas needs in a cluster.
-- Errors: NOSUB.
-- Cost: O(1).
SubCall.sub_exists = Catalog.handler('subscription', Catalog.resource_id,
                                     function() return 1 end)


-- sub_get: a subscription.  sub_list: subscriptions in the order of their
-- names.  Errors: NOSUB.
-- Cost: O(1); of the list, O(log subscriptions + limit).
SubCall.sub_get, SubCall.sub_list = Catalog.readers('subscription', tell)


-- sub_update: replaces what a subscription has, where it is still of that
-- version.
-- Errors: NOSUB, CHANGED, NODLTOPIC, IDTAKEN (K).
-- Cost: as of sub_create.
SubCall.sub_update = Catalog.handler('subscription', Catalog.find,
                                     function(root, args, record)
    local old, p = Sub.open(root, record)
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
    local push = url ~= '' and Subscription.subscription_of(root, old.id)

    if push then
        call('ZCARD', Subscription.leases(root))
        call('ZCARD', Subscription.deliveries(root, push.k))
    end

    if url ~= '' and not p.is_p and call('EXISTS', Keys.subscription(root, k)) == 1
    then
        return Report.err('IDTAKEN', 'a subscription with this id exists')
    end

    local now = Context.now()

    f.id, f.det = old.id, old.det
    f.flags = string.gsub(f.flags, 'o', '') .. (p.fifo and 'o' or '')
    call('HSET', Sub.sub(root, f.id), 'cfg', args.config, 'vt', f.vt,
         'ret', f.ret, 'mrc', f.mrc, 'dlq', f.dlq, 'min', f.min, 'max', f.max,
         'flags', f.flags, 'ttl', Lib.text(ttl), 'ver', Lib.text(old.ver + 1))

    local active = set_push(root, f, k, url, args.push_options)
    local plan = Sub.repack(root, f.id, { pull = url == '' })

    if active >= 0 then
        Project.hint(root, f.id)         -- who pulls, pulls no more
    end

    if f.ret ~= old.ret or f.dlq ~= old.dlq or f.mrc ~= old.mrc then
        call('HSET', p.hot, 't', '0', 'hx', '0')
        Keys.due(plan, now)
        Keys.wake(plan)
    end

    call('HSET', p.hot, 'use', Lib.text(now))
    Forward.due_unused(root, f.id, f.det == '0' and ttl or 0, now)

    if find(f.flags .. old.flags, 'r', 1, true) then
        Topic.relog(root, old.t)
    end

    return tell({ active }, root, Catalog.read(root, 'subscription', f.id))
end)


-- Takes a subscription from its topic, with what is to come back of it.
local function leave(root, f)
    call('ZREM', Project.agenda(root), 'x:' .. f.id)

    if call('EXISTS', Topic.topic(root, f.t)) == 1 then
        Sub.fan_set(root, f.t, f.id)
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
    call('ZREM', Project.agenda(root), f.id)
    call('HDEL', Sub.subs_by_name(root), f.name)
    call('ZREM', listing(root), f.name)

    if p then
        call('UNLINK', Sub.pending(p), unpack(p.keys))
    end

    if p and p.fifo then
        FifoSend.forget_old(p, math.huge)
    end

    call('UNLINK', Sub.sub(root, f.id), Keys.hot(root, f.id))
    Project.hint(root, f.id)

    if find(f.flags, 'r', 1, true) then
        Topic.relog(root, f.t)
    end

    return active
end


-- sub_delete: removes a subscription, and tells those who wait on it.
-- Errors: NOSUB.
-- Cost: O(log subscriptions); memory is freed in the background.
SubCall.sub_delete = Catalog.handler('subscription', Catalog.resource_id,
                                     function(root, args, id)
    -- Restoring the descriptor changes the record, so it comes first.
    local plan = Sub.sub_plan(root, id)
    local record = Catalog.read(root, 'subscription', id)
                   or { id = id, name = args.name, flags = 'r', src = '',
                        t = Catalog.topic_feeding(root, id) }

    return SubCall.remove_sub(root, record, plan)
end)


-- sub_detach: a subscription loses its messages and its topic.
-- Errors: NOSUB.
-- Cost: as of sub_delete.
SubCall.sub_detach = Catalog.handler('subscription', Catalog.find,
                                     function(root, _, record)
    local f, p = Sub.open(root, record)

    check(root, f, f.flags)

    local active = set_push(root, f, '', '')

    if f.det == '0' then
        leave(root, f)
        call('HSET', Sub.sub(root, f.id), 'det', '1', 'src', '', 'ver',
             Lib.text(f.ver + 1))
        Sub.renew(root, f.id, p, {})

        if find(f.flags, 'r', 1, true) then
            Topic.relog(root, f.t)
        end
    end

    return tell({ active }, root, Catalog.read(root, 'subscription', f.id))
end)
