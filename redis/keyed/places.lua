-- A replacement inherits the place of a waiting message.  Otherwise a key that is sent
-- often would never reach the front of a backlog.
--
-- A place is the time by which the key's first waiting message was ordered.  Normally it
-- becomes the replacement's score in Key.delays.  In two cases it must be stored apart:
--
--   - The replacement is delayed.  It gets that score once it is due.
--   - The queue is fair, so the ids order each group.  Once the group has passed the
--     place, the next replacement joins the retries, as if its receive had been undone.
--
--     Key.slots    hash: "p" and the id of a replacement → its place
--     root:jp:Q:G  sorted set: the id of a delayed one → its due time
--
-- The state field pd is no later than the first of those due times, and is missing if
-- there is none.  Places affect only the order, so damage to these keys fails no call.

local Places = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Lifetime, Delay = require('lib.lifetime'), require('queue.delay')
local Key, TokenField = require('queue.key'), require('queue.token_field')
local Groups = require('groups.groups')
local append_pair, call, try = Lib.append_pair, redis.call, redis.pcall

local PREFIX = 'p'
local STEP = 100                    -- due replacements per call
local LONGEST_DEBOUNCE = 900000     -- ms; a longer delay postpones the job

-- ms for which replacements go to the back of their group.  Retries are drawn at random,
-- which would make the tests of applications unrepeatable.
local PATIENCE = 60000


function Places.due_key(queue)
    return queue.root .. ':jp:' .. queue.q .. ':' .. queue.gen
end


local function try_with(command, key, arguments)
    return arguments[1] and try(command, key, unpack(arguments))
end


local function fields_of(ids)
    local fields = {}

    for index, id in ipairs(ids) do
        fields[index] = PREFIX .. id
    end

    return fields
end


