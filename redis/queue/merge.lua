-- The order of delivery in a standard queue without fair groups.  Every source is sorted
-- by time, so a receive merges their heads, and moves nothing.
--
--  1. Urgent messages, by their due time: redeliveries, and expiring messages.  Those
--     have used over half of their retention while delayed, so they might not outlast
--     a backlog.
--  2. First attempts, by the time at which they became ready: the due time of a delayed
--     or keyed message, and the send time of a new one.
--
-- If a request takes an urgent message and leaves a first attempt waiting, the next
-- request reverses this order.  The state field ov then has the cursor, so that it lapses
-- when queue/receive_new.lua or an older node takes a new message.  The waiting
-- message's id would not do, because an expiry or a job key can keep changing it.
--
-- Half of the requests may be too few for a burst of expiring messages.  So those in the
-- last minute or tenth of their retention always go first, until a first attempt has
-- waited for half of the retention.
--
-- The state field xs is the due time up to which no expiring message is left.

local Merge = ...
local Lib, Dead = require('lib.lib'), require('queue.dead')
local Key, Selection = require('queue.key'), require('queue.selection')
local call, floor, max, min = redis.call, math.floor, math.max, math.min

local FIRST_PAGE = 2        -- Redis is slow to print scores, and often few are due
local MAX_SKIPPED = 50      -- expired messages and dead letters per source
local SEARCH_AHEAD = 20     -- due messages per receive, for expiring ones
local LAST_CHANCE = 60000   -- ms

local EMPTY = {}            -- a source without messages


-- A source reads a sorted set in pages.  Its time is the score of its next member, and
-- its id is that member if it is due.

local function read_page(key, rank, count)
    return call('ZRANGE', key, Lib.text(rank), Lib.text(rank + count - 1), 'WITHSCORES')
end


-- Moves a source to its next member that the receive has not met in another source.
local function advance(receive, source)
    repeat
        source.at, source.rank = source.at + 2, source.rank + 1

        if source.has_more and not source.page[source.at] then
            local count = receive.room + (receive.has_stale_times and MAX_SKIPPED or 1)

            source.page = read_page(source.key, source.rank, count)
            source.at, source.has_more = 1, #source.page == 2 * count
            source.records = false
        end
    until not (receive.met and receive.met[source.page[source.at]])

    local score = source.page[source.at + 1]

    source.time = score and score + 0
    source.id = score and source.time <= receive.now
                and source.rank < receive.total + MAX_SKIPPED and source.page[source.at]
end


