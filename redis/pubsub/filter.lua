-- Pub/Sub: subscription filters.

local Filter = ...
local find, match, sub = string.find, string.match, string.sub


-- A filter's program (src/base/message/ngx_queues_base_filter.h) as a list of
-- operations.
function Filter.program(text)
    local list, at = {}, 1

    local function operand()
        local length, from = match(text, '^ (%d+):()', at)
        at = from + length
        return sub(text, from, at - 1)
    end

    while at <= #text do
        local op = { op = sub(text, at, at) }

        at = at + 1

        if find(op.op, '[henp]') then
            op.key = operand()
            op.value = op.op ~= 'h' and operand() or nil
        elseif op.op ~= '!' then
            op.n, at = match(text, '^ (%d+)()', at)
            op.n = tonumber(op.n)
        end

        list[#list + 1], at = op, at + 1
    end

    return list
end


-- Whether attributes pass a test of a filter.
local function passes(op, attributes)
    local kind, value = op.op, attributes[op.key]

    if kind == 'h' then
        return value ~= nil
    elseif kind == 'e' then
        return value == op.value
    elseif kind == 'n' then
        return value ~= op.value
    end

    return value ~= nil and sub(value, 1, #op.value) == op.value
end


-- Whether attributes match a filter.
function Filter.matches(program, attributes)
    if not program[2] then
        return not program[1] or passes(program[1], attributes)
    end

    local stack, n = {}, 0

    for i = 1, #program do
        local op = program[i]
        local kind = op.op

        if op.key then
            n, stack[n + 1] = n + 1, passes(op, attributes)
        elseif kind == '!' then
            stack[n] = not stack[n]
        else
            local want, is = kind == '|', kind == '&'

            for k = n - op.n + 1, n do
                if stack[k] == want then
                    is = want
                end
            end

            n = n - op.n + 1
            stack[n] = is
        end
    end

    return stack[1]
end
