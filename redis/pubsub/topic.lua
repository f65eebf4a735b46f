-- Pub/Sub: topics.
--
-- A topic keeps no messages by itself: a publish appends them to each of its
-- subscriptions, which are queues (redis/pubsub/sub.lua), in one call.  T is a
-- topic's id, like Q, N a snapshot's.
--
-- A topic's record has these fields besides those in catalog.lua:
--
--     ct, ret     Creation time; retention (s)
--     last, fn    The last message id; the last filter number
--     log, since  The log's retention; the time from which it is complete
--     fan         The fan-out list: see sub.lua

local Topic = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Project, Report = require('lib.project'), require('lib.report')
local BringBack = require('pubsub.bring_back')
local Catalog, Sub = require('pubsub.catalog'), require('pubsub.sub')
local Keys = require('queue.keys')
local Memory, Quota = require('lib.memory'), require('lib.quota')
local call, try, find, max = redis.call, redis.pcall, string.find, math.max

function Topic.topics(root)        return root .. ':gt' end
function Topic.topic(root, t)      return root .. ':gt:' .. t end
function Topic.topic_subs(root, t) return root .. ':gz:' .. t end
function Topic.topic_snaps(root, t) return root .. ':gw:' .. t end
function Topic.topic_log(root, t)  return root .. ':gg:' .. t end

local function listing(root)   return root .. ':gl' end


local function append_topic(out, _, topic)
    return Lib.append(out, topic.id, tonumber(topic.ver), topic.name, topic.cfg)
end


-- Keys of a wrong type that Topic.relog() or Sub.repack() would read fail here.
function Topic.can_relog(root, t)
    call('ZCARD', Project.agenda(root))
    Lib.check_types('HLEN', BringBack.uses(root), Keys.subscriptions(root))

    for _, q in ipairs(Catalog.fan_ids(root, 'subscription', t)) do
        Catalog.check_record(root, 'subscription', q)
        call('HLEN', Keys.hot(root, q))
    end
end


-- How long a topic keeps what was published: as long as itself or one of its
-- subscriptions wants that.  Begins a log of it, or ends it.
function Topic.relog(root, t)
    local key = Topic.topic(root, t)
    local h = Lib.read_record(key, { 'name', 'ret', 'log', 'last' })

    if not h.name then
        return
    end

    local keep, now = tonumber(h.ret), Context.now()

    for _, q in ipairs(Catalog.fan_ids(root, 'subscription', t)) do
        local f = call('HMGET', Sub.sub(root, q), 'flags', 'ret')

        if f[1] and find(f[1], 'r', 1, true) then
            keep = max(keep, tonumber(f[2]))
        end
    end

    keep = keep * 1000

    if keep > 0 and h.log == '0' then
        -- after all that was published before: what follows in the same ms
        -- gets the next one
        local ms = Lib.parts(h.last)
        local last = ms < now and h.last or Lib.text(ms) .. '-999999'

        call('HSET', key, 'log', Lib.text(keep), 'since',
             Lib.text(max(now, ms + 1)), 'last', last)
    elseif Lib.text(keep) ~= h.log then
        call('HSET', key, 'log', Lib.text(keep))
    end

    if keep > 0 then
        -- a shorter retention may have expired messages already
        try('ZADD', Project.agenda(root), 'LT',
            Lib.text(keep < tonumber(h.log) and now or now + keep), 'g:' .. t)
    elseif h.log ~= '0' then
        try('ZREM', Project.agenda(root), 'g:' .. t)
        BringBack.drop_source(root, 'gg:' .. t)
    end
end