-- key is that of further pages, if there can be any.
local function new_source(receive, page, key)
    if not page[1] then
        return EMPTY
    end

    local time = page[2] + 0

    if time > receive.now then
        return { time = time }
    end

    return { id = page[1], time = time, key = key, page = page, at = 1, rank = 0,
             has_more = key and #page == 2 * FIRST_PAGE, records = false }
end


-- Returns the source of the expiring messages.  They can be anywhere among the due ones,
-- so successive receives continue the search.
local function find_expiring(queue, receive)
    local now, half, page = receive.now, floor(queue.ret / 2), receive.delayed.page
    local searched, found = tonumber(receive.searched) or 0, {}

    -- A later position was stored before the clock went back.
    local from = max(receive.state.next_due - half, searched < now and searched or 0)

    if from >= now then
        return EMPTY
    end

    local is_backlog = receive.delayed.has_more and page[#page] + 0 <= now

    if is_backlog then
        page = call('ZRANGEBYSCORE', queue[Key.delays], '(' .. Lib.text(from),
                    receive.now_text, 'WITHSCORES', 'LIMIT', '0',
                    Lib.text(receive.room + SEARCH_AHEAD))
    end

    for index = 1, #page, 2 do
        if page[index + 1] - Lib.sent(page[index]) > half then
            Lib.append_pair(found, page[index], page[index + 1])
        end
    end

    -- Equal scores are in the order of their sends, so their expiring ones come first.
    if is_backlog and page[1] then
        Lib.append_pair(receive.changes, 'xs', Lib.text(
            found[1] and found[2] - 1 or min(page[#page] + 0, now - 1)))
    end

    receive.met = found[1] and {}

    return new_source(receive, found)
end


-- Reads the heads of the sources.  Returns the first deadline outside batches.
function Merge.open(queue, receive)
    local deadlines, delays = queue[Key.deadlines], queue[Key.delays]

    receive.retries = new_source(receive, read_page(deadlines, 0, FIRST_PAGE), deadlines)
    receive.delayed = new_source(receive, read_page(delays, 0, FIRST_PAGE), delays)
    receive.expiring = receive.delayed.id and find_expiring(queue, receive) or EMPTY
    receive.is_reversed = receive.overtaken_at == receive.state.cursor

    return receive.retries.time
end


local function take_retry(queue, receive)
    local source = receive.retries

    source.records = source.records or call('HMGET', queue[Key.deliveries],
                                            unpack(Lib.names(source.page)))

    if not Selection.take_due(queue, receive, source.id,
                              source.records[(source.at + 1) / 2])
    then
        receive.has_stale_times = true
    end

    advance(receive, source)
end


-- An expiring message is in both of these sources.
local function take_delayed(queue, receive, id)
    if not Selection.take_delayed(queue, receive, id) then
        receive.has_stale_times = true
    end

    if receive.met then
        receive.met[id] = true
    end

    if receive.delayed.id == id then
        advance(receive, receive.delayed)
    end

    if receive.expiring.id == id then
        advance(receive, receive.expiring)
    end
end


-- Returns whether it selected any.
local function select_urgent(queue, receive)
    local retries = receive.claim.new_only and EMPTY or receive.retries
    local expiring, wanted = receive.expiring, receive.wanted

    while receive.wanted > 0 and (retries.id or expiring.id) do
        if expiring.id and not (retries.id and retries.time % Dead.AGAIN < expiring.time) then
            take_delayed(queue, receive, expiring.id)
        else
            take_retry(queue, receive)
        end
    end

    return receive.wanted < wanted
end


local function select_first_attempts(queue, receive)
    local delayed = receive.delayed

    while receive.wanted > 0 do
        if delayed.id
            and not Selection.has_new_before(queue, receive, delayed.time, receive.room)
        then
            take_delayed(queue, receive, delayed.id)

        elseif Selection.next_new(queue, receive, receive.room) then
            Selection.take_new(queue, receive)
        else
            return
        end
    end
end


-- Selects the expiring messages that cannot wait for a reversed request.
local function select_nearly_expired(queue, receive)
    local expiring, delayed = receive.expiring, receive.delayed
    local sent_by = receive.now - queue.ret + max(LAST_CHANCE, queue.ret / 10)
    local half_ago = receive.now - queue.ret / 2

    while receive.wanted > 0 and expiring.id and Lib.sent(expiring.id) <= sent_by
        and not (delayed.id and delayed.time < half_ago)
        and not Selection.has_new_before(queue, receive, half_ago, 1)
    do
        take_delayed(queue, receive, expiring.id)
    end
end


local function has_first_attempt(queue, receive)
    return receive.delayed.id or Selection.next_new(queue, receive, receive.room)
end


-- Selects the message that a probe has chosen, unless it has expired since.
local function select_chosen(queue, receive, chosen)
    receive.has_stale_times = true

    if call('ZSCORE', queue[Key.delays], chosen) then
        Selection.take_delayed(queue, receive, chosen)

    elseif call('ZSCORE', queue[Key.deadlines], chosen) then
        Selection.take_due(queue, receive, chosen,
                           call('HGET', queue[Key.deliveries], chosen))
    end

    if receive.wanted > 0 and Selection.next_new(queue, receive, 1) then
        Selection.take_new(queue, receive)
    end
end


-- Selects the messages of one request.
function Merge.select(queue, receive)
    if receive.claim.chosen then
        return select_chosen(queue, receive, receive.claim.chosen)
    end

    if receive.is_reversed then
        select_nearly_expired(queue, receive)
        select_first_attempts(queue, receive)
    end

    local took_urgent = select_urgent(queue, receive)

    select_first_attempts(queue, receive)
    receive.is_reversed = took_urgent and has_first_attempt(queue, receive)
end


-- Adds the state field ov to receive.changes.  Returns the first due time of the
-- messages that are left, which is wrong if receive.has_stale_times is set.
function Merge.close(receive)
    local cursor = receive.state.cursor

    if receive.is_reversed or receive.overtaken_at == cursor then
        Lib.append_pair(receive.changes, 'ov', receive.is_reversed and cursor or '')
    end

    return Lib.earlier(receive.retries.time, receive.delayed.time)
end
