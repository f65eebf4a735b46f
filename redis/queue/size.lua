-- The approximate memory of a queue's messages, their indexes and its
-- deduplication records and replies.  queue/key.lua describes the keys.

local QueueSize = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Size, Deduplication = require('lib.size'), require('queue.deduplication')
local StoredReply = require('replies.stored')
local STREAM, MESSAGE_HASH = Size.STREAM, Size.MESSAGE_HASH
local HASH, SORTED_SET = Size.HASH, Size.SORTED_SET

local WORK_PER_COST = 500           -- see Context.spend()

local STANDARD_KEYS = { m = STREAM, z = STREAM, e = HASH, d = HASH,
                        y = SORTED_SET, b = SORTED_SET, f = SORTED_SET,
                        rw = SORTED_SET, jk = HASH, jp = SORTED_SET, g = HASH }
local FIFO_KEYS = { u = MESSAGE_HASH, g = HASH, e = HASH, d = HASH,
                    o = SORTED_SET, k = SORTED_SET, x = SORTED_SET,
                    y = SORTED_SET, b = SORTED_SET, f = SORTED_SET, rw = SORTED_SET }
local SEEK_KEYS = { gp = STREAM }
local EXIT_KEYS = { sx = HASH, sy = SORTED_SET }
local WINDOW_KEYS = { { i = HASH }, { c = HASH } }
local WINDOW_PARTS = { 'deduplication', 'group_names' }


-- Adds a queue to a meter.  Reads the fields root, q, gen, fifo, sub and hot of
-- its descriptor.
function QueueSize.add_queue(meter, queue)
    local root, id = queue.root, ':' .. queue.q
    local generation = id .. ':' .. queue.gen

    Size.add_all(meter, queue.fifo and FIFO_KEYS or STANDARD_KEYS, root,
                 generation)
    Size.add_all(meter, queue.sub and SEEK_KEYS or EXIT_KEYS, root,
                 queue.sub and generation or id)

    meter.bytes = meter.bytes + (queue.sub and 0 or StoredReply.bytes(root, queue.q))

    if not queue.fifo then
        local before = meter.bytes

        for _, key in ipairs({ Deduplication.hashes(root, queue.q) }) do
            Size.add(meter, HASH, key)
        end

        Size.count_part(meter, 'deduplication', before)

        return
    end

    for index, window in ipairs(redis.call('HMGET', queue.hot, 'dw', 'cw')) do
        local before = meter.bytes

        for back = 0, window and 1 or -1 do
            Size.add_all(meter, WINDOW_KEYS[index], root,
                         id .. ':' .. Lib.text(window - back))
        end

        Size.count_part(meter, WINDOW_PARTS[index], before)
    end
end


-- Returns a queue's bytes, and counts the cost as work of the call.
function QueueSize.queue_bytes(queue)
    local meter = Size.meter(false)

    QueueSize.add_queue(meter, queue)
    Context.work = Context.work + meter.cost * WORK_PER_COST

    return meter.bytes
end
