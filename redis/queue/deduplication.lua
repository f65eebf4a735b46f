-- Deduplication of sends to standard queues.
--
-- A message's key is "d" and its deduplication id, "h" and the hash of its
-- body, or "k" and the digest of an Idempotency-Key.  Two hashes map keys to
-- "id:0:generation time".  New keys go to the one that started later.  Once
-- that is a window old, the other has fully expired and is reused.

local Deduplication = ...
local Coalesce, Context = require('lib.coalesce'), require('lib.context')
local Lib, Project = require('lib.lib'), require('lib.project')
local Quota, Report = require('lib.quota'), require('lib.report')
local Admission, Keys = require('queue.admission'), require('queue.keys')
local Records, Send = require('queue.records'), require('queue.send')
local Packing = require('backlog.packing')
local call, try, byte = redis.call, redis.pcall, string.byte
local find, gmatch, match = string.find, string.gmatch, string.match
local sub, concat, abs, min = string.sub, table.concat, math.abs, math.min

Deduplication.PREFIX = 'w:'     -- of a queue's member in the agenda

local STARTED, WRITTEN = 's', 'w'       -- fields of each hash: times in ms
local DEFAULT_WINDOW = 300000           -- ms, if the queue has none
local RECORD_BYTES = 100                -- charged to the project, plus the key
local EXPLICIT, CONTENT = byte('d'), byte('h')
local BINARY = '"ezgh.bodyEncoding":"base64"'

-- An exported message id, which replaces the content, and any Idempotency-Key.
local IMPORTED = '^(kimport:[^\n]*)\n?(.*)'

-- Redis may block while it frees an expired key, so maintenance unlinks the
-- hashes.  The expiry is for older nodes, and outlasts two of the longest windows.
local BACKSTOP = Lib.text(2 * Lib.DAY + 3600000)


function Deduplication.hashes(root, queue_id)
    local prefix = root .. ':w:' .. queue_id

    return prefix .. ':0', prefix .. ':1'
end


local function schedule(root, queue_id, time)
    try('ZADD', Project.agenda(root), 'LT', Lib.text(time),
        Deduplication.PREFIX .. queue_id)
end


-- Returns the window in ms, and whether it is the queue's own.  Version 0.3.0
-- changes the setting without its copy, so the copy is only the fallback.
local function read_window(settings_key, state_key)
    local seconds = tonumber(call('HGET', settings_key, 'dd')
                             or call('HGET', state_key, 'dd')) or 0

    return seconds > 0 and seconds * 1000 or DEFAULT_WINDOW, seconds > 0
end


-- Returns an error if a queue cannot have these settings.
function Deduplication.check_settings(settings)
    local has_window = tonumber(settings.dd) > 0

    if settings.kind == 'fifo' then
        return has_window and Report.err('ISFIFO', 'its window is fixed')
    end

    return settings.cbd == '1' and not has_window
           and Report.err('NOTFIFO', 'deduplication needs a window')
end


function Deduplication.window_changed(queue)
    if call('EXISTS', Deduplication.hashes(queue.root, queue.q)) > 0 then
        schedule(queue.root, queue.q, Context.now())
    end
end


function Deduplication.forget(queue)
    call('UNLINK', Deduplication.hashes(queue.root, queue.q))
    call('ZREM', Project.agenda(queue.root), Deduplication.PREFIX .. queue.q)
end


-- Maintenance: drops the expired hashes.  Returns when the next one expires.
function Deduplication.expire(root, queue_id, now)
    local window = read_window(Keys.queue(root, queue_id),
                               Keys.hot(root, queue_id))
    local due

    for _, hash in ipairs({ Deduplication.hashes(root, queue_id) }) do
        local written = tonumber(call('HGET', hash, WRITTEN))

        if written and abs(now - written) < window then
            due = min(due or math.huge, written + window)
        else
            call('UNLINK', hash)
        end
    end

    return due
end


-- Escapes make no difference.  The hash is computed here, because nginx does not
-- know which queues need it.  A body that stays encoded has another prefix, so
-- that it differs from the text of its encoding.
local function content_key(body, attributes)
    local prefix = find(attributes, BINARY, 1, true) and 'hb' or 'h'

    if find(body, '\\', 1, true) then
        local is_valid, decoded = pcall(cjson.decode, '"' .. body .. '"')

        if is_valid then
            body = decoded
        else
            prefix = 'hj'       -- half of a surrogate pair
        end
    end

    return prefix .. redis.sha1hex(body)
end


