-- Logs: registers a consumer group, within the project's memory limit.

local NewGroup = ...
local Context, Quota = require('lib.context'), require('lib.quota')
local Report, Lane = require('lib.report'), require('log.lane')
local Log, LogQueue = require('log.log'), require('log.queue')
local Recover = require('log.recover')
local call, format = redis.call, string.format

-- Of the project's memory limit.  Sends alone can take it to 1.2, and a
-- restarted consumer with a new group must be able to read that backlog.
local NEW_GROUP_SHARE = 1.25


-- Returns PROJECTLIMIT if the project has no room for another group.  Its
-- cursors are charged only when pops create them, since it may never read most
-- partitions.  Without its first group, a log could not be consumed at all.
local function admit_group(log, is_first)
    if not is_first and Quota.exceeds_share(log.p.root, 0, NEW_GROUP_SHARE) then
        return Report.err('PROJECTLIMIT', format('The project uses over %g times '
            .. 'its memory limit of %.0f bytes (queues_project_limit), so it '
            .. 'cannot get another consumer group. Delete unused groups, or ask '
            .. 'the operator to raise the limit. This group is new to "%s".',
            NEW_GROUP_SHARE, Context.limit.memory,
            (string.gsub(log.p.name, '%c', '?'))))
    end
end


-- Registers a group, which is written at once.  mode: a, from the first
-- message that there is; n, from now on; t, from the moment from on.  One of
-- which dead letters were left has its number again.  Returns the group; or
-- nothing and an error.
function NewGroup.register(t, name, mode, from)
    local p, c = t.p, t.c
    local group_count = call('HLEN', p.groups)

    if group_count >= Log.GROUPS then
        return nil, Report.err('GROUPS', 'the queue has too many groups')
    end

    -- wrong types fail here
    local listed = call('ZSCORE', Log.of_group(p.root, name), p.name)

    call('ZCARD', LogQueue.groups(p.root))
    Log.numbers(t)

    local is_restored = listed and t.groups > group_count
    local rejection = Context.limit and not is_restored
                      and admit_group(t, group_count == 0)

    if rejection then
        return nil, rejection
    end

    -- its position is unknown: redeliver rather than skip messages
    if is_restored then
        Recover.lost(p.name, format('record of group "%s"; redelivering', name))
        mode = 'a'
    end

    local former = tonumber(call('HGET', p.former, name) or nil)
    local g = { g = former or t.groups + 1, seen = 0, mode = mode, from = 0,
                ct = c.text, passed = 0, base = 0, consumed = 0 }

    if mode == 'n' then
        Lane.begin_now(t, g)
    elseif mode == 't' then
        Lane.begin_at(t, g, from)
    end

    if former then
        call('HDEL', p.former, name)
    else
        Log.set(t, 'groups', g.g)
    end

    call('HSET', p.groups, name, Lane.group_text(g))
    call('ZADD', Log.of_group(p.root, name), '0', p.name)
    call('ZADD', LogQueue.groups(p.root), '0', name)
    Log.write_numbers(t)
    t.group_of[name] = nil

    return Lane.group_named(t, name)
end
