-- The slots of sends to a FIFO queue, which detect a changed request with a known
-- Idempotency-Key.  A send's option slot is "KEY DIGEST", with a key of a fixed length.
--
-- The slot's record is beside those of the messages: see fifo/fifo.lua.  If the first
-- message has only a token, it replaces that message's record, and is the digest followed by
-- it.  Otherwise it is "DIGEST time".  Releases up to 0.11.0 stored that token too, so it
-- is still looked up.

local FifoSlots = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Limits = require('queue.limits')
local byte, match, sub = string.byte, string.match, string.sub

local KEY_END, DIGEST_START = 14, 16        -- see ngx_queues_api_idempotency.c
local TOKEN = byte('k')


local function has_token(queue, message)
    return not queue.cbd and byte(message.deduplication) == TOKEN
end


-- Appends the keys of the sends' slots to those of their messages.
function FifoSlots.add_keys(sends, keys)
    for index = 1, #sends do
        keys[#keys + 1] = sub(sends[index].slot, 1, KEY_END)
    end
end


-- Returns whether a slot has another request, in its record or earlier in this call.  current
-- and previous have the records of keys.  Those of retries are added to first_send.
function FifoSlots.has_conflict(queue, sends, keys, current, previous, first_send)
    local offset, slots = #keys - #sends, sends[2] and {}

    for index = 1, #sends do
        local send, key = sends[index], keys[offset + index]
        local record = current[offset + index] or previous[offset + index]

        if record and match(record, '%d+$') + Limits.FIFO_WINDOW > Context.now() then
            local digest, first = sub(send.slot, DIGEST_START), send.messages[1]

            if sub(record, 1, #digest) ~= digest then
                return true

            elseif has_token(queue, first) then
                first_send[first.key] = match(record, '^%S.*', #digest + 1)
            end
        end

        if slots then
            if slots[key] and slots[key] ~= send.slot then
                return true
            end

            slots[key] = send.slot
        end
    end
end


local function stores_any(messages)
    for index = 1, #messages do
        if messages[index].word then
            return true
        end
    end
end


-- Adds the slots to the pairs of a key and its record, which are in the messages' order.
function FifoSlots.record(queue, sends, records, now_text)
    local position = 1

    for index = 1, #sends do
        local send = sends[index]
        local key, digest = sub(send.slot, 1, KEY_END), sub(send.slot, DIGEST_START)
        local first = send.messages[1]

        if not has_token(queue, first) then
            if stores_any(send.messages) then
                Lib.append_pair(records, key, digest .. ' ' .. now_text)
            end

        elseif first.word then
            while records[position] ~= first.key do
                position = position + 2
            end

            records[position], records[position + 1] = key, digest .. records[position + 1]
        end
    end
end
