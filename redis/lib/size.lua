-- The approximate memory of keys, at a bounded cost per key.
--
-- A meter adds up keys: bytes is their memory, and cost the Redis time that
-- measuring them took, estimated in microseconds.  Keys that are missing, empty
-- or of another type count as 0.
--
-- Sampling starts at 10,000 messages for FIFO queues, ordered subscriptions and
-- logs, and at about 250 MB for other resources.  Without MEMORY USAGE, 10 to 800
-- messages per queue are sampled.

local Size = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local try, abs, floor = redis.pcall, math.abs, math.floor
local ceil, max, min = math.ceil, math.max, math.min

local COMMAND_COST = 2
local REUSE_COST = 200          -- costlier results are reused,
local REUSE_MS_PER_COST = 1     -- so that a key takes 0.1% of Redis's time
local REMEMBERED_KEYS = 1000

-- MEMORY USAGE omits the rounding of hash table entries.  Shorter keys may have
-- a compact encoding without them.
local ENTRY_ROUNDING, COMPACT_LENGTH = 8, 128
local NEARLY_FULL, SLOT_BYTES = 0.96, 8     -- of a hash table

-- Long streams: see follow_stream().
local SEGMENTS = 64
local SAMPLE_READS, SAMPLE_BYTES = 100, 1048576
local ROUNDING = 1.1            -- average of the allocator's size classes

-- The allocator adds 0 to 25% to a block.  The exact size class is of no use, because a
-- queue of mixed sizes has a mean that none of its messages has.
local MIDDLE_ROUNDING = 1.125

-- Newer Redis versions omit that rounding from a stream's MEMORY USAGE: 7.4 includes it, 8.6
-- does not, and 8.4 is probably the first.  Valkey includes it, and reports 7.2.4 here.
local STREAM_ROUNDING = (redis.REDIS_VERSION_NUM or 0) >= 0x080400 and MIDDLE_ROUNDING or 1

-- Without MEMORY USAGE
local PAGE_LENGTH, MESSAGE_PAGES = 10, 40
local ELEMENT_OVERHEAD = 64


local function text_bytes(value)
    local bytes = type(value) == 'string' and #value or 0

    for _, element in ipairs(type(value) == 'table' and value or {}) do
        bytes = bytes + text_bytes(element)
    end

    return bytes
end


-- Returns a few elements of a key, their number, and the cursor of the next ones, if any.
local function read_page(key, key_type, cursor)
    if key_type.length == 'HLEN' then
        local next_cursor, fields = unpack(try('HSCAN', key, cursor or '0', 'COUNT', PAGE_LENGTH))

        return fields, #(fields or {}) / 2, next_cursor ~= '0' and next_cursor
    end

    if key_type == Size.STREAM then
        local entries = try('XRANGE', key, cursor or '-', '+', 'COUNT', PAGE_LENGTH)

        return entries, #entries, entries[PAGE_LENGTH] and '(' .. entries[PAGE_LENGTH][1]
    end

    local members = try('ZRANGE', key, '0', PAGE_LENGTH - 1)

    return members, #members
end


-- Returns the mean text length of a key's elements from a cursor on, the cost, the mean of
-- the first page, and the next cursor.  One page alone could miss all the large messages.
local function read_sample(key, key_type, cursor)
    local has_messages = key_type == Size.STREAM or key_type == Size.MESSAGE_HASH
    local count, bytes, page_mean = 0, 0, nil

    for _ = 1, has_messages and MESSAGE_PAGES or 1 do
        local elements, length, next_cursor = read_page(key, key_type, cursor)

        count, bytes, cursor = count + length, bytes + text_bytes(elements), next_cursor
        page_mean = page_mean or bytes / max(count, 1)

        if not cursor or bytes >= SAMPLE_BYTES then
            break
        end
    end

    return bytes / max(count, 1), 3 * count + bytes / 1000, page_mean, cursor
end


