-- Pub/Sub: finds and lists topics, subscriptions and snapshots by name.
--
-- Each kind has an index (name to id), a sorted listing of names, and a record
-- for each id.  A lost index or listing is rebuilt from the other keys.  Repairs
-- are written with try(), so read-only functions use them without storing them.
--
-- T, Q and N are the 12-character ids of a topic, a subscription and a
-- snapshot.  The keys of Pub/Sub, after "root:", are:
--
--     gt, gs, gn        hashes: name → T, Q, N
--     gl, gk, gm        sorted sets: the same names, for listing
--     gt:T, gq:Q, gn:N  hashes: the records, which topic.lua, sub.lua and
--                       snapshot.lua describe
--     gz:T, gw:T        sorted sets: the names of a topic's attached
--                       subscriptions, and of its snapshots
--     gg:T              stream: the topic's log of retained messages, in the
--                       field b
--     gp:Q:G            stream: the messages published during a seek
--     gx:N              stream: a snapshot's messages; if it is ordered, only
--                       those published after its creation
--     u:N:0, g:N:0, d:N:0, x:N:0
--                       An ordered snapshot's initial backlog, as in
--                       fifo/fifo.lua
--     gflow:Q:G:TAG     hash, for 3 minutes: a mailbox of stream.lua
--     gy                hash: "gg:T" or "gx:N" → the number of seeks that read
--                       it.  Deleted data is kept until this is 0.
--
-- Every record has v (format version), name, ver (revision) and cfg, the JSON
-- that the API returns.

local Catalog = ...
local Lib, Page = require('lib.lib'), require('lib.page')
local Report = require('lib.report')
local call, try, find = redis.call, redis.pcall, string.find
local format, max = string.format, math.max
local min = math.min

local KINDS = {
    topic = { index = ':gt', listing = ':gl', record = ':gt:', code = 'NOTOPIC',
              fields = { 'name', 'cfg', 'ret', 'ver', 'v' } },
    subscription = {
        index = ':gs', listing = ':gk', record = ':gq:', code = 'NOSUB',
        of_topic = ':gz:', line = '[sfSF]',
        fields = { 'name', 't', 'cfg', 'vt', 'ret', 'mrc', 'dlq', 'min', 'max',
                   'flags', 'filter', 'ttl', 'det', 'ver', 'ct', 'src', 'v' } },
    snapshot = { index = ':gn', listing = ':gm', record = ':gn:',
                 code = 'NOSNAP', of_topic = ':gw:', line = 'n',
                 fields = { 'name', 't', 'expire', 'cfg', 'ver', 'kind', 'v' } }
}

-- Indexed for a name whose id cannot be recovered.  It has no record.
local LOST_ID = 'lost--------'


function Catalog.lost_record(kind, name)
    return format('The record of the %s "%s" is missing in Redis. Delete '
                  .. 'the %s and create it again.', kind, name, kind)
end


function Catalog.missing(kind)
    return Report.err(KINDS[kind].code, 'no such ' .. kind)
end


-- Returns the record of a resource, with its id, or nothing.
function Catalog.read(root, kind, id)
    local keys = KINDS[kind]
    local record = Lib.read_record(root .. keys.record .. id, keys.fields)

    Report.check_version(record.v, kind, record.name)
    record.id = id

    return record.name and record or nil
end


local function read_fan(root, topic_id)
    return call('HGET', root .. KINDS.topic.record .. topic_id, 'fan') or ''
end


-- Returns the ids of a topic's subscriptions or snapshots.
function Catalog.fan_ids(root, kind, topic_id)
    return Lib.matches('\n' .. read_fan(root, topic_id),
                       '\n' .. KINDS[kind].line .. '([^:]*)')
end


-- Returns the ids of this kind that other resources refer to.
local function referenced_ids(root, kind)
    local ids = {}

    if kind ~= 'topic' then
        for _, topic_id in ipairs(call('HVALS', root .. KINDS.topic.index)) do
            Lib.extend(ids, Catalog.fan_ids(root, kind, topic_id))
        end

        return ids
    end

    for _, keys in ipairs({ KINDS.subscription, KINDS.snapshot }) do
        for _, id in ipairs(call('HVALS', root .. keys.index)) do
            ids[#ids + 1] = call('HGET', root .. keys.record .. id, 't')
        end
    end

    return Lib.distinct(ids, false)
end


-- Returns the recovered ids by name.  Cost: O(resources of the project).
local function rebuild_index(root, kind)
    local keys, by_name = KINDS[kind], {}

    Report.damage('the ' .. kind .. ' index is incomplete; rebuilding it')

    for _, id in ipairs(referenced_ids(root, kind)) do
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


-- Returns the record of a resource by name, or false.
function Catalog.find(root, kind, name)
    local id = Catalog.resource_id(root, kind, name)

    return id and (Catalog.read(root, kind, id)
                   or Report.fail('DAMAGED', Catalog.lost_record(kind, name)))
end


-- Wraps a handler(root, args, resource) whose first argument is a name.
-- look_up is Catalog.find or Catalog.resource_id.
function Catalog.handler(kind, look_up, handler)
    return function(root, args)
        local resource = look_up(root, kind, args[1])

        return resource and handler(root, args, resource)
               or Catalog.missing(kind)
    end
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
        names = Lib.names(call('HGETALL', root .. keys.index))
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


-- Returns the handlers that get and list resources.  append(reply, root,
-- record) adds one to a reply, and returns that.
function Catalog.readers(kind, append)
    local function get(root, _, record)
        return append({}, root, record)
    end

    local function list(root, args)
        local cache = {}

        return Catalog.name_page(root, kind, nil, args.after, args.limit,
                                 function(reply, name)
            local id = Catalog.resource_id(root, kind, name, cache)
            local record = Catalog.read(root, kind, id)

            return record and append(reply, root, record)
                   or Report.damage(Catalog.lost_record(kind, name))
        end)
    end

    return Catalog.handler(kind, Catalog.find, get), list
end


-- Returns the topic id of a subscription or snapshot whose record is lost.
-- Cost: O(topics).
function Catalog.topic_feeding(root, id)
    for _, topic_id in ipairs(call('HVALS', root .. KINDS.topic.index)) do
        if find(read_fan(root, topic_id), id .. ':', 1, true) then
            return topic_id
        end
    end

    return LOST_ID
end


-- Report.check_record() by id.
function Catalog.check_record(root, kind, id)
    return Report.check_record(root .. KINDS[kind].record .. id, kind)
end
