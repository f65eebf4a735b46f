-- Pub/Sub: finds and lists topics, subscriptions and snapshots by name.
--
-- Each kind has an index (name to id), a sorted listing of names, and a record
-- for each id.  A lost index or listing is rebuilt from the other keys.  Repairs
-- are written with try(), so read-only functions use them without storing them.

local Catalog = ...
local Lib, Page = require('lib.lib'), require('lib.page')
local Report, Topic = require('lib.report'), require('pubsub.topic')
local call, try, find = redis.call, redis.pcall, string.find
local format, gmatch, max = string.format, string.gmatch, math.max
local min = math.min

local KINDS = {
    topic = { index = ':gt', listing = ':gl', record = ':gt:' },
    subscription = { index = ':gs', listing = ':gk', record = ':gq:',
                     of_topic = ':gz:', line = '[sfSF]' },
    snapshot = { index = ':gn', listing = ':gm', record = ':gn:',
                 of_topic = ':gw:', line = 'n' }
}

-- Indexed for a name whose id cannot be recovered.  It has no record.
local LOST_ID = 'lost--------'


function Catalog.lost_record(kind, name)
    return format('The record of the %s "%s" is missing in Redis. Delete '
                  .. 'the %s and create it again.', kind, name, kind)
end


-- Returns the ids of a topic's subscriptions or snapshots.
function Catalog.fan_ids(root, kind, topic_id)
    local fan = call('HGET', Topic.topic(root, topic_id), 'fan') or ''
    local ids = {}

    for id in gmatch('\n' .. fan, '\n' .. KINDS[kind].line .. '([^:]*)') do
        ids[#ids + 1] = id
    end

    return ids
end


-- Returns the set of ids of this kind that other resources refer to.
local function referenced_ids(root, kind)
    local ids = {}

    if kind ~= 'topic' then
        for _, topic_id in ipairs(call('HVALS', Topic.topics(root))) do
            for _, id in ipairs(Catalog.fan_ids(root, kind, topic_id)) do
                ids[id] = true
            end
        end

        return ids
    end

    for _, keys in ipairs({ KINDS.subscription, KINDS.snapshot }) do
        for _, id in ipairs(call('HVALS', root .. keys.index)) do
            local topic_id = call('HGET', root .. keys.record .. id, 't')

            ids[topic_id or LOST_ID] = true
        end
    end

    return ids
end


-- Returns the recovered ids by name.  Cost: O(resources of the project).
local function rebuild_index(root, kind)
    local keys, by_name = KINDS[kind], {}

    Report.damage('the ' .. kind .. ' index is incomplete; rebuilding it')

    for id in pairs(referenced_ids(root, kind)) do
        local name = call('HGET', root .. keys.record .. id, 'name')

        if name then
            by_name[name] = id
            try('HSETNX', root .. keys.index, name, id)
        end
    end

    return by_name
end


-- Returns the id of a resource, or false.  A caller that looks up many names
-- passes the same table as cache each time.
function Catalog.resource_id(root, kind, name, cache)
    local keys = KINDS[kind]
    local id = name and call('HGET', root .. keys.index, name)

    if id or not name or not call('ZSCORE', root .. keys.listing, name) then
        return id or false
    end

    cache = cache or {}
    cache.ids = cache.ids or rebuild_index(root, kind)
    id = cache.ids[name] or LOST_ID
    try('HSETNX', root .. keys.index, name, id)

    return id
end


-- Returns the key of the project's listing, or of a topic's.  If names are
-- missing from it, also returns all names, unsorted.
function Catalog.repair_listing(root, kind, topic_id)
    local keys, names = KINDS[kind], {}
    local key = root .. (topic_id and keys.of_topic .. topic_id
                         or keys.listing)
    local listed = call('ZCARD', key)

    if topic_id then
        local ids = Catalog.fan_ids(root, kind, topic_id)

        for _, id in ipairs(listed < #ids and ids or {}) do
            names[#names + 1] =
                call('HGET', root .. keys.record .. id, 'name') or nil
        end

    elseif listed < call('HLEN', root .. keys.index) then
        local entries = call('HGETALL', root .. keys.index)

        for index = 1, #entries, 2 do
            names[#names + 1] = entries[index]
        end
    end

    if not names[1] then
        return key
    end

    Report.damage('a ' .. kind .. ' listing is incomplete; rebuilding it')

    for _, name in ipairs(names) do
        try('ZADD', key, '0', name)
    end

    return key, names
end


-- Page.index_page() of the names that follow after.
function Catalog.name_page(root, kind, topic_id, after, limit, append)
    local key, names = Catalog.repair_listing(root, kind, topic_id)

    return Page.index_page(names or key, '(' .. after, '+',
                           max(1, min(limit, Lib.BATCH)), append)
end


-- Serves a list function.  append(reply, root, id) adds one resource, or returns
-- nothing if its record is lost.
function Catalog.list(root, args, kind, append)
    local cache = {}

    local function append_named(reply, name)
        return append(reply, root, Catalog.resource_id(root, kind, name, cache))
               or Report.damage(Catalog.lost_record(kind, name))
    end

    return Catalog.name_page(root, kind, nil, args.after, args.limit,
                             append_named)
end


-- Returns the topic id of a subscription or snapshot whose record is lost.
-- Cost: O(topics).
function Catalog.topic_feeding(root, id)
    for _, topic_id in ipairs(call('HVALS', Topic.topics(root))) do
        local fan = call('HGET', Topic.topic(root, topic_id), 'fan') or ''

        if find(fan, id .. ':', 1, true) then
            return topic_id
        end
    end

    return LOST_ID
end


-- Aborts the call if a record has an unknown format.  Returns its version,
-- or false if there is no record.
function Catalog.check_record(root, kind, id)
    local key = root .. KINDS[kind].record .. id
    local version = call('HGET', key, 'v')

    if version and version ~= Lib.SCHEMA then
        Report.check_version(version, kind, call('HGET', key, 'name'))
    end

    return version
end