-- topic_create: makes a topic.
-- Errors: EXISTS (the name), IDTAKEN (T is in use), PROJECTLIMIT.
-- Cost: O(log topics).
function Topic.topic_create(root, args)
    local t, name, ret = args.id, args.name, args.retention

    if Catalog.resource_id(root, 'topic', name) then
        return Report.err('EXISTS', 'a topic of this name exists')
    end

    if call('EXISTS', Topic.topic(root, t), Topic.topic_subs(root, t),
            Topic.topic_snaps(root, t), Topic.topic_log(root, t)) > 0
    then
        return Report.err('IDTAKEN', 'a topic with this id exists')
    end

    local rejection = Context.limit
                      and Quota.admit_resources(root, 1, #args.config)

    if rejection then
        return rejection
    end

    Catalog.repair_listing(root, 'topic')  -- keys of a wrong type fail here
    Topic.can_relog(root, t)
    call('HSET', Topic.topic(root, t), 'v', Lib.SCHEMA, 'name', name, 'cfg',
         args.config, 'ret', Lib.text(ret), 'last', '0-0', 'fan', '',
         'ver', '1', 'ct', Lib.text(Context.now()), 'log', '0', 'fn', '0')
    call('HSET', Topic.topics(root), name, t)
    call('ZADD', listing(root), '0', name)
    Topic.relog(root, t)

    return { t, 1, name, args.config }
end


-- topic_get: a topic.  topic_list: topics in the order of their names.
-- Errors: NOTOPIC.
-- Cost: O(1); of the list, O(log topics + limit).
Topic.topic_get, Topic.topic_list = Catalog.readers('topic', append_topic)


-- A topic keeps messages for another time: so do its subscriptions, if their own is
-- not longer.
local function keep_anew(root, queues)
    local now = Context.now()

    for _, q in ipairs(queues) do
        local p = Sub.repack(root, q)

        if p then
            call('HSET', p.hot, 't', '0', 'hx', '0')
            Keys.due(p, now)
        end
    end
end


-- topic_update: replaces what a topic has, where it is still of that version.
-- Errors: NOTOPIC, CHANGED.
-- Cost: O(1), and O(subscriptions) where it keeps messages longer or shorter.
Topic.topic_update = Catalog.handler('topic', Catalog.find,
                                     function(root, args, h)
    local t, ret = h.id, Lib.text(args.retention)

    if h.ver ~= args.version then
        return Report.err('CHANGED', 'the topic is of another version')
    end

    Memory.require_settings(h.cfg, args.config)
    Topic.can_relog(root, t)
    h.cfg, h.ver = args.config, Lib.text(h.ver + 1)
    call('HSET', Topic.topic(root, t), 'cfg', h.cfg, 'ret', ret, 'ver', h.ver)

    if ret ~= h.ret then
        keep_anew(root, Catalog.fan_ids(root, 'subscription', t))
        Topic.relog(root, t)
    end

    return append_topic({}, root, h)
end)


-- topic_delete: removes a topic.  Its subscriptions keep what they have.
-- Errors: NOTOPIC.
-- Cost: O(log topics + subscriptions of it); memory is freed in the background.
Topic.topic_delete = Catalog.handler('topic', Catalog.resource_id,
                                     function(root, args, t)
    local h = Catalog.read(root, 'topic', t)
    local queues = h and h.ret ~= '0'
                   and Catalog.fan_ids(root, 'subscription', t) or {}

    Topic.can_relog(root, t)            -- keys of a wrong type fail here
    call('ZREM', listing(root), args.name)
    call('HDEL', Topic.topics(root), args.name)
    call('UNLINK', Topic.topic(root, t), Topic.topic_subs(root, t),
         Topic.topic_snaps(root, t))
    call('ZREM', Project.agenda(root), 'g:' .. t)
    BringBack.drop_source(root, 'gg:' .. t)
    keep_anew(root, queues)

    return 1
end)


local function names_of(kind)
    return Catalog.handler('topic', Catalog.find, function(root, args, topic)
        return Catalog.name_page(root, kind, topic.id, args.after, args.limit,
                                 Lib.append)
    end)
end


-- topic_subs, topic_snaps: names of a topic's subscriptions that are not
-- detached, and of its snapshots, in their order.
-- Errors: NOTOPIC.
-- Cost: O(log + limit).
Topic.handle_topic_subs = names_of('subscription')
Topic.handle_topic_snaps = names_of('snapshot')
