-- Pub/Sub: topics.
--
-- A topic keeps no messages by itself: a publish appends them to each of its
-- subscriptions, which are queues (redis/pubsub/sub.lua), in one call.  T is a
-- topic's id, like Q, N a snapshot's.

local Topic = ...
local Context = require('lib.context')
local Lib = require('lib.lib')
local Project = require('lib.project')
local Report = require('lib.report')
local BringBack = require('pubsub.bring_back')
local Catalog = require('pubsub.catalog')
local Sub = require('pubsub.sub')
local Keys = require('queue.keys')
local call, try, find = redis.call, redis.pcall, string.find
local match, max = string.match, math.max

function Topic.topics(root)        return root .. ':gt' end
function Topic.topic(root, t)      return root .. ':gt:' .. t end
function Topic.topic_subs(root, t) return root .. ':gz:' .. t end
function Topic.topic_snaps(root, t) return root .. ':gw:' .. t end
function Topic.topic_log(root, t)  return root .. ':gg:' .. t end

local function listing(root)   return root .. ':gl' end


Topic.ID = '^[^:%s]+$'          -- T, Q, N, K: and 12 characters


function Topic.is_id(text)
    return text and #text == 12 and match(text, Topic.ID)
end


-- Seconds, as an argument has them: nothing and less than none are 0.
function Topic.seconds(text)
    return text == '' and 0 or text and match(text, '^%-?%d+$')
           and max(0, tonumber(text)) or nil
end


function Topic.notopic()
    return Report.err('NOTOPIC', 'no such topic')
end


-- Returns name, cfg, ret and ver of a topic's record, or nothing.
local function read(root, id)
    local fields = call('HMGET', Topic.topic(root, id), 'name', 'cfg', 'ret',
                        'ver', 'v')

    Report.check_version(fields[5], 'topic', fields[1])

    return fields[1] and fields or nil
end


-- The id of a topic, and of its record name, cfg, ret, ver; or nothing.
local function find_topic(root, name)
    local t = Catalog.resource_id(root, 'topic', name)

    if t then
        return t, read(root, t)
                  or Report.fail('DAMAGED', Catalog.lost_record('topic', name))
    end
end

Topic.find_topic = find_topic


-- Appends the four elements that tell of a topic.
local function tell(out, t, h)
    local n = #out

    out[n + 1], out[n + 2] = t, tonumber(h[4])
    out[n + 3], out[n + 4] = h[1], h[2]

    return out
end


-- Keys of a wrong type that Topic.relog() or Sub.repack() would read fail here.
function Topic.can_relog(root, t)
    call('ZCARD', Project.agenda(root))
    call('HLEN', BringBack.uses(root))
    call('HLEN', Keys.subscriptions(root))

    for _, q in ipairs(Sub.fan_queues(root, t)) do
        Catalog.check_record(root, 'subscription', q)
        call('HLEN', Keys.hot(root, q))
    end
end


-- How long a topic keeps what was published: as long as itself or one of its
-- subscriptions wants that.  Begins a log of it, or ends it.
function Topic.relog(root, t)
    local key = Topic.topic(root, t)
    local h = call('HMGET', key, 'name', 'ret', 'log', 'last')

    if not h[1] then
        return
    end

    local keep, now = tonumber(h[2]), Context.now()

    for _, q in ipairs(Sub.fan_queues(root, t)) do
        local f = call('HMGET', Sub.sub(root, q), 'flags', 'ret')

        if f[1] and find(f[1], 'r', 1, true) then
            keep = max(keep, tonumber(f[2]))
        end
    end

    keep = keep * 1000

    if keep > 0 and h[3] == '0' then
        -- after all that was published before: what follows in the same ms
        -- gets the next one
        local ms = Lib.parts(h[4])
        local last = ms < now and h[4] or Lib.text(ms) .. '-999999'

        call('HSET', key, 'log', Lib.text(keep), 'since',
             Lib.text(max(now, ms + 1)), 'last', last)
    elseif Lib.text(keep) ~= h[3] then
        call('HSET', key, 'log', Lib.text(keep))
    end

    if keep > 0 then
        try('ZADD', Project.agenda(root), 'LT', Lib.text(now + keep), 'g:' .. t)
    elseif h[3] ~= '0' then
        try('ZREM', Project.agenda(root), 'g:' .. t)
        BringBack.drop_source(root, 'gg:' .. t)
    end
end


