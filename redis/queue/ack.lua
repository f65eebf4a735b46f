-- Acknowledging, on either kind of queue.
--
-- A receipt names n messages of one delivery: its token, and text, their ids
-- separated by spaces.  Their results, '1' or '0', follow position "at" in a
-- list that all receipts share.

local Ack = ...
local FifoAck, Coalesce = require('fifo.ack'), require('lib.coalesce')
local Context, Lib = require('lib.context'), require('lib.lib')
local Report, AckStandard = require('lib.report'), require('queue.ack_standard')
local Receipt, State = require('queue.receipt'), require('queue.state')
local Limits = require('queue.limits')
local new_list, find, rep = Lib.new_list, string.find, string.rep
local concat = table.concat

local BATCHED = 4               -- in State.read()'s fields: messages in flight in batches


-- Returns how many ids text has, or nothing if it is malformed.
local function count_ids(text)
    local count, from = 1, 1
    local space = find(text, ' ', 1, true)

    while space and space > from do
        count, from = count + 1, space + 1
        space = find(text, ' ', from, true)
    end

    return not space and from <= #text and count
end


-- Adds the receipt at args[index] to receipts, unless it is malformed.
local function add_receipt(receipts, args, index, results)
    local text, at = args[index + 3], #results
    local count = text and count_ids(text)

    if count then
        for position = at + 1, at + count do
            results[position] = '0'
        end

        receipts[#receipts + 1] = { token = args[index + 2], text = text,
                                    n = count, at = at }
    end

    return count
end


-- The last three arguments are the results of Receipt.open().  Returns whether
-- queue and fields are outdated afterwards.
local function ack_queue(receipts, now, results, queue, fields, cutoff)
    if queue and queue.fifo then
        FifoAck.ack(queue, fields, receipts, now, results)

        return true

    elseif queue then
        local state = State.parse(fields)
        local woke = AckStandard.ack(queue, state, receipts, cutoff, results)

        fields[BATCHED] = Lib.text(state.batched)

        return woke
    end
end


-- Acknowledges one message of a queue that Ack.open() has returned.  Returns its result, and
-- whether queue and fields are outdated.  The optional record replaces Finished.record().
function Ack.ack_one(queue, fields, cutoff, token, id, record)
    if fields[BATCHED] == '0' and not queue.fifo then
        return AckStandard.ack_single(queue, token, id, cutoff, record)
    end

    local receipts, results = { { token = token, text = id, n = 1, at = 0 }, record = record },
                              { '0' }
    local is_outdated = ack_queue(receipts, Context.now(), results, queue, fields, cutoff)

    return results[1], is_outdated
end


-- One request, with the arguments and the reply of ack.
function Ack.ack(root, args, now)
    local queues, receipts_of, results = { nil }, {}, new_list(3 * #args)

    for index = 1, #args, 4 do
        local name = args[index] .. ':' .. (args[index + 1] or '')

        if not receipts_of[name] then
            receipts_of[name] = { nil, q = args[index],
                                  gen = args[index + 1] }
            queues[#queues + 1] = receipts_of[name]
        end

        if not add_receipt(receipts_of[name], args, index, results) then
            return Report.wrong('ack')
        end
    end

    Receipt.check_runs(root, queues)

    now = now or Context.now()

    for _, receipts in ipairs(queues) do
        ack_queue(receipts, now, results,
                  Receipt.open(root, receipts.q, receipts.gen, now))
    end

    return concat(results)
end


-- If every request names one whole batch of a standard queue, acknowledges
-- them and returns true.
local function ack_batches(queue, fields, requests)
    local tokens, id_lists = new_list(#requests), new_list(#requests)
    local count_of, total = {}, 0

    for index = 1, #requests do
        local request = requests[index]
        local token, ids = request[3], request[4]
        local count = #request == 4 and count_ids(ids)

        if not count or count_of[token] or request[2] ~= queue.gen then
            return false
        end

        tokens[index], id_lists[index] = token, ids
        count_of[token], total = count, total + count
    end

    local state = State.parse(fields)

    if not AckStandard.ack_batches(queue, state, tokens, id_lists, total, true)
    then
        return false
    end

    fields[BATCHED] = Lib.text(state.batched)

    for index = 1, #requests do
        requests[index].reply = rep('1', count_of[tokens[index]])
    end

    return true
end


-- Receipt.open(), without a read if queue and fields are known.
function Ack.open(root, queue_id, generation, now, queue, fields)
    if not queue then
        return Receipt.open(root, queue_id, generation, now)

    elseif queue.gen == generation then
        return queue, fields, now >= fields[3] + 0 and now - queue.ret or nil
    end
end


-- Acknowledges together the requests from first on that have one receipt
-- each, of the same generation.  Returns how many they are, and whether the
-- optional known_queue and known_fields are outdated afterwards.
local function ack_together(root, requests, first, known_queue, known_fields)
    local request = requests[first]

    if #request ~= 4 then
        return 0
    end

    local generation, now = request[2], Context.now()
    local queue, fields, cutoff = Ack.open(root, request[1], generation, now, known_queue,
                                           known_fields)
    local has_several, is_outdated = find(request[4], ' ', 1, true), false

    if queue and not (requests[2] or has_several) and request[4] ~= '' then
        request.reply, is_outdated = Ack.ack_one(queue, fields, cutoff, request[3], request[4])

        return 1, is_outdated
    end

    if queue and first == 1 and has_several and not (queue.fifo or cutoff or queue.keeps_finished)
        and ack_batches(queue, fields, requests)
    then
        return #requests, false
    end

    local results = new_list(#requests * (has_several and 10 or 1))
    local receipts = new_list(#requests)

    -- Each record reads its message.
    local most = queue and queue.keeps_finished and Limits.page_size(queue)

    while request and not request[5] and request[2] == generation
        and not (most and #results >= most)
        and add_receipt(receipts, request, 1, results)
    do
        request = requests[first + #receipts]
    end

    if receipts[1] then
        is_outdated = ack_queue(receipts, now, results, queue, fields, cutoff)
    end

    for index = 1, #receipts do
        local at, count = receipts[index].at, receipts[index].n

        requests[first + index - 1].reply =
            count == 1 and results[at + 1]
            or concat(results, '', at + 1, at + count)
    end

    return #receipts, is_outdated
end


-- ack: deletes messages that were processed.
-- Arguments: per receipt, Q, G, token and ids.  On a FIFO queue, an id is
-- "gid:seq".
-- Reply: one character per id: 1, or 0 if the delivery is over, which
-- includes the second mention of an id.
-- Cost: O(n * log in flight).
-- If all receipts name one queue, a caller can pass the results of Records.find()
-- with a reader of queue/state.lua.  Returns whether they are still up to date.
function Ack.handle_ack(root, requests, queue, fields)
    local index = 1

    while requests[index] do
        local count, is_outdated = ack_together(root, requests, index, queue,
                                                fields)

        -- It may name other queues, whose errors are its own.
        if count == 0 then
            requests[index].reply = Coalesce.reply_of(Ack.ack, root,
                                                      requests[index])
            count, is_outdated = 1, true
        end

        index, queue = index + count, not is_outdated and queue

        if requests[index] and Context.spent() then
            break
        end
    end

    return queue and true
end
