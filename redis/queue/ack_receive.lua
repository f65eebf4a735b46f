-- Acknowledging and receiving in one call.
--
-- If the ack fails and the receive succeeds, the worker releases the messages
-- and returns 503.

local AckReceive = ...
local Report, Ack = require('lib.report'), require('queue.ack')
local Receive, Records = require('queue.receive'), require('queue.records')
local State = require('queue.state')
local table_remove = table.remove

local QUEUE_ID_LENGTH = 12
local NO_GENERATION = '0'


-- Removes a request's ref.  Its receipts of other queues become stale.
local function confine(request, queue, width)
    table_remove(request, 1)

    for index = 1, #request, width do
        if request[index] ~= queue.q then
            request[index], request[index + 1] = queue.q, NO_GENERATION
        end
    end

    return request
end


-- Runs the acks among the requests, and then the receives that follow them.  A receipt has
-- width arguments, and handle_ack works like Ack.handle_ack().
function AckReceive.run(root, requests, width, handle_ack)
    local queue, fields = Records.find(root, requests[1][1] or '', State.read_with_waiters)
    local acks = { nil }

    if not queue then
        error(Report.noqueue())
    end

    -- The second argument of a receive is a short number.
    for index = 1, #requests do
        if #(requests[index][2] or '') ~= QUEUE_ID_LENGTH then
            break
        end

        acks[index] = confine(requests[index], queue, width)
    end

    local is_current = not acks[1] or handle_ack(root, acks, queue, fields)

    -- If an ack is left for the next call, so are the receives.
    if #acks < #requests and (not acks[1] or acks[#acks].reply) then
        Receive.handle_receive(root, { unpack(requests, #acks + 1) },
                               is_current and queue, is_current and fields)
    end
end


-- ack_receive: ack, for the receipts of one queue.  In ack_receive_many,
-- requests of receive follow these requests, and run after all of them.
-- Arguments: ref, then those of ack.
-- Reply: that of ack, or of receive.
-- Errors: NOQUEUE.  Cost: that of both.
function AckReceive.ack_receive(root, requests)
    AckReceive.run(root, requests, 4, Ack.handle_ack)
end
