-- Logs: cached conversions between numbers and text.

local Convert = ...
local format, match = string.format, string.match

-- Convert.digits[integer] is its text.  Convert.number[text] is its value, or nil.
-- Counts and timestamps repeat, and a lookup is much faster than a conversion.
-- Convert.layout[a segment's header after the timestamp] has its message count
-- and the bounds of its ids, counted from the end of the header.
Convert.digits, Convert.number, Convert.layout = {}, {}, {}

local CACHED = 512
local SPLIT = 1000000000    -- "%d" may have only 32 bits


local function memoize(cache, convert)
    local size = 0

    setmetatable(cache, { __index = function(_, key)
        local value = convert(key)

        if size == CACHED then
            for old in pairs(cache) do
                cache[old] = nil
            end

            size = 0
        end

        if value then
            cache[key], size = value, size + 1
        end

        return value
    end })
end


memoize(Convert.number, tonumber)
memoize(Convert.digits, function(number)
    return number < SPLIT and format('%d', number)
           or format('%d%09d', number / SPLIT, number % SPLIT)
end)
memoize(Convert.layout, function(header)
    local count, producer, ids = match(header, '^:(%d+):%d+:(%d+):(%d+):')

    return { count = count + 0, from = producer + 1, to = producer + ids }
end)
