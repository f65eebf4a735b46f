-- Stores the records of finished jobs, within one cap for the whole project.
-- queue/finished.lua builds and reads them.
--
--     root:fh:Q:G  hash: messageId → "BYTES TEXT"; messageId and "r" → its reply
--     root:fx:Q:G  sorted set: "messageId BYTES" → minus its finish time, so that a
--                  peek finds the newest first
--     root:fb      hash: "Q:G" → the bytes of its records; total → their sum
--     root:fo      sorted set: "Q:G" → the finish time of its oldest record
--
-- Maintenance removes expired records, as the member "f:Q:G" of its schedule.  That
-- can be lost, so the first two keys also have a deadline, and the other two can list
-- records that are gone.  Writes must renew the deadline, or it would delete new records.
--
-- The state field fd counts the records that were dropped early or not stored, and fz is
-- the last time (s) at which one was not stored.

local FinishedStore = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Project, Quota = require('lib.project'), require('lib.quota')
local Lifetime, Report = require('lib.lifetime'), require('lib.report')
local Admission, Keys = require('queue.admission'), require('queue.keys')
local Memory, Records = require('lib.memory'), require('queue.records')
local Footprint = require('lib.footprint')
local Shares = require('lib.shares')
local append_pair, call, try, match = Lib.append_pair, redis.call, redis.pcall, string.match
local max, min = math.max, math.min

FinishedStore.PREFIX = 'f:'     -- of its member in the maintenance schedule

local MAX_BYTES = 67108864
local CROWDED_PART = 1 / 32     -- of their cap: what records may take above Shares.FINISHED
local READING_LIFETIME = 100    -- ms for which a reading of free memory is used
local OVERHEAD = 300            -- bytes of a record's field and index entry
local REPLY_OVERHEAD = 100
local ROUNDING = 1.25           -- worst case of the allocator's size classes
local SLACK = 1 / 64            -- of the cap: freed in advance, so that few acks evict
local MAX_SLACK = 32768         -- bytes
local AGE_TOLERANCE = 1 / 16    -- between queues, so that a step removes many records
local YOUNG = 60000             -- ms: a sender may still wait for such a record
local SIZES_PAGE = '128'        -- queues that an eviction compares
local OLDEST_PAGE = '32'        -- queues among which it looks for old records
local QUIET = 1 / 4             -- of the average queue's records
local STEP = 200                -- records removed together
local MAX_STEPS = 25            -- per eviction
local RENEWAL = 60000           -- ms between updates of the schedule and the deadline
local EXPIRY_PAUSE = 1000       -- ms
local CROWDED_CHECK = 10000     -- ms between checks of free memory
local CROWDED_STEP = 1048576    -- bytes that one of them drops
local TOTAL, REPLY = 'total', 'r'

local renewed_at, remember_renewal = Lib.bounded_cache(2000)    -- by hash
local searches, remember_search = Lib.bounded_cache(1000)       -- by root
local read_at, free, maxmemory, reader = 0, 0, 0, nil


-- name is "Q:G".
local function open(root, name)
    return { root = root, name = name, sizes = root .. ':fb', ages = root .. ':fo',
             hash = root .. ':fh:' .. name, index = root .. ':fx:' .. name }
end


local function store_of(queue)
    return open(queue.root, queue.q .. ':' .. queue.gen)
end


-- Returns nothing if the queue was purged or deleted.
local function queue_of(store)
    local queue_id, generation = match(store.name, '^(.*):(.*)$')
    local descriptor = Records.read_state(store.root, queue_id, Keys.read_plan)
    local queue = descriptor and Keys.plan(store.root, descriptor, true)

    return queue and queue.gen == generation and queue or nil
end


local function read_bytes(root, field)
    return tonumber(try('HGET', root .. ':fb', field)) or 0
end


-- Records give way to messages, so queue/copy.lua does not count them as used memory.
local function report_total(root, bytes)
    Footprint.record_finished(root, max(0, bytes), Context.now())
end


-- Returns the store's bytes.
local function add_bytes(store, bytes)
    report_total(store.root, call('HINCRBY', store.sizes, TOTAL, Lib.text(bytes)))

    return call('HINCRBY', store.sizes, store.name, Lib.text(bytes))
end


