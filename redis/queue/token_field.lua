-- The token field of a delivery's record.  It also holds the message's last
-- failure and its wait for a retry, so whatever deletes the record deletes
-- them, on a node of any version.
--
--     TOKEN
--     TOKEN!FAILURE
--     TOKEN!FAILURE\tFLAGS
--     TOKEN!FAILURE\tFLAGSSTART+LENGTH
--
-- Older nodes copy everything after "!" into a JSON string, so "\t" is a
-- backslash and a letter.  A failure never has these two: see reason.lua.
--
-- A parsed field has:
--
--     token        "-" if nobody holds the message; empty if a worker has
--                  dead-lettered it
--     failure      the last failure, or nil
--     is_earlier   flag e: no worker reported the failure for this delivery
--     is_final     flag f: the deadline dead-letters the message
--     start, due   the wait (ms).  It applies only while due is the deadline,
--                  which an older node can change without this field.

local TokenField = ...
local Lib = require('lib.lib')
local byte, find, match, sub = string.byte, string.find, string.match, string.sub

local MARK = 33                     -- "!"
local SEPARATOR = '\\t'

TokenField.NOBODY = '-'


function TokenField.parse(text)
    local mark = find(text, '!', 1, true)

    if not mark then
        return { token = text }
    end

    local at = find(text, SEPARATOR, mark, true) or #text + 1
    local final, earlier, start, length = match(text, '^(f?)(e?)(%d*)%+?(%d*)',
                                                at + #SEPARATOR)

    start = tonumber(start)

    return { token = sub(text, 1, mark - 1),
             failure = at > mark + 1 and sub(text, mark + 1, at - 1) or nil,
             is_final = final == 'f', is_earlier = earlier == 'e',
             start = start, due = start and start + length }
end


function TokenField.format(field)
    local details = (field.is_final and 'f' or '')
                    .. (field.failure and field.is_earlier and 'e' or '')
                    .. (field.start and Lib.text(field.start) .. '+'
                                        .. Lib.text(field.due - field.start)
                        or '')

    if details ~= '' then
        return field.token .. '!' .. (field.failure or '') .. SEPARATOR
               .. details
    end

    return field.failure and field.token .. '!' .. field.failure or field.token
end


-- The field after a message has passed to another token.  previous is its
-- field or record, if it has one.
function TokenField.hand_over(previous, token)
    if not (previous and find(previous, '!', 1, true)) then
        return token
    end

    return TokenField.format({
        token = token, is_earlier = true,
        failure = TokenField.parse(match(previous, '^[^:]*')).failure
    })
end


-- Whether a field, or a record that starts with one, has this token and more.
local function starts_with(text, token)
    return byte(text, #token + 1) == MARK and sub(text, 1, #token) == token
end


function TokenField.has_token(text, token)
    return text == token or starts_with(text, token)
end


-- The same for a standard queue's record, which may be false.
function TokenField.record_has_token(record, token)
    return record and (find(record, token .. ':', 1, true) == 1
                       or starts_with(record, token))
end


-- Whether a field or record asks for dead-lettering, whatever the receive count.
function TokenField.is_final(text)
    return byte(text) == MARK or find(text, SEPARATOR .. 'f', 1, true) ~= nil
end
