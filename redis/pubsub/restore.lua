-- Pub/Sub: restores a subscription's lost state hash and a topic's lost entries
-- in the maintenance schedule.
--
-- Message keys recover as in queue/repair.lua.  The result of each other lost
-- key:
--
--     gt, gs, gn          Rebuilt from references.  Unreferenced resources,
--                         such as a topic without subscriptions, are lost and
--                         leave their keys behind.
--     gl, gk, gm, gz, gw  Computed for lists, and stored by the next create
--     a record            Lists omit the resource, and requests get 503 until
--                         it is deleted and recreated.  A subscription can
--                         still be drained, unless it was seeking.
--     h:Q                 Rebuilt.  Unacknowledged messages are redelivered,
--                         and the totals restart.
--     t                   A topic's first publish in each minute restores its
--                         entries.
--     a snapshot's u, g   A seek skips and reports those messages.
--     gx, gg, gp          Those messages are lost without a report.
--     s:K                 Push stops until the subscription is updated.

local Restore = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Project, Report = require('lib.project'), require('lib.report')
local BringBack, Seek = require('pubsub.bring_back'), require('pubsub.seek')
local Sub, Hooks = require('pubsub.sub'), require('queue.hooks')
local Keys = require('queue.keys')
local Catalog, Records = require('pubsub.catalog'), require('queue.records')
local call, try, format = redis.call, redis.pcall, string.format
local match = string.match

local MAX_PROBES = 10000        -- generations; each seek starts a new one


-- Rebuilds the state hash from the subscription's record.  The cursor and the
-- counters are gone, so a seek replays every unacknowledged message.  Returns
-- the queue descriptor, or nothing if the record is lost too.
function Restore.restore_sub(root, id)
    local record = Catalog.read(root, 'subscription', id)

    if not record then
        return
    end

    local generation = match(record.src, 's gp:[^:]+:(%d+) [^\n]*\n$')
                       or Records.find_generation(root, id, 1, MAX_PROBES)
    local packed = Sub.packed_sub(root, record, nil, { gen = generation })
    local plan, now = Keys.plan(root, packed), Context.now()

    Report.damage(format('the state of the subscription "%s" is missing; its '
                         .. 'unacknowledged messages will be redelivered',
                         record.name))
    Records.reset_state(plan.hot, packed)
    call('HSET', plan.hot, 'use', Lib.text(now), 'n',
         plan.fifo and call('HLEN', plan.u) or 0)

    return Seek.start_seek(record, plan, now,
                           Seek.backlog_sources(plan, BringBack.src_lines(record)))
end


-- Without these entries a topic's log, its snapshots and its unused
-- subscriptions would grow forever.  topic is from Publish.read_topic().
function Restore.restore_schedule(root, topic, now)
    local function schedule(member)
        if try('ZADD', Project.agenda(root), 'NX', Lib.text(now), member) == 1 then
            Report.damage('the maintenance schedule is incomplete; rebuilding it')
        end
    end

    if topic.log then
        schedule('g:' .. topic.t)
    end

    for _, line in ipairs(topic.fan) do
        if line.letter == 'n' then
            schedule('n:' .. line.id)

        elseif (tonumber(try('HGET', Sub.sub(root, line.id), 'ttl')) or 0) > 0
        then
            schedule('x:' .. line.id)
        end
    end
end


Hooks.restore_sub = Restore.restore_sub
