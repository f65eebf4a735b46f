-- The requests that send to FIFO queues.  fifo/send.lua stores their messages.

local FifoRequests = ...
local FifoSend, Lib = require('fifo.send'), require('lib.lib')
local Report, Admission = require('lib.report'), require('queue.admission')
local Keys, Packing = require('queue.keys'), require('backlog.packing')
local Records = require('queue.records')
local byte, find, sub = string.byte, string.find, string.sub
local new_list, concat = Lib.new_list, table.concat


-- Returns the error of a send_fifo request, or false.
local function rejection(queue, request)
    local longest = tonumber(request[2]) or Packing.read(request, queue)

    if not queue then
        return Report.noqueue()
    end

    if not (longest and request[3] and #request % 4 == 2) then
        return Report.wrong('send_fifo')
    end

    if not queue.fifo then
        return Report.err('NOTFIFO', 'a standard queue has no groups')
    end

    if longest > queue.limit then
        return Admission.too_big(queue)
    end

    for index = 4, #request, 4 do
        local key, kind = request[index], byte(request[index])

        if kind == 107 then                                         -- k
            request[index] = queue.cbd and 'h' .. sub(key, 2, 65)
                             or 'k' .. sub(key, 66)

        elseif kind == 104 and not queue.cbd then                   -- h
            return Report.err('NODEDUP', 'a message needs a deduplication id')
        end
    end

    return Admission.outlasts_retention(queue, queue.delay)
end


-- An explicit id that looks like a SHA-256 also counts as that body hash.
-- It keeps its own key, under which older nodes and other APIs look for it.
local function alias_hash_ids(messages)
    for index = 1, #messages do
        local key = messages[index].key

        if #key == 65 and find(key, '^d[0-9a-f]+$') then
            messages[index].alias = 'h' .. sub(key, 2)
            messages.has_aliases = true
        end
    end
end


-- Appends the messages of the requests that have no reply, and sets their
-- replies.  If admit rejects them, changes nothing and returns its error.
local function append_requests(queue, requests, admit, via_sqs)
    local messages, delay = new_list(#requests), queue.delay * 1000
    local are_plain = true

    for number = 1, #requests do
        local request = requests[number]

        if request.packing then
            are_plain = false
        end

        for index = 3, request.reply and 0 or #request, 4 do
            messages[#messages + 1] = {
                group = request[index], key = request[index + 1],
                body = request[index + 2], attributes = request[index + 3],
                delay = delay
            }
        end
    end

    if via_sqs and queue.cbd then
        alias_hash_ids(messages)
    end

    local words, problem = FifoSend.append(queue, messages, admit, are_plain)
    local last = 0

    for number = 1, words and #requests or 0 do
        local request = requests[number]

        if not request.reply then
            local first = last + 1

            last = last + (#request - 2) / 4
            request.reply = queue.head .. concat(words, ' ', first, last)
        end
    end

    return problem
end


-- Returns the reply to a request that the worker must send again, unless all its
-- messages are duplicates.
local function ask_to_resend(queue, request, refusal, via_sqs)
    local function admit(_, state, fresh, messages)
        local is_fresh, words = {}, {}

        for _, message in ipairs(fresh) do
            is_fresh[message] = true
        end

        for index, message in ipairs(messages) do
            words[index] = is_fresh[message] and '-' or '='
        end

        return Admission.check_fifo_backlog(queue, state, fresh)
               or Packing.add_words(request.packing, Packing.reply(
                      queue, request.packing, #fresh, refusal), words)
    end

    return append_requests(queue, { request }, admit, via_sqs) or request.reply
end


-- send_fifo: appends messages to their groups, all or none.
-- Arguments: ref, the longest decoded body length, then per message: group,
-- deduplication key ("d" and an id; "h" and the body's hash; or "k", that hash
-- and the digest of an Idempotency-Key), body, attributes (empty: none).
-- Reply: "Q G" and a word per message: "id:seq", or, for a duplicate within
-- 5 minutes, the first message's "id:seq:generation".
-- Errors: NOQUEUE, NOTFIFO, TOOBIG limit, NODEDUP ("h" without content-based
-- deduplication), LIMIT (the delay is not shorter than the retention), and,
-- unless all messages are duplicates, QUEUEFULL, PROJECTLIMIT and PACK.
-- Cost: O(n), and O(log groups) per group that was empty.
function FifoRequests.send_fifo(root, requests, refusal, via_sqs)
    local queue = Records.find(root, requests[1][1] or '', Keys.read_plan)
    local valid = 0

    for number = 1, #requests do
        local request = requests[number]

        request.reply = rejection(queue, request)

        if request.packing and not request.reply
            and Packing.must_resend(queue, request.packing)
        then
            request.reply = ask_to_resend(queue, request, refusal, via_sqs)
        end

        valid = request.reply and valid or valid + 1
    end

    if valid == 0 then
        return
    end

    local admit = refusal and function() return refusal end
                  or Admission.check_fifo
    local problem = append_requests(queue, requests, admit, via_sqs)

    -- Some requests may still fit, or have only duplicates.
    for number = 1, problem and #requests or 0 do
        local request = requests[number]

        if not request.reply then
            request.reply = valid == 1 and problem
                            or append_requests(queue, { request }, admit, via_sqs)
                            or request.reply
        end
    end
end


-- enqueue_fifo: send_fifo for queues_enqueue.  Errors: also RESERVE.
FifoRequests.enqueue_fifo = Admission.with_reserve(FifoRequests.send_fifo)


-- send_fifo_sqs: send_fifo in which explicit ids match generated ones.
function FifoRequests.send_fifo_sqs(root, requests)
    FifoRequests.send_fifo(root, requests, false, true)
end
