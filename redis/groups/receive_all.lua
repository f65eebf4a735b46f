-- The shortcut for a fair queue whose workers keep up.  If one claim can take everything
-- that is visible, no group needs a turn.  Claims and replies are described in
-- queue/receive.lua.

local ReceiveAll = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Groups, Key = require('groups.groups'), require('queue.key')
local Keys, Lease = require('queue.keys'), require('queue.lease')
local Limits, Reply = require('queue.limits'), require('queue.reply')
local Settings = require('queue.settings')
local append_pair, earlier, new_list = Lib.append_pair, Lib.earlier, Lib.new_list
local call, concat, sub = redis.call, table.concat, string.sub


-- Returns the ids of all messages that wait in groups, their groups, and the first end of
-- a delay.  Returns nothing unless they are between 1 and wanted.
local function read_waiting(queue, wanted)
    local page = call('ZRANGE', queue[Key.delays], '0', Lib.text(wanted), 'WITHSCORES')
    local last = page[2 * wanted + 2]

    if not page[1] or page[2] + 0 > 0 or last and last + 0 <= 0 then
        return
    end

    local ids, groups = new_list(wanted), new_list(wanted)

    for index = 1, #page / 2 do
        local score = page[2 * index] + 0

        if score > 0 then
            return ids, groups, score
        end

        ids[index], groups[index] = page[2 * index - 1], Lib.text(-score)
    end

    return ids, groups
end


-- When anything else is due.  Returns nothing if something is, or if jobs have places.
local function next_due_time(queue, state, first_delay, now)
    local fields = call('HMGET', queue.hot, 'hx', 'pd')
    local due = earlier(earlier(fields[1] + 0, first_delay), Lib.first_score(queue[Key.deadlines]))

    if state.batched ~= 0 then
        due = earlier(due, Lib.first_score(queue[Key.batch_deadlines]))
    end

    return due > now and not fields[2]
           and not call('XRANGE', queue[Key.messages], '(' .. state.cursor, '+', 'COUNT', '1')[1]
           and due
end


-- Returns the fields that Key.slots needs; nothing if a group would exceed its limit.
-- The messages of a group are adjacent.
local function take_slots(queue, ids, groups, limit)
    local counts = call('HMGET', queue[Key.slots], unpack(groups))
    local fields, held = new_list(4 * #ids), 0

    for index, group in ipairs(groups) do
        if not Groups.IS_UNLIMITED[group] then
            held = (group == groups[index - 1] and held or tonumber(counts[index]) or 0) + 1

            if limit > 0 and held > limit then
                return
            end

            append_pair(fields, ids[index], group)

            if group ~= groups[index + 1] then
                append_pair(fields, group, Lib.text(held))
            end
        end
    end

    return fields
end


-- Leases the messages, and returns their reply; nothing if one of them is lost.
local function deliver(queue, claim, ids, now_text)
    local reply, words = Reply.new(queue, claim), new_list(#ids + 1)

    words[1] = now_text

    for index, id in ipairs(ids) do
        local entry_id = sub(id, 2)
        local entry = call('XRANGE', queue[Key.delayed], entry_id, entry_id)[1]

        if not entry then
            return
        end

        words[index + 1] = id .. Reply.add_message(reply, entry[2])
        Context.work = Context.work + Reply.size_of(entry[2])
    end

    for _, id in ipairs(ids) do
        Lease.add_first(id, claim.token)
    end

    reply[Reply.WORDS] = concat(words, ' ')

    return reply
end


-- Serves the first claim, and returns what ReceiveNew.receive() does.  Returns nothing, with
-- no effect, if groups/turns.lua is needed.
function ReceiveAll.receive(queue, state, claims, now)
    local claim, limit = claims[1], Settings.options(state.options).group_limit
    local wanted = claim.served and 1 or claim.max

    if not limit or claim.chosen or state.batched + state.single + wanted > Limits.CROWDED then
        return
    end

    local ids, groups, first_delay = read_waiting(queue, wanted)
    local due = ids and next_due_time(queue, state, first_delay, now)
    local slots = due and take_slots(queue, ids, groups, limit)
    local reply = slots and deliver(queue, claim, ids, Lease.open(queue, state, claims.visibility,
                                                                  claims.delays, now))

    if not reply then
        return
    end

    local deadline = Lease.write()

    state.next_due = earlier(due, deadline)
    call('ZREM', queue[Key.delays], unpack(ids))
    Lib.call_with('HSET', queue[Key.slots], slots)
    call('UNLINK', queue[Key.turns])
    call('HSET', queue.hot, 't', Lib.text(state.next_due), 'nf', Lib.text(state.single))

    if queue.mrc > 0 or claims.delays then
        Keys.due(queue, deadline)
    end

    return { reply }, claims.looks_ahead and state.next_due > now
end
