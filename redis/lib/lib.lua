-- Limits, lists, numbers and ids that all engines share.

local Lib = ...
local call, byte, find = redis.call, string.byte, string.find
local format, sub, concat = string.format, string.sub, table.concat
local min = math.min

local NO_ELEMENTS = {}
local LONG = format('%d', 2 ^ 53) == '9007199254740992' and 2 ^ 53 or 2 ^ 31


-- Returns an empty list with space for size elements.  Growing a table costs far
-- more than filling it.  In constructors, nils reserve space in the same way.
function Lib.new_list(size)
    if size <= 2 then
        return { nil, nil }
    elseif size <= 10 then
        return { nil, nil, nil, nil, nil, nil, nil, nil, nil, nil }
    end

    return { unpack(NO_ELEMENTS, 1, min(size, 2 * Lib.BATCH)) }
end


function Lib.append_pair(list, first, second)
    local size = #list

    list[size + 1], list[size + 2] = first, second
end


-- concat() for a nonempty list of strings, without a copy if there is only one.
function Lib.join(list, separator)
    return list[2] and concat(list, separator) or list[1]
end


-- Runs a command with a list of arguments, unless the list is empty.
function Lib.call_with(command, key, list)
    return list[1] and call(command, key, unpack(list))
end


-- Reads fields of a hash into a table by name; missing ones are false.
function Lib.read_record(key, fields)
    local values, record = call('HMGET', key, unpack(fields)), {}

    for index = 1, #fields do
        record[fields[index]] = values[index]
    end

    return record
end


-- Appends the elements of other, and returns the list.
function Lib.extend(list, other)
    for _, value in ipairs(other) do
        list[#list + 1] = value
    end

    return list
end


-- Appends the values up to the first nil, and returns the list.
function Lib.append(list, ...)
    return Lib.extend(list, { ... })
end


-- Returns the elements of a list that differ from value, each of them once.
function Lib.distinct(list, value)
    local kept, seen = {}, {}

    for _, element in ipairs(list) do
        if element ~= value and not seen[element] then
            seen[element], kept[#kept + 1] = true, element
        end
    end

    return kept
end


function Lib.matches(text, pattern)
    local list = {}

    for found in string.gmatch(text, pattern) do
        list[#list + 1] = found
    end

    return list
end


-- Of a reply of pairs, as from HGETALL or WITHSCORES: the first of each pair.
function Lib.names(reply)
    local names = {}

    for index = 1, #reply, 2 do
        names[#names + 1] = reply[index]
    end

    return names
end


-- Turns a reply of pairs into a table by name.
function Lib.by_name(reply)
    local values = {}

    for index = 1, #reply, 2 do
        values[reply[index]] = reply[index + 1]
    end

    return values
end


-- Fails if a key has the wrong type for command, which is HLEN or the like.
-- Redis does not roll back, so functions check before their first write.
function Lib.check_types(command, ...)
    for _, key in ipairs({ ... }) do
        call(command, key)
    end
end


-- The lowest score of a sorted set, or nil.  from is an optional lower bound.
function Lib.first_score(key, from)
    local head = from and call('ZRANGEBYSCORE', key, from, '+inf', 'WITHSCORES',
                               'LIMIT', '0', '1')
                 or call('ZRANGE', key, '0', '0', 'WITHSCORES')

    return tonumber(head[2])
end


-- The minimum of two times, either of which may be missing.
function Lib.earlier(one, other)
    return one and other and min(one, other) or one or other
end


-- Returns the first integer in [low, high) for which is_below() is false, or
-- else high.
function Lib.bisect(low, high, is_below)
    while low < high do
        local middle = math.floor((low + high) / 2)

        if is_below(middle) then
            low = middle + 1
        else
            high = middle
        end
    end

    return low
end


-- Returns a table that lasts from call to call, and remember(key, value), which
-- stores a value there and returns it.  A full table is emptied first.  An
-- entry counts as 1, or as the optional weight.
function Lib.bounded_cache(capacity)
    local cache, size = {}, 0

    return cache, function(key, value, weight)
        size = size + (weight or cache[key] and 0 or 1)

        if size > capacity then
            for old in pairs(cache) do
                cache[old] = nil
            end

            size = weight or 1
        end

        cache[key] = value

        return value
    end
end


-- Arguments of HSET and ZADD, kept from call to call, since growing tables
-- costs time.  What was left in them is never read.
Lib.hset, Lib.zadd = {}, {}


Lib.SCHEMA = '1'
Lib.PACKED_SCHEMA = '2'     -- of queues only: see backlog/version.lua
Lib.DAY = 86400000          -- ms
Lib.BATCH = 1000            -- messages in one call
Lib.BYTES = 4194304         -- of bodies that one call copies, and one body
Lib.PULL = 8388608          -- bytes of bodies that one receive of Pub/Sub takes


do
    local SMALL, small = 1024, {}

    -- A whole number as text; ".." would cut it at 14 digits.  "%d" is several
    -- times faster than "%.0f", but takes a C long.
    function Lib.text(number)
        local text = small[number]

        if text then
            return text
        end

        number = number + 0

        if number % 1 ~= 0 or number >= LONG or number <= -LONG then
            return format('%.0f', number)
        end

        text = format('%d', number)

        if number < SMALL and number > -SMALL then
            small[number] = text
        end

        return text
    end
end


-- Returns a Lib.text() that remembers its last result, for a time that the
-- requests of a coalesced call have in common.
function Lib.cached_text()
    local last, text

    return function(number)
        if number ~= last then
            last, text = number, Lib.text(number)
        end

        return text
    end
end


-- The two numbers of a stream id or message id: when it was sent (ms), and
-- the count within that ms.
function Lib.parts(id)
    local dash = find(id, '-', 1, true)
    return tonumber(sub(id, byte(id) == 122 and 2 or 1, dash - 1)),
           tonumber(sub(id, dash + 1))
end


-- When a message was sent, in ms.
function Lib.sent(id)
    return tonumber(sub(id, byte(id) == 122 and 2 or 1,
                        find(id, '-', 1, true) - 1))
end


-- Whether a message id or stream id comes after another of the same stream.
function Lib.after(a, b)
    local ams, aseq = Lib.parts(a)
    local bms, bseq = Lib.parts(b)

    return ams > bms or (ams == bms and aseq > bseq)
end


-- Byte order, as in a sorted set; "<" would go by the locale.
function Lib.before(a, b)
    local at = 1

    while at < #a and sub(a, at, at + 7) == sub(b, at, at + 7) do
        at = at + 8
    end

    while true do
        local x, y = byte(a, at), byte(b, at)

        if x ~= y or not x then
            return (x or -1) < (y or -1)
        end

        at = at + 1
    end
end
