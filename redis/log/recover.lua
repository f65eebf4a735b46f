-- Logs: derives the content of a lost key from the remaining ones.  Nothing
-- here writes, so read-only functions can use it; redis/log/repair.lua writes.

local Recover = ...
local Lib, Project = require('lib.lib'), require('lib.project')
local Report, Page = require('lib.report'), require('lib.page')
local Lane, Log = require('log.lane'), require('log.log')
local LogOptions, LogQueue = require('log.options'), require('log.queue')
local call, format, match = redis.call, string.format, string.match
local floor, max, min = math.floor, math.max, math.min

local SCAN = 10000          -- most entries that one recovery reads


function Recover.lost(name, what)
    Report.damage(format('log "%s" lost its %s', name, what))
end


-- Names a consumer group in a report.
function Recover.group_label(name)
    return name == '__QUEUE_MODE__' and 'the default group'
           or format('group "%s"', name)
end


-- Returns the field s of a lost state hash, or nothing if the log does not
-- exist.
function Recover.recover_plan(root, id)
    local name, json = unpack(call('HMGET', Log.settings(root, id),
                                   'name', 'opt'))

    if name and call('HGET', Log.names(root), name) == id then
        Recover.lost(name, 'state hash; rebuilding it')
        return Log.pack(0, id, name, (json or '') == '' and Log.defaults(name)
                                     or LogOptions.settings(json))
    end
end


local function top_score(key)
    return tonumber(call('ZRANGE', key, '-1', '-1', 'WITHSCORES')[2] or 0)
end


-- Fills in the counters of a lost state hash.  Message counts are
-- extrapolated if there are more than SCAN lanes.
function Recover.recover_numbers(log)
    local plan = log.p
    local total = call('HLEN', plan.records)
    local sample = call('HSCAN', plan.records, '0', 'COUNT', SCAN)[2]
    local scale = total / max(1, #sample / 2)

    for index = 1, #sample, 2 do
        local lane = Lane.lane(sample[index], sample[index + 1])

        log.n = log.n + lane.next - lane.head
        log.pushed = log.pushed + lane.next - 1
        log.lanes = max(log.lanes, total, tonumber(lane.l))
    end

    for _, key in ipairs({ plan.groups, plan.former }) do
        for _, record in ipairs(call('HVALS', key)) do
            log.groups = max(log.groups, tonumber(match(record, '^%d+')))
        end
    end

    log.n, log.pushed = floor(log.n * scale), floor(log.pushed * scale)
    log.act, log.dead = top_score(plan.noted), top_score(plan.rows)
    log.seen, log.last = log.act, log.c.now
    log.big = Lib.BYTES         -- unknown: read one segment at a time
    log.read, log.recovered = true, true
end


-- Returns the id of a log that is listed but missing from the name index.
-- The maintenance schedule has the id of every recently used log.
function Recover.recover_id(context, name)
    local root = context.root

    if not call('ZSCORE', Log.listing(root), name) then
        return
    end

    if not context.scheduled then
        context.scheduled = {}

        for _, member in ipairs(call('ZRANGE', Project.agenda(root), '0', SCAN)) do
            local id = match(member, '^l:(.*)$')
            local owner = id and call('HGET', Log.settings(root, id),
                                      'name')

            if owner then
                context.scheduled[owner] = id
            end
        end
    end

    Recover.lost(name, 'entry in the name index')

    return context.scheduled[name]
end


local function label_of(root, labels, members_of, name)
    for _, label in ipairs(call('ZRANGE', labels, '0', SCAN)) do
        if call('ZSCORE', members_of(root, label), name) then
            return label
        end
    end

    return ''
end


-- Returns the namespace and task of a log, even without its settings.
function Recover.labels_of(plan)
    local root = plan.root
    local space, task = unpack(call('HMGET', Log.settings(root, plan.q),
                                    'ns', 'task'))

    return space or label_of(root, LogQueue.spaces(root), Log.of_space,
                             plan.name),
           task or label_of(root, LogQueue.tasks(root), Log.of_task,
                            plan.name)
end


-- Returns a page of the project's log names.  The name index stands in for
-- an incomplete listing.
function Recover.names_after(root, after, count)
    local total = call('HLEN', Log.names(root))

    if total <= call('ZCARD', Log.listing(root)) or total > SCAN then
        return Page.after(Log.listing(root), after, count)
    end

    local names = {}

    for _, name in ipairs(Lib.names(call('HGETALL', Log.names(root)))) do
        names[#names + 1] = (after == '' or name > after) and name or nil
    end

    Report.damage('the list of logs is incomplete; using the name index')
    table.sort(names)

    return { unpack(names, 1, min(count, #names)) }
end