-- An id halfway between a cursor and a stream's end, by time, or nothing without XINFO.
-- The documented ACL lacks XREVRANGE, which would read the end itself.
local function middle_id(key, cursor)
    local last = Lib.by_name(try('XINFO', 'STREAM', key))['last-entry']

    if not last then
        return
    end

    local first_ms, first_sequence = Lib.parts(cursor:sub(2))     -- after its "("
    local last_ms, last_sequence = Lib.parts(last[1])

    return Lib.text(ceil((first_ms + last_ms) / 2)) .. '-'
           .. Lib.text(first_ms == last_ms and floor((first_sequence + last_sequence) / 2) or 0)
end


-- Returns the mean text length of a key's elements, and the cost.  One burst of large
-- messages must not stand for a long stream, so they count only if its middle has some too.
local function probe(key, key_type)
    local mean, cost, page_mean, cursor = read_sample(key, key_type)

    if key_type ~= Size.STREAM or not cursor or mean <= page_mean then
        return mean, cost
    end

    local middle = middle_id(key, cursor)

    if not middle then
        return page_mean, cost
    end

    local middle_mean, middle_cost = read_sample(key, key_type, middle)

    return min(mean, max(page_mean, middle_mean)), cost + middle_cost
end


-- The types of keys.  Redis extrapolates from the first samples, so keys that
-- hold messages, or lists of ids, need many.  A stream's sample is a node: one
-- large message, or up to node_bytes of small ones.
Size.STREAM = { length = 'XLEN', samples = 60000, sample_cost = 0.12,
                node_bytes = 4096 }
Size.MESSAGE_HASH = { length = 'HLEN', samples = 10000, sample_cost = 0.4 }
Size.INDEX_HASH = { length = 'HLEN', samples = 2000, sample_cost = 0.4 }
Size.HASH = { length = 'HLEN', samples = 100, sample_cost = 0.4 }
Size.SORTED_SET = { length = 'ZCARD', samples = 20, sample_cost = 0.4 }


-- key → its last result
local remembered, remember = Lib.bounded_cache(REMEMBERED_KEYS)


-- A full hash table allocates one of twice its size.  A FIFO queue's six tables
-- do so together, which adds up to a fifth, so count that slightly in advance.
local function next_table_bytes(length)
    local slots = 2 ^ ceil(math.log(length - 0.5) / math.log(2))

    return length > NEARLY_FULL * slots and 2 * slots * SLOT_BYTES or 0
end


-- Returns the bytes of a key with that many elements, and the cost.
local function sample_key(key, key_type, length)
    local bytes = try('MEMORY', 'USAGE', key, 'SAMPLES',
                      Lib.text(key_type.samples))

    if type(bytes) ~= 'number' then
        local mean, cost = probe(key, key_type)

        return length * (MIDDLE_ROUNDING * mean + ELEMENT_OVERHEAD), cost
    end

    if key_type == Size.STREAM then
        bytes = bytes * STREAM_ROUNDING

    elseif length > COMPACT_LENGTH then
        bytes = bytes + ENTRY_ROUNDING * length + next_table_bytes(length)
    end

    return bytes, key_type.sample_cost
                  * min(length, key_type.samples,
                        bytes / (key_type.node_bytes or 1))
end


-- Returns XINFO by field, if the stream has more nodes than Redis would sample.
local function long_stream_info(key, length)
    local info = length > Size.STREAM.samples
                 and Lib.by_name(try('XINFO', 'STREAM', key)) or {}

    return (info['radix-tree-keys'] or 0) > Size.STREAM.samples and info or nil
end


-- Returns the mean bytes of the first entries after an id, and the cost.
local function sample_entries(key, id)
    local count, bytes = 0, 0

    for _ = 1, SAMPLE_READS do
        local entries = try('XRANGE', key, '(' .. id, '+', 'COUNT', '4')

        count, bytes = count + #entries, bytes + text_bytes(entries)

        if #entries < 4 or bytes >= SAMPLE_BYTES then
            break
        end

        id = entries[4][1]
    end

    return ROUNDING * bytes / max(count, 1), 3 * count + bytes / 1000
end


