-- What a receive took and nobody got is given back.

local Undo = ...
local FifoReceipt, Context = require('fifo.receipt'), require('lib.context')
local Lib = require('lib.lib')
local Batch, Keys = require('queue.batch'), require('queue.keys')
local Receipt = require('queue.receipt')
local call, match = redis.call, string.match


-- Gives messages back, for undo, whose reply it is.
function Undo.undo(root, q, gen, token, ids, now)
    local p, h = Receipt.open(root, q, gen, now)

    if not p or not ids[1] then
        return 0
    end

    if p.fifo then
        return FifoReceipt.undo_fifo(p, h, token, ids, now)
    end

    local record = h[4] ~= '0' and call('HGET', p.e, token)

    if record then
        Batch.explode(p, token, record)
    end

    local states, text = call('HMGET', p.d, unpack(ids)), Lib.text(now)
    local back, moments, seen, n = { p.d }, { p.f }, {}, 0

    for i = 1, #states do
        local id = ids[i]
        local by, count, first, last = match(states[i] or '',
                                             '^(%d+):(%d+):(%d+):(%d+)$')

        if by == token and not seen[id] then
            count = count - 1
            n, seen[id] = n + 1, true
            back[n * 2] = id
            back[n * 2 + 1] = '-:' .. count .. ':' .. (count > 0 and first or 0)
                              .. ':' .. last
            moments[n * 2], moments[n * 2 + 1] = text, id
        end
    end

    if n > 0 then
        call('ZCARD', p.f)                  -- a key of a wrong type fails here
        call('HSET', unpack(back))
        call('ZADD', unpack(moments))

        Keys.ends(p, h[3], now)
        Keys.wake(p)
    end

    return n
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
