-- Pub/Sub: dead letters, which are published to another topic, where they are new
-- messages, or dropped; and subscriptions that nobody uses.
--
-- A dead letter is published and removed from its subscription in one call.  A
-- failed publish is retried after 10 s.  From 90% of maxmemory, so is a dead
-- letter with several copies.

local Forward = ...
local Fifo, Context = require('fifo.fifo'), require('lib.context')
local Growth = require('lib.growth')
local Lib, Memory = require('lib.lib'), require('lib.memory')
local Project, Report = require('lib.project'), require('lib.report')
local Catalog, Publish = require('pubsub.catalog'), require('pubsub.publish')
local SubCall = require('pubsub.sub_call')
local Topic, Hooks = require('pubsub.topic'), require('queue.hooks')
local Keys, Message = require('queue.keys'), require('queue.message')
local Totals = require('queue.totals')
local Shares = require('lib.shares')
local call, try, format = redis.call, redis.pcall, string.format
local match, sub, concat = string.match, string.sub, table.concat
local floor, max = math.floor, math.max

local LATER = 10000             -- ms until a dead letter is tried again that
                                -- could not be published
local PREFIX = 'CloudPubSubDeadLetterSource'


-- Where dead letters of a subscription go, as a plan of a queue that has topic,
-- or drop; nothing where the topic is gone: they stay then, and are delivered.
function Hooks.dead_letter_topic(p)
    if p.dlq == '-' then
        return { drop = true, size = 0 }
    end

    local t = Catalog.resource_id(p.root, 'topic', p.dlq)
    local version = t and call('HGET', Topic.topic(p.root, t), 'v')
    local topic = version == Lib.SCHEMA and Publish.read_topic(p.root, t)

    -- The caller may have written already, so this must not abort it.
    if t and not topic and Report.attempt(Report.check_version, version, 'topic', p.dlq) then
        Report.damage(format('the dead-letter topic "%s" has lost its record', p.dlq))
    end

    return topic and { topic = topic, size = #topic.fan }
end


-- A moment (ms) as Google writes it there.
local function time_text(ms)
    local days, rest = floor(ms / 86400000), ms % 86400000
    local z = days + 719468             -- from March of year 0 on
    local era = floor(z / 146097)
    local doe = z - era * 146097
    local yoe = floor((doe - floor(doe / 1460) + floor(doe / 36524)
                       - floor(doe / 146096)) / 365)
    local doy = doe - (365 * yoe + floor(yoe / 4) - floor(yoe / 100))
    local mp = floor((5 * doy + 2) / 153)
    local month = mp < 10 and mp + 3 or mp - 9

    return format('%04d-%02d-%02dT%02d:%02d:%02d.%03d+00:00',
                  yoe + era * 400 + (month <= 2 and 1 or 0), month,
                  doy - floor((153 * mp + 2) / 5) + 1,
                  floor(rest / 3600000), floor(rest / 60000) % 60,
                  floor(rest / 1000) % 60, rest % 1000)
end


local function has_filter(topic)
    for _, line in ipairs(topic.fan) do
        if line.filtered then
            return true
        end
    end

    return false
end


local function source_attribute(name, value)
    return concat({ '"', PREFIX, name, '":"', value, '"' })
end


-- The attributes that say where a dead letter of size bytes comes from.  Without
-- memory it gets only its subscription, unless a filter might test the others.
local function source_attributes(plan, target, id, count, size)
    local project = string.gsub(match(plan.root, '/([^}]*)}$') or '', '["\\]',
                                '\\%0')
    local required = source_attribute('Subscription', sub(plan.name, 9))
    local all = concat({
        source_attribute('DeliveryCount', count), required,
        source_attribute('SubscriptionProject', project),
        source_attribute('TopicPublishTime', time_text(Lib.sent(id)))
    }, ',')

    if target.drop then
        return required
    end

    required = has_filter(target.topic) and all or required
    Growth.add_required(plan.root, size, #required)

    return (required == all or Growth.admit_detail(plan.root, #all - #required))
           and all or required
end


-- A message as it is published as a dead letter, with what tells where it comes
-- from instead of what may have told that before.
local function letter(p, to, id, body, count)
    local out = {}
    local _, _, key = Publish.parts_of(body, function(name, value)
        if sub(name, 1, #PREFIX) ~= PREFIX then
            out[#out + 1] = '"' .. name .. '":' .. value
        end
    end)

    out[#out + 1] = source_attributes(p, to, id, count, #body)

    local data = match(body, '^{("data":"[^"]*")')
    local head = data and '{' .. data .. ',"attributes":'
                 or '{"attributes":'
    local object = '{' .. concat(out, ',') .. '}'

    return { body = head .. object .. (key ~= '' and ',"orderingKey":"' .. key
                                       .. '"' or '') .. '}',
             at = #head + 1, len = #object, key = key }
end


-- Notes what it costs to forward a message of so many bytes.
local function spend(to, size)
    Context.spend((4096 + size) * max(1, to.size) - 4096)
end


local warned_at = 0


-- Forwarding runs even when Redis is full, and small steps add up, so every
-- step that makes more than one copy is checked.
local function publish_if_fits(plan, topic, list)
    if #topic.fan + (topic.log and 1 or 0) > 1 then
        local bytes = Publish.fanout_bytes(plan.root, topic, list)

        if bytes > Memory.free_memory(Shares.RESERVE) then
            if Context.now() >= warned_at + LATER then
                warned_at = Context.now()
                redis.log(redis.LOG_WARNING, format('ngx_queues: dead '
                    .. 'letters for topic "%s" of %s are waiting for %.0f '
                    .. 'bytes of memory', plan.dlq, plan.root, bytes))
            end

            return
        end
    end

    return Publish.publish(plan.root, topic, list)
end


-- Sends letters to where they go, all or none.  Returns which way that is
-- (redis/queue/totals.lua), or nothing where it did not.
local function forward(p, to, list)
    -- A topic without subscriptions, snapshots or retention stores nothing.
    if to.drop or not (to.topic.fan[1] or to.topic.log) then
        return 'dropped'
    end

    if not list[1] then
        return 'dl'
    end

    local done, first = pcall(publish_if_fits, p, to.topic, list)

    return done and type(first) == 'string' and 'dl' or nil
end


-- Moves messages of f, none of which is in a batch: one at least, and more unless
-- the call has done enough.  What cannot be published is tried again later.
-- counts: how often each was received.  Returns how many ids it came through.
function Hooks.forward(p, to, ids, counts, now)
    local list, raw = {}, {}

    for i = 1, #ids do
        local entry = call('XRANGE', p.m, ids[i], ids[i])[1]

        raw[i] = ids[i]
        spend(to, entry and #entry[2][2] or 0)

        if entry and Lib.sent(ids[i]) > now - p.ret then
            list[#list + 1] = letter(p, to, ids[i], entry[2][2],
                                     counts[ids[i]])
        end

        if Context.spent() then
            break
        end
    end

    local way = forward(p, to, list)

    if way then
        Totals.lose(p, way, #list)
        Totals.lose(p, 'ex', Message.drop(p, p.m, raw, raw) - #list)
    else
        for i = 1, #raw do
            call('ZADD', p.f, 'XX', Lib.text(now + LATER), raw[i])
        end
    end

    return #raw
end


-- The same of messages of a group of a FIFO queue, entries of d.  Returns those
-- that are left; and when they are to be looked at again, or nothing.
function Hooks.forward_fifo(c, to, g, entries)
    local p, fields, list, n = c.p, {}, {}, 0

    while n < #entries and (n == 0 or not Context.spent()) do
        n = n + 1
        fields[n] = Fifo.field(g, entries[n].seq)

        local value = call('HGET', p.u, fields[n])
        local ms, number, _, length, _, at = Fifo.head(value or '0-0::0::')

        spend(to, length)

        if ms > c.now - p.ret then
            list[#list + 1] = letter(p, to, Lib.text(ms) .. '-' .. number,
                                     sub(value, at, at + length - 1),
                                     entries[n].count)
        end
    end

    local way = forward(p, to, list)

    if not way then
        return entries, c.now + LATER
    end

    -- the topic may be one of this subscription: the group has one more then
    g.t = (Fifo.read_group(p, g.name) or g).t
    call('HDEL', p.u, unpack(fields))
    c.n = c.n - n
    Fifo.lose_fifo(c, way, #list)
    Fifo.lose_fifo(c, 'ex', n - #list)

    return { unpack(entries, n + 1) }
end


-- A subscription that nobody uses expires after ttl seconds; 0: it never does.
function Forward.due_unused(root, q, ttl, now)
    if ttl > 0 then
        call('ZADD', Project.agenda(root), Lib.text(now + ttl * 1000), 'x:' .. q)
    else
        call('ZREM', Project.agenda(root), 'x:' .. q)
    end
end


-- Removes a subscription that nobody has used as long as it allows.  Returns when
-- to look again, or nothing.
function Forward.expire_sub(root, q, now)
    local f = Catalog.read(root, 'subscription', q)
    local h = call('HMGET', Keys.hot(root, q), 's', 'use')
    local ttl = f and tonumber(f.ttl) or 0

    if ttl == 0 or f.det == '1' then
        return
    end

    local moment = (tonumber(h[2]) or now) + ttl * 1000

    if moment > now then
        return moment
    end

    local plan = Keys.plan(root, h[1])
    local _, backlog = Totals.totals(plan)

    SubCall.remove_sub(root, f, plan)

    if backlog > 0 then
        try('HINCRBY', Totals.losses(root), 'ex', backlog)
        Report.notice(plan, 'expired with unacknowledged messages',
                      Lib.text(backlog) .. ' deleted')
    end
end
