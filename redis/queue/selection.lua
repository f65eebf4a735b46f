-- Adds messages to the replies of queue/receive_due.lua, in the order that
-- queue/merge.lua or groups/turns.lua chooses.  It writes nothing.
--
-- They share a table, receive, with these members:
--
--     room          how many more messages all claims together can take
--     wanted        how many of them the current request takes
--     claim, reply  the current claim, and its reply with its words and new_ids
--     cutoff        messages that were sent until then have expired, if any remain
--     undelayed     the selected ids of Key.delays
--     gone          the expired or lost messages that were met
--     dead_letters  those that have no attempt left
--     unread        a page of new messages, of which the next is at unread_at
--     no_new        no new message follows that page

local Selection = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Report, Dead = require('lib.report'), require('queue.dead')
local Entry, Key = require('queue.entry'), require('queue.key')
local Lease, Limits = require('queue.lease'), require('queue.limits')
local Reply, TokenField = require('queue.reply'), require('queue.token_field')
local call, find, match, concat = redis.call, string.find, string.match, table.concat
local floor, max, min = math.floor, math.max, math.min

-- By stream: the cursor, and the send time of the new message that followed it.
local waiting_heads, remember_head = Lib.bounded_cache(1000)


local function append(receive, list_name, id)
    local list = receive[list_name]

    if list then
        list[#list + 1] = id
    else
        receive[list_name] = { id }
    end
end


function Selection.start_claim(queue, receive, claim)
    receive.claim, receive.reply = claim, Reply.new(queue, claim)
    receive.words, receive.new_ids = { receive.now_text, nil }, false
end


-- Returns the claim's reply.
function Selection.finish_claim(receive)
    local ids = receive.new_ids

    if ids then
        Lease.add_consecutive(Lib.join(ids, ' '), #ids, receive.claim)
    end

    receive.reply[Reply.WORDS] = concat(receive.words, ' ')

    return receive.reply
end


local function add_to_reply(queue, receive, word, fields)
    local bytes, words = Reply.size_of(fields), receive.words

    words[#words + 1] = word .. Reply.add_message(receive.reply, fields)
    receive.wanted, receive.room = receive.wanted - 1, receive.room - 1
    Context.work = Context.work + bytes

    if queue.sub then
        receive.bytes = (receive.bytes or 0) + bytes

        if receive.bytes >= Context.pull_bytes then
            receive.wanted, receive.room = 0, 0
        end
    end
end


local function has_dead_letter_queue(queue, receive)
    if receive.dead_letter_queue == nil then
        receive.dead_letter_queue = Dead.dead_letter_queue(queue) or false
    end

    return receive.dead_letter_queue
end


-- Selects a due message and returns true, unless it is expired, lost or a dead letter.
-- record is that of its last delivery, or false if it has none.
function Selection.take_due(queue, receive, id, record)
    if receive.cutoff and Lib.sent(id) <= receive.cutoff then
        if not receive.keeps_expired then
            append(receive, 'gone', id)
        end

        return false
    end

    local count, first_receive

    if record then
        count, first_receive = match(record, '^:(%d+):(%d+):', find(record, ':', 1, true))
        count = (count or 0) + 0

        if queue.mrc > 0 and (count >= queue.mrc or TokenField.is_final(record))
            and has_dead_letter_queue(queue, receive)
        then
            append(receive, 'dead_letters', id)
            return false
        end
    end

    local stream, entry_id = Entry.locate(queue, id)
    local entry = call('XRANGE', stream, entry_id, entry_id)[1]
    local token, word = receive.claim.token, id

    if not entry then
        Report.damage('messages of "' .. queue.name .. '" were lost')
        append(receive, 'gone', id)
        return false
    end

    if record then
        word = id .. Lease.add_redelivery(id, token, record, count + 1, first_receive)
    else
        Lease.add_first(id, token)
    end

    add_to_reply(queue, receive, word, entry[2])

    return true
end


-- The same for a message of Key.delays.
function Selection.take_delayed(queue, receive, id)
    local is_selected = Selection.take_due(queue, receive, id, false)

    if is_selected then
        append(receive, 'undelayed', id)
    end

    return is_selected
end


local function skips_expired(receive)
    return receive.cutoff and Lib.sent(receive.state.cursor) <= receive.cutoff
end


-- Returns the id of the next new message, if any.  If it must read, it reads up to
-- count messages.
function Selection.next_new(queue, receive, count)
    local entry = receive.unread and receive.unread[receive.unread_at]

    if entry or receive.no_new then
        return entry and entry[1]
    end

    -- The sizes are unknown, so a page is sized for the largest messages.
    count = max(1, min(count, queue.sub and floor(Context.pull_bytes / queue.limit)
                              or max(receive.wanted, Limits.page_size(queue))))

    local from = skips_expired(receive) and Lib.text(receive.cutoff + 1)
                 or '(' .. receive.state.cursor
    local page = call('XRANGE', queue[Key.messages], from, '+', 'COUNT', Lib.text(count))

    receive.unread, receive.unread_at, receive.no_new = page, 1, #page < count

    return page[1] and page[1][1]
end


-- Whether the next new message was sent before a time.  Redis returns a message only with
-- its body, so one that keeps losing to delayed messages is not read again.
function Selection.has_new_before(queue, receive, time, count)
    local stream, cursor = queue[Key.messages], receive.state.cursor
    local head = waiting_heads[stream]

    if head and head.cursor == cursor and head.sent >= time then
        return false
    end

    local id = Selection.next_new(queue, receive, count)
    local sent = id and Lib.sent(id)

    if sent and sent >= time then
        remember_head(stream, { cursor = cursor, sent = sent })
    end

    return sent and sent < time
end


-- Selects the new message that one of these two functions has found.
function Selection.take_new(queue, receive)
    local entry = receive.unread[receive.unread_at]

    if receive.keeps_expired and skips_expired(receive) then
        receive.has_skipped = true
    end

    -- Beside the records of due messages, a batch for merged requests saves nothing.
    if receive.claim.served then
        Lease.add_first(entry[1], receive.claim.token)
    else
        append(receive, 'new_ids', entry[1])
    end

    receive.unread_at, receive.state.cursor = receive.unread_at + 1, entry[1]
    add_to_reply(queue, receive, entry[1], entry[2])
end
