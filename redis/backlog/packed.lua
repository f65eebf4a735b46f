-- Reads the clear part of packed bodies: see docs/internals/backlog.md.

local Packed = ...
local byte, find, match = string.byte, string.find, string.match

local RECORD, REFERENCE, HEADER = 1, 2, byte('[')      -- the first two are first bytes

Packed.REFERENCE = REFERENCE


function Packed.is_packed(body)
    local first = byte(body)

    return first == RECORD or first == REFERENCE
end


-- Returns the position after the first byte and the optional clear header.
local function skip_header(body)
    return byte(body, 2) == HEADER and (find(body, ']', 3, true) or 1) + 1 or 2
end


-- Returns a packed body with a further field at the end of its clear header.
function Packed.with_field(body, field)
    local after = skip_header(body)

    return (after > 2 and body:sub(1, after - 2) .. ',' or body:sub(1, 1) .. '[')
           .. field .. ']' .. body:sub(after)
end


-- The bytes that a body has once it is unpacked, including packed attributes.
function Packed.size(body)
    local first = byte(body)
    local total = first == RECORD and match(body, '^%d+', skip_header(body))
                  or first == REFERENCE and match(body, ':(%d+)$')

    return total and tonumber(total) or #body
end


-- The bytes that unpacking adds to a body.
function Packed.expansion(body)
    return Packed.size(body) - #body
end


-- The folder of a reference; nothing for another body.
function Packed.folder(body)
    return byte(body) == REFERENCE and match(body, '^%x+/(%x+)/', skip_header(body))
           or nil
end