-- Returns the bytes freed.
local function delete_all(store)
    local bytes = read_bytes(store.root, store.name)

    Lifetime.delete(store.root, store.hash, store.index)
    try('ZREM', Project.agenda(store.root), FinishedStore.PREFIX .. store.name)
    try('HDEL', store.sizes, store.name)

    local total = tonumber(try('HINCRBY', store.sizes, TOTAL, Lib.text(-bytes)))

    if not tonumber(try('ZREM', store.ages, store.name)) or (total or 0) <= 0 then
        call('UNLINK', store.sizes, store.ages)
        total = 0
    end

    report_total(store.root, total)

    return bytes
end


-- Removes the first of these index members until they have freed the wanted bytes.
-- Returns the bytes, the number of records, and the finish time of the oldest one left.
local function remove(store, members, wanted)
    local fields, freed, count = {}, 0, 0

    while freed < wanted and members[count + 1] do
        local uuid, bytes = match(members[count + 1], '^(%S+) (%d+)$')

        append_pair(fields, uuid, uuid .. REPLY)
        freed, count = freed + bytes, count + 1
    end

    if count > 0 then
        call('HDEL', store.hash, unpack(fields))
        call('ZREM', store.index, unpack(members, 1, count))
        add_bytes(store, -freed)
    end

    local score = call('ZRANGE', store.index, '-1', '-1', 'WITHSCORES')[2]

    if not score then
        return freed + delete_all(store), count
    end

    call('ZADD', store.ages, Lib.text(-score), store.name)

    return freed, count, -score
end


local function remove_oldest(store, finished_by, wanted)
    return remove(store, call('ZRANGE', store.index, '+inf', Lib.text(-finished_by),
                              'BYSCORE', 'REV', 'LIMIT', '0', STEP), wanted)
end


local function count_dropped(queue, count)
    try('HINCRBY', queue.hot, 'fd', Lib.text(count))
end


local function evict_step(store, finished_by, wanted)
    local queue = queue_of(store)

    if not queue then
        return delete_all(store)
    end

    local freed, count = remove_oldest(store, finished_by, wanted)

    count_dropped(queue, count)

    return freed
end


-- Returns the bytes by name, and their total.  Of very many queues, it reads the next page,
-- the largest one so far, and the writer.
local function read_sizes(root, search, writer)
    local cursor, page = unpack(try('HSCAN', root .. ':fb', search.cursor, 'COUNT', SIZES_PAGE))
    local sizes = Lib.by_name(page or {})

    if cursor ~= '0' or search.cursor ~= '0' then
        for _, name in pairs({ TOTAL, search.largest, writer }) do
            sizes[name] = read_bytes(root, name)
        end
    end

    local total = tonumber(sizes[TOTAL]) or 0

    search.cursor, sizes[TOTAL] = cursor or '0', nil

    return sizes, total
end


-- Returns the name of the store with the oldest records, and their latest finish time.  It
-- skips quiet queues, which would lose all their records and free little.
local function find_oldest(root, sizes, total)
    local now, ages = Context.now(), try('ZRANGE', root .. ':fo', '0', OLDEST_PAGE, 'WITHSCORES')
    local least = ages[1] and QUIET * total / call('ZCARD', root .. ':fo')

    for index = 1, #ages, 2 do
        local name, oldest, _, next_oldest = unpack(ages, index, index + 3)

        sizes[name] = tonumber(sizes[name]) or read_bytes(root, name)

        if sizes[name] >= least then
            return name, max(tonumber(next_oldest) or now,
                             oldest + math.abs(now - oldest) * AGE_TOLERANCE)
        end
    end
end


-- Returns the name of the store that must lose records, and their latest finish time.  That
-- is the largest, unless a small burst would then evict its own results.
local function choose_store(root, search, sizes, total)
    local now, most = Context.now(), 0

    for name, bytes in pairs(sizes) do
        if (tonumber(bytes) or 0) > most then
            search.largest, most = name, tonumber(bytes)
        end
    end

    if most == 0 or 2 * most < total
        and now - (tonumber(try('ZSCORE', root .. ':fo', search.largest)) or 0) < YOUNG
    then
        local name, finished_by = find_oldest(root, sizes, total)

        if name then
            return name, finished_by
        end
    end

    return most > 0 and search.largest, 2 * now     -- also after the clock went back
end