-- Returns the key of each message, which is empty if it has none.  Content
-- replaces an Idempotency-Key, since a repeated request has the same content.
local function message_keys(queue, request, has_window)
    local keys = {}

    for index = 3, #request, 4 do
        local key = request[index]
        local imported, digest = match(key, IMPORTED)

        if imported then
            key = queue.cbd and imported or digest ~= '' and 'k' .. digest or ''

        elseif byte(key) ~= EXPLICIT then
            key = queue.cbd and (
                request.packing and Packing.content_hash(
                    request.packing, #keys + 1, request[index + 2])
                or content_key(request[index + 2], request[index + 3])) or key

        elseif not has_window then
            Report.fail('NODEDUP', 'the queue has no deduplication window')
        end

        keys[#keys + 1] = key
    end

    return keys
end


-- Returns the current and the other hash, each as { key, started, records }.
local function look_up(queue, keys)
    local hashes = { Deduplication.hashes(queue.root, queue.q) }

    for index, key in ipairs(hashes) do
        local records = call('HMGET', key, STARTED, unpack(keys))

        hashes[index] = { key = key, records = records,
                          started = tonumber(table.remove(records, 1)) or 0 }
    end

    if hashes[2].started > hashes[1].started then
        return hashes[2], hashes[1]
    end

    return hashes[1], hashes[2]
end


local function word_if_recent(record, window)
    if record then
        local word, time = match(record, '^(%S+) (%d+)$')

        return word and abs(Context.now() - time) < window and word
    end
end


-- fields is pairs of a key and its record.
local function remember(queue, window, current, other, fields)
    local now = Context.now()

    if abs(now - current.started) < window then
        call('HSET', current.key, WRITTEN, Lib.text(now), unpack(fields))
    else
        if current.started > now then       -- the clock went back
            call('UNLINK', current.key)
        end

        call('UNLINK', other.key)
        call('HSET', other.key, STARTED, Lib.text(now), WRITTEN, Lib.text(now),
             unpack(fields))
        call('PEXPIRE', other.key, BACKSTOP)
        schedule(queue.root, queue.q, now + window)
    end

    if Context.limit then
        Quota.charge(queue.root, #concat(fields) + #fields / 2 * RECORD_BYTES)
    end
end


-- The words of the error PACK: see backlog/packing.lua.
local function packing_words(keys, duplicates)
    local words, seen = {}, {}

    for number, key in ipairs(keys) do
        words[number] = (duplicates[number] or seen[key]) and '='
                        or byte(key) == CONTENT and key or '-'
        seen[key] = key ~= ''
    end

    return words
end


-- Returns the reply to a send_unique request.
local function serve(queue, request, refusal, window, has_window)
    if not request[3] or #request % 4 ~= 2 then
        return Report.wrong('send_unique')
    end

    if request[2] ~= '0' and not tonumber(request[2]) then
        Packing.read(request, queue)
    end

    local keys = message_keys(queue, request, has_window)
    local current, other = look_up(queue, keys)
    local fresh, words, seen = { request[1], request[2] }, {}, {}

    for number, key in ipairs(keys) do
        words[number] = word_if_recent(current.records[number], window)
                        or word_if_recent(other.records[number], window) or false

        if not (words[number] or seen[key]) then
            Lib.append(fresh, unpack(request, 4 * number, 4 * number + 2))
            seen[key] = key ~= ''
        end
    end

    if not fresh[3] then
        return queue.head .. concat(words, ' ')
    end

    fresh.packing = request.packing
    Send.send_each(queue.root, { fresh }, refusal, true)

    if type(fresh.reply) ~= 'string' then
        return fresh.packing and Packing.add_words(fresh.packing, fresh.reply,
                                                   packing_words(keys, words))
               or fresh.reply
    end

    local next_id = gmatch(sub(fresh.reply, #queue.head + 1), '%S+')
    local first, fields = {}, {}

    for number, key in ipairs(keys) do
        words[number] = words[number] or first[key]

        if not words[number] then
            words[number] = next_id()

            if key ~= '' then
                first[key] = words[number] .. ':0:' .. queue.gen
                Lib.append_pair(fields, key,
                                first[key] .. ' ' .. Lib.text(Context.now()))
            end
        end
    end

    if fields[1] then
        remember(queue, window, current, other, fields)
    end

    return queue.head .. concat(words, ' ')
end


-- Returns a function for Coalesce.reply_of().
local function server(queue, refusal)
    local window, has_window = read_window(queue.settings, queue.hot)
    local own_window = has_window and window

    -- The copy is checked once per cached descriptor and window, not per send.
    if own_window ~= queue.copied_window then
        Records.sync_copies(queue)
        queue.copied_window = own_window
    end

    return function(_, request)
        return serve(queue, request, refusal, window, has_window)
    end
end


-- send_unique: send_each with a key before each message (empty: none).
-- Reply: "Q G" and a word per message: its id or, for a duplicate, the first
-- message's "id:0:generation".
-- Errors: NOQUEUE, ISFIFO, NODEDUP ("d" without a window), and those of send_each
-- for the messages that are not duplicates.
-- Cost: that of send_each, and O(n).
function Deduplication.send_unique(root, requests, refusal)
    local queue = Records.find_plan(root, requests[1][1])
    local handler = queue and not queue.fifo and server(queue, refusal)

    for _, request in ipairs(requests) do
        request.reply = handler and Coalesce.reply_of(handler, root, request)
                        or queue and Report.err('ISFIFO', 'a group is needed')
                        or Report.noqueue()
    end
end

-- enqueue_unique: send_unique for queues_enqueue.  Errors: also RESERVE.
Deduplication.enqueue_unique = Admission.with_reserve(Deduplication.send_unique)


-- Serves the other sends to a queue with content-based deduplication.  Their
-- requests have header arguments, then width arguments per message.
function Deduplication.by_content(queue, requests, refusal, header, width)
    local handler = server(queue, refusal)

    for _, request in ipairs(requests) do
        local attributes = header == 3 and request[3] or ''
        local is_merged, part = request.merged, request
        local keyed = { request[1], request[2] }

        request.merged = nil

        for index = header + 1, #request, width do
            if width == 1 then
                Lib.append(keyed, '', '', request[index], attributes)
            else
                Lib.append(keyed, '', unpack(request, index, index + 2))
            end

            -- Each of the merged requests succeeds or fails alone.
            if is_merged and index < #request then
                part.reply = Coalesce.reply_of(handler, queue.root, keyed)
                part.rest = {}
                part, keyed = part.rest, { request[1], request[2] }
            end
        end

        part.reply = Coalesce.reply_of(handler, queue.root, keyed)
    end
end
