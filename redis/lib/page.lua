-- Pages of a sorted index that may be lost or may name lost records.

local Page = ...
local Lib = require('lib.lib')
local call, sub, min = redis.call, string.sub, math.min


-- ZRANGEBYLEX on a sorted Lua list; upper is "+" or exclusive.
local function range_of(members, lower, upper, count)
    local range, first = {}, sub(lower, 2)

    for _, member in ipairs(members) do
        if #range < count
            and (Lib.before(first, member) or lower == '[' .. member)
            and (upper == '+' or Lib.before(member, sub(upper, 2)))
        then
            range[#range + 1] = member
        end
    end

    return range
end


-- Up to count members that follow after, or the first ones if that is empty.
function Page.after(key, after, count)
    return call('ZRANGEBYLEX', key, after == '' and '-' or '(' .. after, '+',
                'LIMIT', '0', Lib.text(count))
end


-- Builds a list reply: 1 if more members follow, else 0, and then what
-- append(reply, member) adds for up to limit members.  A member for which
-- it returns nothing does not count.  source is the key of a sorted set, or
-- a list that replaces it.
function Page.index_page(source, lower, upper, limit, append)
    local reply, skipped = { 0 }, 0

    if type(source) == 'table' then
        table.sort(source, Lib.before)
    end

    repeat
        local wanted = limit
        local members = type(source) == 'table'
                        and range_of(source, lower, upper, wanted + 1)
                        or call('ZRANGEBYLEX', source, lower, upper,
                                'LIMIT', '0', wanted + 1)

        for index = 1, min(#members, wanted) do
            if append(reply, members[index]) then
                limit = limit - 1
            else
                skipped = skipped + 1
            end

            lower = '(' .. members[index]
        end

        reply[1] = #members > wanted and 1 or 0
    until limit == 0 or reply[1] == 0 or skipped >= Lib.BATCH

    return reply
end
