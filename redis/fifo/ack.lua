-- Acknowledging messages of a FIFO queue.  Receipts and results are described
-- in queue/ack.lua, the stored records in fifo.lua.

local FifoAck = ...
local Fifo, FifoReceipt = require('fifo.fifo'), require('fifo.receipt')
local Lib, Batch = require('lib.lib'), require('queue.batch')
local Hooks, Key = require('queue.hooks'), require('queue.key')
local Receipt = require('queue.receipt')
local append_pair, call_with = Lib.append_pair, Lib.call_with
local new_list, call, find = Lib.new_list, redis.call, string.find
local match, sub, table_insert = string.match, string.sub, table.insert


-- If the receipt names exactly the messages of a batch record, adds the
-- batch to those to delete and returns true.
local function add_batch(batches, receipt, record)
    local ids_start = find(record, '\n', 1, true) + 1
    local line_end = find(record, '\n', ids_start, true)

    if sub(record, ids_start, line_end - 1) ~= receipt.text then
        return false
    end

    local names, ranges = batches.names, batches.ranges

    while line_end < #record do
        local space = find(record, ' ', line_end, true)

        ranges[#ranges + 1] = sub(record, line_end + 1, space - 1)
        line_end = find(record, '\n', space, true)
        names[#ranges] = sub(record, space + 1, line_end - 1)
    end

    table_insert(batches.id_lists, receipt.text)
    table_insert(batches.tokens, receipt.token)

    return true
end


-- Returns a group's record without the range "gid:first:last" at its front,
-- or nothing if the record was lost since the receive.
local function advance(record, range)
    local front, group_id, last = match(range, '^((%d+:)%d+:)(%d+)$')

    if record and find(record, front, 1, true) == 1 then
        return group_id .. Lib.text(last + 1) .. match(record, '^:%d+', #front)
    end
end


-- Deletes the groups that are empty, and unblocks the others.
local function release_groups(change, batches, records)
    local queue, now_text = change.p, nil
    local advanced, ready = new_list(2 * #records), new_list(2 * #records)
    local emptied = new_list(#records)

    for index = 1, #batches.names do
        local name = batches.names[index]
        local range = batches.ranges[index]
        local is_empty = records[index] == range
        local record = not is_empty and advance(records[index], range)

        if is_empty then
            emptied[#emptied + 1] = name

        elseif record then
            append_pair(advanced, name, record)

            if change.now < change.dl then  -- the next may be delayed
                Fifo.stand(change, Fifo.group(name, record), change.now)
            else
                now_text = now_text or Lib.text(change.now)
                append_pair(ready, now_text, name)
            end
        end
    end

    call_with('HDEL', queue[Key.groups], emptied)
    call_with('ZREM', queue[Key.group_ages], emptied)
    call_with('HSET', queue[Key.groups], advanced)
    call_with('ZADD', queue[Key.ready_groups], ready)

    change.ready = change.ready or ready[1] ~= nil
end


local function delete_batches(change, batches)
    local queue, lists = change.p, batches.id_lists
    local ids, count = Receipt.ids_of(Lib.join(lists, ' '))
    local records = call('HMGET', queue[Key.groups], unpack(batches.names))

    -- Keys of a wrong type fail here.  One group needs only one of the sets.
    local is_emptied = records[1] == batches.ranges[1]

    if #records > 1 or is_emptied then
        call('ZCARD', queue[Key.group_ages])
    end

    if #records > 1 or not is_emptied then
        call('ZCARD', queue[Key.ready_groups])
    end

    call('HLEN', queue[Key.fifo_messages])

    if change.now < change.dl then
        call('ZCARD', queue[Key.delayed_groups])
    end

    Batch.delete(queue, batches.tokens)
    call('HDEL', queue[Key.fifo_messages], unpack(ids))
    release_groups(change, batches, records)

    change.n, change.nb = change.n - count, change.nb - count
end


local function never()
    return false
end


function FifoAck.ack(queue, fields, receipts, now, results)
    local change = Fifo.open_fifo(queue, now, fields)
    local is_expired = FifoReceipt.expire(change)
    local batches = { tokens = new_list(#receipts),
                      id_lists = new_list(#receipts),
                      names = new_list(#results), ranges = new_list(#results) }
    local tokens, seen, others = new_list(#receipts), {}, {}

    for index = 1, #receipts do
        tokens[index] = receipts[index].token
    end

    local records = call('HMGET', queue[Key.batches], unpack(tokens))

    for index = 1, #receipts do
        local receipt = receipts[index]

        if records[index] and not is_expired and not seen[receipt.token]
            and add_batch(batches, receipt, records[index])
        then
            Batch.confirm(receipt, results)
        else
            receipt.ids = Receipt.ids_of(receipt.text)
            others[#others + 1] = receipt
        end

        seen[receipt.token] = true
    end

    if others[1] then
        FifoReceipt.check_types(queue, receipts)
    end

    if batches.tokens[1] then
        delete_batches(change, batches)
    end

    if others[1] then
        local singles = FifoReceipt.singles_of(change, others, is_expired, never)

        FifoReceipt.change_singles(change, singles, results, nil,
                                   queue.sub and Hooks.ordered_ack(queue, results)
                                   or never)
    end

    Fifo.close_fifo(change)
end