-- Gives the replaced messages of a send their stored_place, if they have one.
function Places.read(queue, replaced)
    local stored, ids = {}, {}

    for _, message in ipairs(replaced) do
        if message.id then
            stored[#stored + 1], ids[#ids + 1] = message, message.id
        end
    end

    local places = try_with('HMGET', queue[Key.slots], fields_of(ids))

    for index, message in ipairs(stored) do
        message.stored_place = tonumber(places[index])
    end
end


-- The time by which a stored message is ordered, if it is visible.
local function own_place(queue, message, is_fair)
    local score = message.score or tonumber(call('ZSCORE', queue[Key.deadlines], message.id))

    if not score or score > Context.now() then
        return nil
    elseif is_fair then
        return Lib.sent(message.id)
    elseif message.score then
        return score > 0 and score
    end

    -- Its receive was undone, so it had reached the front.
    return Lib.earlier(Lib.sent(message.id), Lib.first_score(queue[Key.delays], '(1')) - 1
end


-- Before a replacement is stored, gives it its place, and as ready_at if that is its score.
function Places.inherit(queue, message, is_fair)
    local replaced = message.replaces

    replaced.is_replaced = true
    message.due = message.delay and Delay.due_time(message.delay)

    if message.due and message.due > Context.now() + LONGEST_DEBOUNCE then
        return
    end

    -- A message of the same send has no id yet.
    message.place = replaced.place or replaced.stored_place
                    or replaced.id and own_place(queue, replaced, is_fair)
    message.ready_at = not (is_fair or message.due) and message.place
end


-- Moves a due message of a fair queue to the retries, if its group has passed its place.
-- group is optional.
local function claim_turn(queue, id, place, group)
    local now = Context.now()

    if place > now - PATIENCE
        or Groups.has_sent_by(queue, group or Groups.of_stored(queue, id), place)
    then
        return
    end

    call('ZCARD', queue[Key.deadlines])     -- keys of a wrong type fail here
    call('HSET', queue[Key.deliveries], id, TokenField.NOBODY .. ':0:0:0')
    call('ZADD', queue[Key.deadlines], Lib.text(now), id)
    call('ZREM', queue[Key.delays], id)
    call('HINCRBY', queue.hot, 'nf', '1')
end


-- Deletes the places of replaced messages.
function Places.drop(queue, replaced)
    local ids, delayed = {}, {}

    for _, message in ipairs(replaced) do
        if message.stored_place then
            ids[#ids + 1] = message.id
            delayed[#delayed + 1] = (message.score or 0) > 0 and message.id or nil
        end
    end

    try_with('HDEL', queue[Key.slots], fields_of(ids))
    try_with('ZREM', Places.due_key(queue), delayed)
end


-- Stores the places that the new messages of a send do not have as their score.
function Places.write(queue, messages)
    local fields, due_times = {}, {}

    for _, message in ipairs(messages) do
        if message.place and not (message.ready_at or message.is_replaced) then
            append_pair(fields, PREFIX .. message.id, Lib.text(message.place))

            if message.due then
                append_pair(due_times, Lib.text(message.due), message.id)
            else
                claim_turn(queue, message.id, message.place,
                           Groups.of(message.body, message.attributes) or Groups.NONE)
            end
        end
    end

    if try_with('HSET', queue[Key.slots], fields) then
        Lifetime.watch(queue.root, queue[Key.slots])
    end

    if try_with('ZADD', Places.due_key(queue), due_times) then
        Lifetime.watch(queue.root, Places.due_key(queue))
        call('HSET', queue.hot, 'pd', '0')
    end
end


-- Returns how many of the ids it has handled.
local function restore_turns(queue, ids, places)
    for index, is_waiting in ipairs(call('ZMSCORE', queue[Key.delays], unpack(ids))) do
        if is_waiting and places[index] then
            claim_turn(queue, ids[index], tonumber(places[index]))
        end

        if Context.spent() then
            return index
        end
    end

    return #ids
end


-- The same in a queue without groups.
local function restore_scores(queue, ids, places)
    local scores = {}

    for index, id in ipairs(ids) do
        if places[index] then
            append_pair(scores, places[index], id)
        end
    end

    if scores[1] then
        call('ZADD', queue[Key.delays], 'XX', 'LT', unpack(scores))
        call('HDEL', queue[Key.slots], unpack(fields_of(ids)))
    end

    return #ids
end


-- Puts delayed replacements that are due in their places.  first_due is the state field pd.
-- Returns whether there were any; the caller must then correct the state field t.
function Places.restore(queue, first_due, is_fair, now)
    if not first_due or tonumber(first_due) > now then
        return false
    end

    local key, count = Places.due_key(queue), 0
    local ids = try('ZRANGEBYSCORE', key, '-inf', Lib.text(now), 'LIMIT', '0', STEP)

    if ids[1] then
        count = (is_fair and restore_turns or restore_scores)(
            queue, ids, try_with('HMGET', queue[Key.slots], fields_of(ids)))
        call('ZREM', key, unpack(ids, 1, count))
    end

    first_due = try('ZRANGE', key, '0', '0', 'WITHSCORES')[2]

    if first_due then
        call('HSET', queue.hot, 'pd', first_due)
    else
        call('HDEL', queue.hot, 'pd')
    end

    return count > 0
end


-- Deletes those of these fields of Key.slots that are the place of a message that has left.
function Places.clean(queue, fields)
    local ids, gone = {}, {}

    for _, field in ipairs(fields) do
        ids[#ids + 1] = string.match(field, '^' .. PREFIX .. '(.*)')
    end

    local scores = Lib.call_with('ZMSCORE', queue[Key.delays], ids)
    local deadlines = Lib.call_with('ZMSCORE', queue[Key.deadlines], ids)

    for index, id in ipairs(ids) do
        gone[#gone + 1] = not (scores[index] or deadlines[index]) and id or nil
    end

    Lib.call_with('HDEL', queue[Key.slots], fields_of(gone))
end
