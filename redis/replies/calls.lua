-- Reads the reply to a message, and settles messages with one.
--
-- A read takes the reply and, if there is none, the message: one stream entry,
-- or one field of a FIFO queue.  It never writes or scans, so a message that
-- has moved counts as gone until it has a reply.
--
-- The notification "!Q,G,id" is published on root:w after a reply, a move, or a
-- deletion by id.  A plain ack, a purge and expiry do not read messages, and
-- publish nothing.  The sender learns of them with one more read when its wait
-- ends.

local ReplyCalls = ...
local Fifo, Context = require('fifo.fifo'), require('lib.context')
local Report = require('lib.report')
local Ack, Entry = require('queue.ack'), require('queue.entry')
local Keys, AckReceive = require('queue.keys'), require('queue.ack_receive')
local StoredReply = require('replies.stored')
local Overrun = require('queue.overrun')
local Finished = require('queue.finished')
local call, find, match, sub = redis.call, string.find, string.match, string.sub

-- States, as in ngx_queues_store_reply.h.
local READY, TOO_LARGE, PENDING, GONE, FOREIGN = 0, 1, 2, 3, 4

local STALE, DONE, REJECTED = '0', '1', '3'
local LEASE_WIDTH = 5           -- arguments: Q, G, token, place and reply


-- Returns the id, origin, tag and ttl of the message at a place, which is an id
-- as receipts have it; nothing if there is none.
function ReplyCalls.read_message(queue, place)
    local id, origin, body, attributes

    if queue.fifo then
        local value = call('HGET', queue.u, place)

        if not value then
            return
        end

        local _, _, _, length, moved_from, start = Fifo.head(value)

        id, origin = match(value, '^[^:]*'), moved_from ~= '' and moved_from or nil
        body, attributes = sub(value, start, start + length - 1),
                           sub(value, start + length)
    else
        local stream, stream_id = Entry.locate(queue, place)
        local entry = find(stream_id, '^%d+%-%d+$')
                      and call('XRANGE', stream, stream_id, stream_id)[1]

        if not entry then
            return
        end

        local fields = Entry.fields(entry)

        id, origin, body, attributes = place, fields.o, fields.b, fields.a
    end

    local tag, ttl = StoredReply.requested(body, attributes)

    return { id = id, origin = Entry.origin(queue, id, origin), tag = tag,
             ttl = ttl }
end


local function find_message(queue, args)
    local group = queue.fifo and Fifo.read_group(queue, args.group)
    local message = (group or not queue.fifo) and ReplyCalls.read_message(
        queue, group and Fifo.field(group, args.seq) or args.spot)

    return message and message.id == args.spot
           and not Overrun.has_expired(queue, message.id) and message
end


-- reply_get: the reply to a message, for its owner.
-- spot is the message's id when it was sent.  A FIFO queue also needs its group
-- and seq.  The text is empty unless the state is READY.
-- Cost: O(log), and the size of the reply or the message.
function ReplyCalls.reply_get(root, args)
    local exists = Report.check_record(Keys.queue(root, args.queue), 'queue')
    local queue = Keys.own_plan(root, Keys.read_plan(Keys.hot(root, args.queue)))

    -- A lost state hash is rebuilt by the next call that may write.
    if not queue or queue.gen ~= args.generation then
        return { exists and not queue and PENDING or GONE, '' }
    end

    local tag, text = StoredReply.read(root, Entry.origin(queue, args.spot))

    if tag == args.tag then
        return { text == StoredReply.TOO_LARGE and TOO_LARGE or READY, text }
    end

    local message = find_message(queue, args)

    return { message and message.tag == args.tag and PENDING
             or (message or tag) and FOREIGN or GONE, '' }
end


function ReplyCalls.is_too_large(queue, text)
    local _, head = find(text, '\r\n\r\n', 1, true)

    return not head or #text - head > queue.limit
end


-- Stores text as the reply to a message that has left its queue, if it asks for one.
function ReplyCalls.store_reply(root, message, text)
    if message and message.tag then
        local queue_id, generation = match(message.origin, '^([^,]*),([^,]*)')
        local _, first = Report.attempt(Keys.load_plan, root, queue_id)

        if first and first.gen == generation then
            StoredReply.store(first, message.origin, message.tag, message.ttl, text)
        end
    end
end


-- Returns what Ack.ack_one() does.  If the queue keeps finished jobs, it adds the job to that
-- list.  The last three arguments are the results of Ack.open().
local function acknowledge(finished, token, place, text, queue, fields, cutoff)
    if not queue then
        return STALE
    end

    if ReplyCalls.is_too_large(queue, text) then
        return REJECTED
    end

    -- A finished job has its message's origin, tag and ttl, which saves a second read.
    local message = not queue.keeps_finished and ReplyCalls.read_message(queue, place)
    local result, is_outdated = Ack.ack_one(queue, fields, cutoff, token, place, function(jobs)
        for _, job in ipairs(jobs) do
            message = job
            job.reply = not job.tag and text
            finished[#finished + 1] = job
        end
    end)

    if result == DONE then
        ReplyCalls.store_reply(queue.root, message, text)
    end

    return result, is_outdated
end


-- Returns the reply to one request, and whether the optional queue and fields are up to date.
local function acknowledge_all(root, leases, queue, fields)
    local results, finished = '', { nil }

    for at = 1, #leases, LEASE_WIDTH do
        local queue_id, generation, token, place, text = unpack(leases, at, at + LEASE_WIDTH - 1)
        local result, is_outdated = acknowledge(
            finished, token, place, text,
            Ack.open(root, queue_id, generation, Context.now(), queue, fields))

        results, queue = results .. result, not is_outdated and queue
    end

    Finished.record(finished)

    return results, queue and true
end


-- reply_ack: acknowledges messages, and stores their replies.
-- Reply: that of ack, with 3 if the body exceeds the queue's max_message_size.
-- That message stays in flight.
-- Cost: that of ack, and the size of the messages and replies.
function ReplyCalls.reply_ack(root, args)
    -- The first queue is checked when it is opened, also before any write.
    for index = 2, #args.leases do
        Report.check_record(Keys.queue(root, args.leases[index].queue), 'queue')
    end

    return (acknowledge_all(root, args))
end


-- Ack.handle_ack() for requests with the leases of reply_ack.
local function handle_replies(root, requests, queue, fields)
    local is_current = true

    for _, request in ipairs(requests) do
        if #request % LEASE_WIDTH == 0 then
            request.reply, is_current = acknowledge_all(root, request, is_current and queue, fields)
        else
            request.reply = Report.wrong('reply_receive')
        end

        if Context.spent() then
            break
        end
    end

    return is_current
end


-- reply_receive: ack_receive with the leases and the reply of reply_ack.
function ReplyCalls.reply_receive(root, requests)
    AckReceive.run(root, requests, LEASE_WIDTH, handle_replies)
end
