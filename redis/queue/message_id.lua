-- The public id of a message, as ngx_queues_base_message_id() computes it.
-- Lua has no 64-bit integers, so a number is four 16-bit limbs, lowest first.

local MessageId = ...
local Lib = require('lib.lib')
local find, format, gmatch = string.find, string.format, string.gmatch
local match, sub, floor = string.match, string.sub, math.floor

local LIMB = 65536
local BASE32 = '0123456789abcdefghjkmnpqrstvwxyz'

local hashes, remember_hash = Lib.bounded_cache(1000)       -- by "Q,G"


-- left * right + addend, modulo 2^64.  Missing limbs are 0.
local function multiply_add(left, right, addend)
    local result, carry = {}, 0

    for place = 1, 4 do
        local sum = carry + (addend[place] or 0)

        for index = 1, place do
            sum = sum + (left[index] or 0) * (right[place + 1 - index] or 0)
        end

        result[place], carry = sum % LIMB, floor(sum / LIMB)
    end

    return result
end


-- left xor (right >> bits)
local function xor_shifted(left, right, bits)
    local result, skipped = {}, floor(bits / 16)

    for place = 1, 4 do
        local pair = (right[place + skipped] or 0)
                     + (right[place + skipped + 1] or 0) * LIMB

        result[place] = bit.bxor(left[place],
                                 floor(pair / 2 ^ (bits % 16)) % LIMB)
    end

    return result
end


-- ngx_queues_base_mix()
local function mix(number)
    number = multiply_add(number, { 1 }, { 0x7c15, 0x7f4a, 0x79b9, 0x9e37 })
    number = multiply_add(xor_shifted(number, number, 30),
                          { 0xe5b9, 0x1ce4, 0x476d, 0xbf58 }, {})
    number = multiply_add(xor_shifted(number, number, 27),
                          { 0x11eb, 0x1331, 0x49bb, 0x94d0 }, {})

    return xor_shifted(number, number, 31)
end


local function hash_of(place)
    local queue_id, generation = match(place, '^(.*),(.*)$')
    local queue = {}

    for digit in gmatch(queue_id, '.') do
        queue = multiply_add(queue, { 32 }, { find(BASE32, digit) - 1 })
    end

    return mix(xor_shifted(queue, mix({ tonumber(generation) }), 0))
end


-- The UUID of the message with this origin, "Q,G,id".
function MessageId.message_uuid(origin)
    local place, id = match(origin, '^(%w+,%d+),(.*)$')
    local time, sequence = Lib.parts(id)
    local hash = hashes[place] or remember_hash(place, hash_of(place))
    local high, delayed = floor(sequence / 4096), find(id, '^z') and 1 or 0

    return format('%08x-%04x-7%03x-%04x-%04x%04x%04x', floor(time / LIMB),
                  time % LIMB, sequence % 4096, 0x8000 + floor(high / 64),
                  high % 64 * 1024 + delayed * 512 + hash[3] % 512,
                  hash[2], hash[1])
end


-- The id that the message with this UUID had in the queue it was sent to.
function MessageId.original_id(uuid)
    local function hex(first, last)
        return tonumber(sub(uuid, first, last), 16)
    end

    local high = hex(20, 23) % 0x4000 * 64 + floor(hex(25, 28) / 1024)

    return format('%s%.0f-%.0f', hex(25, 28) % 1024 >= 512 and 'z' or '',
                  hex(1, 8) * LIMB + hex(10, 13), high * 4096 + hex(16, 18))
end