-- Redis samples the start of a stream, and would miss that later messages are
-- larger.  A long stream is therefore modelled as segments, newest first: each
-- measurement samples the entries added since the last one, and assumes that the
-- oldest were removed.  Returns the bytes, the cost and the new history.
local function follow_stream(key, length, info, history)
    local added = history and info['entries-added'] - history.added or length
    local segments, cost = history and history.segments, 0

    if added < 0 or added >= length / 2 then
        local bytes

        bytes, cost = sample_key(key, Size.STREAM, length)
        segments = { { count = length, mean = bytes / length } }

    elseif added > 0 then
        local mean

        mean, cost = sample_entries(key, history.last_id)

        if segments[1].count > length / SEGMENTS then
            table.insert(segments, 1, { count = 0, mean = 0 })
        end

        local newest = segments[1]

        newest.mean = (newest.count * newest.mean + added * mean)
                      / (newest.count + added)
        newest.count = newest.count + added
    end

    local kept, left, bytes = {}, length, 0

    for _, segment in ipairs(segments) do
        segment.count = min(segment.count, left)
        left, bytes = left - segment.count, bytes + segment.count * segment.mean
        kept[#kept + 1] = segment.count > 0 and segment or nil
    end

    return bytes, cost, { segments = kept, added = info['entries-added'],
                          last_id = info['last-generated-id'] }
end


local function measure(key, key_type, length, earlier)
    local info = key_type == Size.STREAM and long_stream_info(key, length)
    local bytes, cost, history

    if info then
        bytes, cost, history = follow_stream(key, length, info,
                                             earlier and earlier.history)
    else
        bytes, cost = sample_key(key, key_type, length)
    end

    if cost < REUSE_COST and not history then
        remembered[key] = nil
        return bytes, cost
    end

    remember(key, { bytes = bytes, length = length, history = history,
                    time = Context.now(), lifetime = cost * REUSE_MS_PER_COST })

    return bytes, cost
end


-- If is_strict, a result is reused only while the key has the same length.
-- Otherwise it is scaled, which misses a recent change of the message size.
function Size.meter(is_strict)
    return { bytes = 0, cost = 0, is_strict = is_strict, parts = {} }
end


-- Counts what a meter has added since it had that many bytes as a named part.
function Size.count_part(meter, name, before)
    meter.parts[name] = (meter.parts[name] or 0) + meter.bytes - before
end


function Size.add(meter, key_type, key)
    local length, earlier = try(key_type.length, key), remembered[key]

    meter.cost = meter.cost + COMMAND_COST

    if type(length) ~= 'number' or length == 0 then
        return
    end

    if earlier and abs(Context.now() - earlier.time) < earlier.lifetime
        and (earlier.length == length or not meter.is_strict)
    then
        meter.bytes = meter.bytes + floor(earlier.bytes * length / earlier.length)
        return
    end

    local bytes, cost = measure(key, key_type, length, earlier)

    meter.bytes = meter.bytes + floor(bytes)
    meter.cost = meter.cost + COMMAND_COST + cost
end


-- Adds many keys whose elements are alike.  It counts the elements of all, but measures only
-- one key of each length up to a power of two, which also separates the encodings.
function Size.add_similar(meter, key_type, prefix, suffixes)
    local element_bytes = {}

    for _, suffix in ipairs(suffixes) do
        local length = tonumber(try(key_type.length, prefix .. suffix)) or 0
        local _, class = math.frexp(length - 1)

        if length > 0 and not element_bytes[class] then
            local before = meter.bytes

            Size.add(meter, key_type, prefix .. suffix)
            element_bytes[class] = (meter.bytes - before) / length

        elseif length > 0 then
            meter.bytes = meter.bytes + floor(length * element_bytes[class])
        end
    end

    meter.cost = meter.cost + #suffixes * COMMAND_COST
end


-- Adds the keys "root:TAG" + suffix, for a table of TAG → type.
function Size.add_all(meter, types, root, suffix)
    for tag, key_type in pairs(types) do
        Size.add(meter, key_type, root .. ':' .. tag .. suffix)
    end
end
