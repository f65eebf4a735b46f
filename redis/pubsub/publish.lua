-- Pub/Sub: publish.  A message is the text of a JSON object,
--
--     {"data":"BASE64","attributes":{"k":"v"},"orderingKey":"k"}
--
-- each member of which may be absent.  Its id in all subscriptions, and in the
-- topic's log, is the same: "ms-n", by the topic's clock that never goes back.
--
-- In an ordered subscription, the FIFO group is "k" + the ordering key, or "m"
-- + the id for a message without a key.
--
-- If a stream append fails, the call removes its earlier appends.  FIFO queues
-- are written last, when nothing can fail.

local Publish = ...
local FifoSend, Context = require('fifo.send'), require('lib.context')
local Lib, Report = require('lib.lib'), require('lib.report')
local BringBack = require('pubsub.bring_back')
local Catalog, Filter = require('pubsub.catalog'), require('pubsub.filter')
local Restore, Sub = require('pubsub.restore'), require('pubsub.sub')
local Topic, Keys = require('pubsub.topic'), require('queue.keys')
local call, try, byte, find = redis.call, redis.pcall, string.byte, string.find
local gmatch, match, sub = string.gmatch, string.match, string.sub
local max = math.max

local LAST = 999999             -- n of an id
local FANS = 20000              -- lines of fans that are remembered
local SCHEDULE_CHECK = 60000    -- ms between Restore.restore_schedule() calls

Publish.COPY_OVERHEAD = 256     -- bytes per stored copy, besides its body

-- fan → its lines as tables, and the root
local fans, remember_fan = Lib.bounded_cache(FANS)