-- topic_create: makes a topic.
-- Keys: root.  Arguments: T name cfg ret (seconds, empty: none).  Reply:
-- TOPIC: T ver name cfg.  Errors: EXISTS (the name), IDTAKEN (T is in use).
-- Cost: O(log topics).
function Topic.topic_create(root, args)
    local t, name, ret = args[1], args[2], Topic.seconds(args[4])

    if #args ~= 4 or not Topic.is_id(t) or not ret then
        return Report.wrong('topic_create')
    end

    if Catalog.resource_id(root, 'topic', name) then
        return Report.err('EXISTS', 'a topic of this name exists')
    end

    if call('EXISTS', Topic.topic(root, t), Topic.topic_subs(root, t),
            Topic.topic_snaps(root, t), Topic.topic_log(root, t)) > 0
    then
        return Report.err('IDTAKEN', 'a topic with this id exists')
    end

    Catalog.repair_listing(root, 'topic')  -- keys of a wrong type fail here
    Topic.can_relog(root, t)
    call('HSET', Topic.topic(root, t), 'v', Lib.SCHEMA, 'name', name, 'cfg',
         args[3], 'ret', Lib.text(ret), 'last', '0-0', 'fan', '', 'ver', '1',
         'ct', Lib.text(Context.now()), 'log', '0', 'fn', '0')
    call('HSET', Topic.topics(root), name, t)
    call('ZADD', listing(root), '0', name)
    Topic.relog(root, t)

    return { t, 1, name, args[3] }
end


-- topic_get: a topic.
-- Keys: root.  Arguments: name.  Reply: TOPIC.  Errors: NOTOPIC.
-- Cost: O(1).
function Topic.topic_get(root, args)
    local t, h = find_topic(root, args[1])

    return t and tell({}, t, h) or Topic.notopic()
end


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
-- Keys: root.  Arguments: name ver cfg ret.  Reply: TOPIC.  Errors: NOTOPIC,
-- CHANGED.
-- Cost: O(1), and O(subscriptions) where it keeps messages longer or shorter.
function Topic.topic_update(root, args)
    local t, h = find_topic(root, args[1])
    local ret = Topic.seconds(args[4])

    if not t then
        return Topic.notopic()
    end

    if #args ~= 4 or not ret then
        return Report.wrong('topic_update')
    end

    if h[4] ~= args[2] then
        return Report.err('CHANGED', 'the topic is of another version')
    end

    local queues = Lib.text(ret) ~= h[3] and Sub.fan_queues(root, t) or {}

    Topic.can_relog(root, t)
    h[2], h[4] = args[3], Lib.text(h[4] + 1)
    call('HSET', Topic.topic(root, t), 'cfg', h[2], 'ret', Lib.text(ret), 'ver',
         h[4])

    keep_anew(root, queues)

    if queues[1] or Lib.text(ret) ~= h[3] then
        Topic.relog(root, t)
    end

    return tell({}, t, h)
end


-- topic_delete: removes a topic.  Its subscriptions keep what they have.
-- Keys: root.  Arguments: name.  Reply: 1.  Errors: NOTOPIC.
-- Cost: O(log topics + subscriptions of it); memory is freed in the background.
function Topic.topic_delete(root, args)
    local t = Catalog.resource_id(root, 'topic', args[1])

    if not t then
        return Topic.notopic()
    end

    local h = read(root, t)
    local queues = h and h[3] ~= '0' and Sub.fan_queues(root, t) or {}

    Topic.can_relog(root, t)            -- keys of a wrong type fail here
    call('ZREM', listing(root), args[1])
    call('HDEL', Topic.topics(root), args[1])
    call('UNLINK', Topic.topic(root, t), Topic.topic_subs(root, t),
         Topic.topic_snaps(root, t))
    call('ZREM', Project.agenda(root), 'g:' .. t)
    BringBack.drop_source(root, 'gg:' .. t)
    keep_anew(root, queues)

    return 1
end


-- topic_list: topics in the order of their names.
-- Keys: root.  Arguments: after limit; after is a name, or empty.  Reply: more
-- (1: there are further ones), then TOPIC for each.
-- Cost: O(log topics + limit).
function Topic.topic_list(root, args)
    local function append(reply, _, id)
        local fields = read(root, id)

        return fields and tell(reply, id, fields)
    end

    return Catalog.list(root, args, 'topic_list', 'topic', append)
end


local function append_name(reply, name)
    reply[#reply + 1] = name

    return reply
end


local function names_of(function_name, kind)
    return function(root, args)
        local t, limit = find_topic(root, args[1]), tonumber(args[3])

        if not t then
            return Topic.notopic()
        end

        if not limit then
            return Report.wrong(function_name)
        end

        return Catalog.name_page(root, kind, t, args[2], limit, append_name)
    end
end


-- topic_subs, topic_snaps: names of a topic's subscriptions that are not
-- detached, and of its snapshots, in their order.
-- Keys: root.  Arguments: name after limit.  Reply: more, then names.  Errors:
-- NOTOPIC.
-- Cost: O(log + limit).
Topic.handle_topic_subs = names_of('topic_subs', 'subscription')
Topic.handle_topic_snaps = names_of('topic_snaps', 'snapshot')