-- Drops a project's records, in a bounded number of steps.  Returns the bytes freed.
-- The optional writer is the name of the store that needs the room.
local function evict(root, wanted, writer)
    local search = searches[root] or remember_search(root, { cursor = '0' })
    local freed, sizes, total = 0, read_sizes(root, search, writer)

    for _ = 1, MAX_STEPS do
        local name, finished_by = choose_store(root, search, sizes, total - freed)

        if not name then
            break
        end

        if Report.is_unknown(Keys.queue(root, match(name, '^[^:]*')), 'queue') then
            sizes[name] = 0             -- its records stay, and the next store is chosen
        else
            local store = open(root, name)
            local _, bytes = Report.attempt(evict_step, store, finished_by, wanted - freed)

            bytes = bytes or delete_all(store)
            freed, sizes[name] = freed + bytes, (tonumber(sizes[name]) or 0) - bytes
        end

        if freed >= wanted then
            break
        end
    end

    if Context.limit then
        Quota.release(root, freed)
    end

    return freed
end


-- One call may free too little, and the following ones then continue.
function Quota.reclaim(root, excess, wanted)
    local total = read_bytes(root, TOTAL)

    return total > 0 and evict(root, excess + wanted) > 0 and total >= excess
end


-- For how many ms a queue keeps records.
function FinishedStore.retention(queue)
    return Records.load_settings(queue.root, queue.q).fr * 1000
end


-- due is optional.
local function schedule(store, queue, due)
    local now, retention = Context.now(), FinishedStore.retention(queue)

    due = due or now + min(retention, maxmemory < math.huge and CROWDED_CHECK or retention)

    call('ZADD', store.ages, 'NX', Lib.text(now), store.name)
    try('ZADD', Project.agenda(store.root), 'LT', Lib.text(due),
        FinishedStore.PREFIX .. store.name)
    Lifetime.set(store.root, store.hash, retention + Lib.DAY, store.index)
    remember_renewal(store.hash, now)
end