-- What a fan says: for each line letter, id, the key of its hot hash or stream,
-- and whether it has a filter.
local function fan_of(root, text)
    local list = fans[text]

    if list and list.root == root then
        return list
    end

    list = { root = root }

    for letter, id, mark in gmatch(text, '(%a)([^:]*):(%d*)\n') do
        list[#list + 1] = {
            letter = letter, id = id, filtered = mark ~= '',
            key = letter == 'n' and BringBack.snap_stream(root, id)
                  or Keys.hot(root, id)
        }
    end

    return remember_fan(text, list, #list + 1)
end


-- The end of a JSON string the content of which begins at from: where its
-- quote is.
local function string_end(text, from)
    while true do
        local at = find(text, '["\\]', from)

        if not at or byte(text, at) == 34 then
            return at
        end

        from = at + 2
    end
end


-- Finds what a message has, where it has it: at and len of its attributes'
-- object, each of which each() is told, if it is there: its key, and its value
-- with quotes; and the ordering key.  0 and nothing for what there is not.
function Publish.parts_of(body, each)
    local at, n, from = 2, 0, 0
    local _, z = find(body, '^{"data":"[^"]*",?')

    at = z and z + 1 or at
    _, z = find(body, '^"attributes":{', at)

    if z then
        from, at = z, z + 1

        while byte(body, at) == 34 do
            local k = string_end(body, at + 1)
            local v = string_end(body, k + 3)

            if each then
                each(sub(body, at + 1, k - 1), sub(body, k + 2, v))
            end

            at = byte(body, v + 1) == 44 and v + 2 or v + 1
        end

        n = at - from + 1
        at = byte(body, at + 1) == 44 and at + 2 or at + 1
    end

    _, z = find(body, '^"orderingKey":"', at)

    return from, n, z and sub(body, z + 1, string_end(body, z + 1) - 1) or ''
end


local NONE = {}


-- What a publish says of a message.  Few subscriptions ask.
local function read_meta(m)
    if m.meta then
        local at, len, key = match(m.meta, '^(%d+):(%d+):(.*)$')

        m.at, m.len, m.key = tonumber(at) or 0, tonumber(len), key or ''
        m.meta = nil
    end
end


-- The attributes of a message, which is decoded once.
function Publish.attributes(m)
    read_meta(m)

    if not m.attributes then
        m.attributes = m.at > 0
            and cjson.decode(sub(m.body, m.at, m.at + m.len - 1)) or NONE
    end

    return m.attributes
end


-- The group of a message of a FIFO queue: that of its ordering key, or its own.
function Publish.group_of(m)
    read_meta(m)

    return m.key ~= '' and 'k' .. m.key or 'm' .. m.id
end


-- The program of a line's filter, or nothing if its record is lost.
local function filter_of(root, line)
    if not line.program then
        local kind = line.letter == 'n' and 'snapshot' or 'subscription'
        local key_of = line.letter == 'n' and BringBack.snap or Sub.sub

        if not Catalog.check_record(root, kind, line.id) then
            Report.damage(Catalog.lost_record(kind, line.id))
            return
        end

        line.program = Filter.program(call('HGET', key_of(root, line.id),
                                           'filter') or '')
    end

    return line.program
end


-- Which messages of a list are for a line that has a filter, list itself where
-- all are.
local function apply_filter(root, line, list)
    local program, some = filter_of(root, line), nil

    if not program then
        return NONE
    end

    for i = 1, #list do
        local m = list[i]
        local is = Filter.matches(program, m.attributes or Publish.attributes(m))

        if is and some then
            some[#some + 1] = m
        elseif not is and not some then
            some = { unpack(list, 1, i - 1) }
        end
    end

    return some or list
end


-- The messages of a list that are for a line.  The list remembers them, so that
-- the limits and the publish evaluate each filter once.
local function chosen(root, line, list)
    if not line.filtered then
        return list
    end

    list.chosen = list.chosen or {}
    list.chosen[line] = list.chosen[line] or apply_filter(root, line, list)

    return list.chosen[line]
end


function Publish.stored_bytes(list)
    local bytes = #list * Publish.COPY_OVERHEAD

    for index = 1, #list do
        bytes = bytes + #list[index].body
    end

    return bytes
end


-- Returns the comparisons and operators of all filters, which each message costs.
function Publish.filter_steps(root, topic)
    local steps = 0

    for _, line in ipairs(topic.fan) do
        steps = steps + #(line.filtered and filter_of(root, line) or NONE)
    end

    return steps
end


-- Returns how many copies the subscriptions and snapshots would get after filters,
-- and the bytes of their bodies.
function Publish.count_copies(root, topic, list)
    local all, count, bytes = Publish.stored_bytes(list), 0, 0

    for _, line in ipairs(topic.fan) do
        local some = chosen(root, line, list)

        count = count + #some
        bytes = bytes + (some == list and all or Publish.stored_bytes(some))
    end

    return count, bytes - count * Publish.COPY_OVERHEAD
end


-- Returns how many bytes publishing the list would store, after filters.
function Publish.fanout_bytes(root, topic, list)
    local count, bytes = Publish.count_copies(root, topic, list)

    return bytes + count * Publish.COPY_OVERHEAD
           + (topic.log and Publish.stored_bytes(list) or 0)
end


-- Gives the messages of a list their ids, which follow those of last; returns
-- the first of these, the last one, and its moment.
local function number(list, last, now)
    local ms, n = Lib.parts(last)

    if now > ms then
        ms, n = now, 0
    else
        n = n + 1
    end

    if n + #list - 1 > LAST then
        ms, n = ms + 1, 0
    end

    local head = Lib.text(ms) .. '-'

    for i = 1, #list do
        list[i].id, list[i].ms = head .. (n + i - 1), ms
    end

    return list[1].id, list[#list].id, ms
end


local function longest(list)
    local most = 0

    for i = 1, #list do
        most = max(most, #list[i].body)
    end

    return most
end


-- The streams that a publish appends to, what goes there, and the plans of
-- those that are subscriptions; kept from call to call, as hset is.
local to = { keys = {}, lists = {}, plans = {} }


-- Where a list goes: how many streams, and FIFO queues.  Keys of a wrong type
-- that cannot be undone fail here.
local function targets(root, fan, list, size)
    local n, queues, keys, lists, plans = 0, {}, to.keys, to.lists, to.plans

    for i = 1, #fan do
        local line = fan[i]
        local some = chosen(root, line, list)

        if some[1] and line.letter == 'n' then
            n = n + 1
            keys[n], lists[n], plans[n] = line.key, some, false

        elseif some[1] then
            local s = call('HGET', line.key, 's')
            local p = s and Keys.plan(root, s) or Restore.restore_sub(root, line.id)

            if p and size > p.limit then
                p = Sub.grow(p, size)
            end

            if p and p.fifo and not p.is_y then
                FifoSend.can_append_late(p, Context.now())
                queues[#queues + 1] = { p, some }

            elseif p then
                n = n + 1
                -- S: comes back behind what a seek brings
                keys[n], lists[n], plans[n] = p.is_y and Sub.pending(p) or p.m, some, p
            end
        end
    end

    return n, queues
end


-- Appends to the first n streams.  Returns nothing, or an error that has
-- changed nothing but for the last id of streams.
local function append(n)
    local keys, lists = to.keys, to.lists

    for i = 1, n do
        local key, list = keys[i], lists[i]

        for k = 1, #list do
            local m = list[k]
            local done = try('XADD', key, m.id, 'b', m.body)

            if type(done) == 'table' then
                for u = 1, i do
                    local ids = {}

                    for j = 1, u < i and #lists[u] or k - 1 do
                        ids[j] = lists[u][j].id
                    end

                    Lib.call_with('XDEL', keys[u], ids)
                end

                return done
            end
        end
    end
end


-- What publishes need of a topic: fan, last, log.
function Publish.read_topic(root, t)
    local h = call('HMGET', Topic.topic(root, t), 'fan', 'last', 'log', 'v')

    if h[4] ~= Lib.SCHEMA then
        Catalog.check_record(root, 'topic', t)
    end

    if h[1] then
        return { t = t, fan = fan_of(root, h[1]), last = h[2],
                 log = h[3] ~= '0' }
    end
end


-- Publishes a list of messages, each with body, at, len, key, to a topic as
-- Publish.read_topic() has it.  Returns the id of the first one; or an error.
function Publish.publish(root, topic, list)
    local now = Context.now()
    local first, last, ms = number(list, topic.last, now)
    local n, queues = targets(root, topic.fan, list, longest(list))

    if topic.log then
        n = n + 1
        to.keys[n], to.lists[n] = Topic.topic_log(root, topic.t), list
        to.plans[n] = false
    end

    if Lib.sent(topic.last) < ms - ms % SCHEDULE_CHECK then
        Restore.restore_schedule(root, topic, now)
    end

    call('HSET', Topic.topic(root, topic.t), 'last', last)
    topic.last = last

    local failed = append(n)

    if failed then
        return failed
    end

    for i = 1, #queues do
        local p, some = queues[i][1], { checked = true }

        for k, m in ipairs(queues[i][2]) do
            some[k] = { group = Publish.group_of(m), body = m.body, attributes = '',
                        id = m.id, ms = m.ms }
        end

        FifoSend.append(p, some)
    end

    for i = 1, n do
        local p = to.plans[i]

        to.lists[i] = false             -- bodies are not kept

        if p and not p.due then
            Keys.stocked(p, now)
        end

        if p and p.waits then
            Keys.wake(p)
        end
    end

    return first
end
