-- What a receive took and nobody got is given back.

local Undo = ...
local FifoReceipt, Context = require('fifo.receipt'), require('lib.context')
local Lib = require('lib.lib')
local Batch, Keys = require('queue.batch'), require('queue.keys')
local RateLimit, Receipt = require('queue.rate_limit'), require('queue.receipt')
local TokenField = require('queue.token_field')
local Waits = require('retries.waits')
local Overrun = require('queue.overrun')
local call, match = redis.call, string.match


local function undo_standard(p, h, token, ids, now)
    local record = h[4] ~= '0' and call('HGET', p.e, token)

    if record then
        Batch.explode(p, token, record)
    end

    local states, text = call('HMGET', p.d, unpack(ids)), Lib.text(now)
    local back, moments, seen, undone = {}, {}, {}, {}

    for i, id in ipairs(ids) do
        local by, count, first, last = match(states[i] or '',
                                             '^(%d+)[^:]*:(%d+):(%d+):(%d+)$')

        if by == token and not seen[id] then
            local field = TokenField.hand_over(states[i], TokenField.NOBODY)

            if Overrun.stays_final(p, id, states[i], tonumber(count)) then
                field = TokenField.with_final(field)
            end

            count, seen[id] = count - 1, true
            Lib.append_pair(back, id, field .. ':' .. count .. ':'
                            .. (count > 0 and first or 0) .. ':' .. last)
            Lib.append_pair(moments, text, id)
            undone[#undone + 1] = id
        end
    end

    if back[1] then
        call('ZCARD', p.f)                  -- a key of a wrong type fails here
        call('HSET', p.d, unpack(back))
        call('ZADD', p.f, unpack(moments))
        Waits.remove(p, undone)

        Keys.ends(p, h[3], now)
        Keys.wake(p)
    end

    return #back / 2
end


-- Gives messages back, for undo, whose reply it is.
function Undo.undo(root, q, gen, token, ids, now)
    local p, h = Receipt.open(root, q, gen, now)

    if not p or not ids[1] then
        return 0
    end

    local count = (p.fifo and FifoReceipt.undo_fifo or undo_standard)(p, h, token, ids,
                                                                      now)

    RateLimit.refund(p, count)

    return count
end


-- undo: gives back what a receive took and nobody got: visible at once, and
-- as if it had not been received.
-- Returns how many were still held with this token.
-- Cost: O(n * log in flight).
function Undo.handle_undo(root, args)
    Context.subs = true

    return Undo.undo(root, args.queue, args.generation, args.token, args.ids,
                     Context.now())
end
