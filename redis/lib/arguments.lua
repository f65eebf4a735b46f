-- Checks a call against the arguments that redis/functions.lua declares.

local Arguments = ...
local Report = require('lib.report')
local find, gmatch, gsub = string.find, string.gmatch, string.gsub
local match, max = string.match, math.max

local function matching(pattern)
    return function(text) return match(text, pattern) end
end

-- Each type returns the value for the handler, or nil to reject the call.
local TYPES = {
    text = tostring, short_id = tostring, serial = tostring,
    uint = tonumber, int = tonumber,
    nonempty = matching('.+'),
    digits = matching('^%d+$'),
    tag = matching('^%x+$'),
    new_id = matching('^' .. string.rep('[^:%s]', 12) .. '$'),
    flag = function(text) return text == '1' end,
    seconds = function(text)
        return text == '' and 0
               or find(text, '^%-?%d+$') and max(0, tonumber(text))
    end,
}


local function converter(type_name)
    local base, least = match(type_name, '^(%a+)>=(%d+)$')

    if base then
        return function(text)
            local number = TYPES[base](text)
            return number and number >= tonumber(least) and number or nil
        end

    elseif find(type_name, '|', 1, true) then
        return function(text)
            for choice in gmatch(type_name .. '|', '(.-)|') do
                if text == choice then
                    return text
                end
            end
        end
    end

    return TYPES[type_name] or error('unknown type ' .. type_name)
end


local function parse_columns(text)
    local columns = { required = 0 }

    for name, type_name, mark in gmatch(text, '([%w_]+):?([^%s?]*)(%??)') do
        columns[#columns + 1] = {
            name = name,
            convert = converter(type_name == '' and 'text' or type_name) }
        columns.required = columns.required + (mark == '' and 1 or 0)
    end

    return columns
end


-- Stores the values that follow args[offset] in record.  Returns it if valid.
local function read(record, columns, args, offset)
    for index = 1, math.min(#columns, #args - offset) do
        local value = columns[index].convert(args[offset + index])

        if value == nil then
            return nil
        end

        record[columns[index].name] = value
    end

    return record
end


local function read_rows(rows, args, offset)
    local columns, list = rows.columns, {}
    local count = (#args - offset) / #columns

    if count % 1 ~= 0 or count < rows.least or count > rows.most then
        return nil
    end

    for index = 1, count do
        local row = read({}, columns, args, offset + (index - 1) * #columns)

        if not row then
            return nil
        end

        list[index] = columns[2] and row or row[columns[1].name]
    end

    args[rows.name] = list

    return args
end


local function expand(text, records)
    return (gsub(text, '%u[%u_]+', function(name)
        return expand(records[name] or error('no record ' .. name), records)
    end))
end


-- Returns a wrapper for handlers whose first argument names a resource.  They
-- also get the two results of find_resource(root, name).  If that finds
-- nothing, the reply is missing().  A calling handler can pass one extra value.
function Arguments.resolver(find_resource, missing)
    return function(handler)
        return function(root, args, extra)
            local resource, detail = find_resource(root, args[1])

            if not resource then
                return missing()
            end

            return handler(root, args, resource, detail, extra)
        end
    end
end


-- Wraps the handler of a manifest entry.
function Arguments.checked(entry, records, handler)
    local text = expand(entry.args, records)
    local fixed, name, row, least, most
        = match(text, '^(.-)([%w_]+){(.*)}(%d*)%-?(%d*)%s*$')
    local columns, open = parse_columns(fixed or text), find(text, '%.%.%.')
    local rows = row and { name = name, columns = parse_columns(row),
                           least = tonumber(least) or 0,
                           most = tonumber(most) or math.huge }

    return function(root, args)
        local complete = #args == #columns or #args == columns.required
                         or (open or rows) and #args > columns.required

        if not (complete and read(args, columns, args, 0))
            or rows and not read_rows(rows, args, #columns)
        then
            return Report.wrong(entry.name)
        end

        return handler(root, args)
    end
end
