-- Non-negative integers as varints: seven bits per byte, the lowest first.
-- A state is a table with such a number for each of a list of names.

local Varints = ...
local Lib = require('lib.lib')
local byte, char = string.byte, string.char


function Varints.encode(numbers)
    local bytes, size = Lib.new_list(48), 0

    for index = 1, #numbers do
        local number = numbers[index]

        while number >= 128 do
            local low = number % 128

            size = size + 1
            bytes[size], number = low + 128, (number - low) / 128
        end

        size = size + 1
        bytes[size] = number
    end

    return char(unpack(bytes, 1, size))
end


function Varints.decode(text, first, last)
    local bytes, numbers = { byte(text, first, last) }, Lib.new_list(16)
    local count, number, scale = 0, 0, 1

    for index = 1, #bytes do
        local value = bytes[index]

        if value >= 128 then
            number, scale = number + (value - 128) * scale, scale * 128
        else
            count = count + 1
            numbers[count], number, scale = number + value * scale, 0, 1
        end
    end

    return numbers
end


-- Returns nothing if the text is missing or damaged.
function Varints.decode_state(text, names)
    local numbers = text and #text <= 8 * #names and Varints.decode(text, 1, -1)

    if not numbers or #numbers ~= #names then
        return
    end

    local state = {}

    for index = 1, #names do
        state[names[index]] = numbers[index]
    end

    return state
end


function Varints.encode_state(state, names)
    local numbers = Lib.new_list(#names)

    for index = 1, #names do
        numbers[index] = state[names[index]]
    end

    return Varints.encode(numbers)
end
