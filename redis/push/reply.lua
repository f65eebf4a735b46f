-- Settles a delivery whose response is the reply to its message.

local PushReply = ...
local Report, Delivery = require('lib.report'), require('push.delivery')
local Count, Dead = require('queue.count'), require('queue.dead')
local Failure, Receipt = require('queue.failure'), require('queue.receipt')
local ReplyCalls = require('queue.reply_calls')
local StoredReply = require('queue.stored_reply')
local call, gsub = redis.call, string.gsub


local function has_room_for_dead_letter(queue, now)
    local target = queue.mrc > 0 and Dead.dead_letter_queue(queue)
    local max_backlog = target and tonumber(call('HGET', target.hot, 'mx'))

    if not max_backlog then
        return target
    end

    local visible, in_flight, delayed = Count.counts(target, now)

    return visible + in_flight + delayed < max_backlog
end


-- Returns whether the failed message has left the queue.  Even if the dead-letter
-- queue is full, it does after its last receive.
local function reject(queue, delivery, failed, now)
    local place = failed[1].text

    if not has_room_for_dead_letter(queue, now) then
        Delivery.finish(queue.root, delivery, failed, now)

        return not ReplyCalls.read_message(queue, place)
    end

    local reason = gsub(delivery.outcome, '^%-(%S+ %d+) ', '%1: ')

    return Failure.report_failure(queue.root, { delivery.q, delivery.gen,
                                  delivery.token, '', reason, place }) == '1'
end


-- Replaces Delivery.finish().
local function finish(text, root, delivery, failed, now)
    local queue = Receipt.open(root, delivery.q, delivery.gen, now)
    local acknowledged = 0

    if not queue then
        return 0
    end

    if ReplyCalls.is_too_large(queue, text) then
        text = StoredReply.TOO_LARGE
    end

    ReplyCalls.settle(queue, failed[1] and failed[1].text or delivery.ok, text,
                      function()
        if failed[1] then
            return reject(queue, delivery, failed, now)
        end

        acknowledged = Delivery.finish(root, delivery, failed, now)

        return acknowledged == 1
    end)

    return acknowledged
end


-- push_reply: push_settle for one message, after the stored form of the response,
-- which is empty if it was too large.  An acknowledged message gets it as its
-- reply.  A failed one gets it and is dead-lettered, or else retried without it.
-- Cost: that of push_settle, and the size of the message and the reply.
function PushReply.push_reply(root, args)
    local text = table.remove(args, 1)

    if not text then
        return Report.wrong('push_reply')
    end

    return Delivery.push_settle(root, args, function(...)
        return finish(text, ...)
    end)
end