-- Returns the records that fit together, and their bytes.
local function within(records, capacity)
    local fitting, bytes = Lib.new_list(#records), 0

    for _, record in ipairs(records) do
        if bytes + record.bytes <= capacity then
            fitting[#fitting + 1], bytes = record, bytes + record.bytes
        end
    end

    return fitting, bytes
end


-- Returns the project's cap, and updates free and maxmemory.
local function read_cap()
    if math.abs(Context.now() - read_at) >= READING_LIFETIME or Memory.is_other_project(reader) then
        local _

        read_at, free, maxmemory, _, reader = Context.now(), Memory.free_memory(Shares.FINISHED)
    end

    local limit = Context.limit and Context.limit.memory or math.huge

    return min(MAX_BYTES, Shares.FINISHED_CAP * min(maxmemory, limit))
end


-- Returns a project's room in a crowded Redis, and what other projects take of the reserve.
-- Above 90%, it gets what they leave of that, or else an equal share.
local function crowded_room(root, own, added)
    local room = read_cap() * CROWDED_PART

    if free > 0 or not Admission.check_reserve(added) then
        return room, 0
    end

    local reserve = maxmemory * Shares.FINISHED_RESERVE
    local others = max(0, Footprint.finished_total(Context.now()) - own)
    local share = reserve / (1 + Footprint.others_with_finished(root))

    return min(room, max(reserve - others, share)), others
end


-- Returns the bytes that a project's records may take, now that so many are added.  If Redis
-- is crowded, new records replace old ones.  Otherwise those of many projects could fill it.
local function capacity_for(root, bytes)
    local capacity = read_cap()

    free = free - bytes

    if free >= 0 then
        return capacity
    end

    local own = read_bytes(root, TOTAL)
    local room, others = crowded_room(root, own, bytes)

    -- The other projects give up their excess only at their next maintenance.
    return min(capacity, max(own, min(room, 2 * maxmemory * Shares.FINISHED_RESERVE - others)))
end


-- Makes room, and returns what within() does.
local function admit(store, all_records)
    local root = store.root
    local records, bytes = within(all_records, MAX_BYTES)
    local capacity = capacity_for(root, bytes)

    if bytes > capacity then
        records, bytes = within(all_records, capacity)
    end

    -- The default limit does not apply, since capacity_for() covers a crowded Redis.
    if bytes == 0 or Context.limit and Context.limit.memory and Quota.admit(root, bytes / ROUNDING)
    then
        return {}, 0
    end

    local excess = read_bytes(root, TOTAL) + bytes - capacity

    if excess <= 0 then
        return records, bytes
    end

    return within(records, max(0, bytes - excess)
                           + evict(root, excess + min(capacity * SLACK, MAX_SLACK), store.name))
end


-- Returns how many records it stored.
local function write(store, queue, all_records)
    local records, bytes = admit(store, all_records)
    local fields, members = Lib.new_list(4 * #records), Lib.new_list(2 * #records)
    local score = Lib.text(-Context.now())

    if bytes == 0 then
        return 0
    end

    for _, record in ipairs(records) do
        local size = Lib.text(record.bytes)

        append_pair(fields, record.uuid, size .. ' ' .. record.text)
        append_pair(members, score, record.uuid .. ' ' .. size)

        if record.reply then
            append_pair(fields, record.uuid .. REPLY, record.reply)
        end
    end

    local is_first = add_bytes(store, bytes) == bytes

    -- Each of the keys is useless without the others.
    if call('EXISTS', store.hash, store.index) ~= (is_first and 0 or 2) then
        delete_all(store)
        add_bytes(store, bytes)
        is_first = true
    end

    call('HSET', store.hash, unpack(fields))
    call('ZADD', store.index, unpack(members))

    if is_first or math.abs(Context.now() - (renewed_at[store.hash] or 0)) >= RENEWAL then
        schedule(store, queue)
    end

    return #records
end


-- Stores new records as far as there is room.  Each has a uuid, a text and optionally a
-- reply.  It never fails, because their messages are gone already.
function FinishedStore.add(queue, records)
    local store = store_of(queue)

    for _, record in ipairs(records) do
        record.bytes = OVERHEAD + (record.reply and REPLY_OVERHEAD or 0)
                       + math.ceil((#record.text + #(record.reply or '')) * ROUNDING)
    end

    local _, stored = Report.attempt(write, store, queue, records)

    if not stored then
        delete_all(store)
    end

    if stored ~= #records then
        count_dropped(queue, #records - (stored or 0))
        try('HSET', queue.hot, 'fz', Lib.text(math.floor(Context.now() / 1000)))
        Report.notice(queue, 'has no memory for the records of finished jobs',
                      'a get of such a job returns 404')
    end
end


-- Returns a record's text and bytes, if it is stored.
function FinishedStore.read(queue, uuid)
    local value = try('HGET', store_of(queue).hash, uuid)
    local bytes, text = match(type(value) == 'string' and value or '', '^(%d+) (.*)$')

    return text, bytes
end


function FinishedStore.read_reply(queue, uuid)
    return call('HGET', store_of(queue).hash, uuid .. REPLY)
end


function FinishedStore.index(queue)
    return store_of(queue).index
end


function FinishedStore.bytes(root, queue_id, generation)
    return read_bytes(root, queue_id .. ':' .. generation)
end


function FinishedStore.project_bytes(root)
    return read_bytes(root, TOTAL)
end


function FinishedStore.dropped(queue)
    return tonumber(call('HGET', queue.hot, 'fd')) or 0
end


function FinishedStore.delete(queue, uuid)
    local _, bytes = FinishedStore.read(queue, uuid)

    if bytes then
        Report.attempt(remove, store_of(queue), { uuid .. ' ' .. bytes }, 1)
    end
end


function FinishedStore.delete_all(queue)
    delete_all(store_of(queue))
end


function FinishedStore.retention_changed(queue)
    if FinishedStore.bytes(queue.root, queue.q, queue.gen) > 0 then
        Report.attempt(schedule, store_of(queue), queue, Context.now())
    end
end


-- Drops records if Redis is crowded.  A send cannot, because a full Redis does not run it.
-- Returns the ms until the next check.
local function give_way(root)
    local total = read_bytes(root, TOTAL)

    report_total(root, total)

    local spare = total - crowded_room(root, total, 1)

    if maxmemory == math.huge then
        return math.huge
    end

    if free <= 0 and spare > 0 and evict(root, min(spare, CROWDED_STEP)) > 0 then
        read_at = 0
        Context.spend(CROWDED_STEP)

        return 0
    end

    return spare > 0 and CROWDED_CHECK or RENEWAL
end


-- Maintenance: removes expired records.  Returns when to come again, or nothing.
function FinishedStore.expire(root, name, now)
    local store = open(root, name)
    local queue = queue_of(store)

    if not queue or read_bytes(root, name) == 0 then
        delete_all(store)
        return
    end

    local retention, pause = FinishedStore.retention(queue), give_way(root)
    local _, count, oldest = remove_oldest(store, now - retention, math.huge)

    return oldest and (count == STEP and now
                       or min(now + pause, max(oldest + retention, now + EXPIRY_PAUSE)))
end
