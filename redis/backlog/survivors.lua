-- Finds the few files of a folder that messages still refer to, so that a node can
-- delete the others: see "Survivors" in docs/internals/backlog.md.
--
-- Nothing is deleted from a folder while over MAX_SURVIVORS of its messages are queued.
-- A FIFO queue with over MAX_FIFO messages is not searched, so its folder stays until
-- the folder's own messages and all older ones are gone.
--
-- A search reads each holder's messages in steps.  It starts again if the folder's
-- record changes, as it does whenever a reference moves or a send uses the folder.
-- Its state is JSON in the field s:FOLDER of root:bh:
--
-- due      When the next search begins
-- record   The folder's record when this one began; absent between searches
-- holder, part, cursor   Its position
-- names    The files that it has found
-- witness  The key, the id and the kind of queue of the last reference that it has
--          found.  When that message leaves, the next search is due, so messages that
--          stay for months do not delay the release.

local Survivors = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Folders, Keys = require('backlog.folders'), require('queue.keys')
local Records = require('queue.records')
local call, try, find, match = redis.call, redis.pcall, string.find, string.match
local max = math.max

local MAX_SURVIVORS = 100
local FEW = 10                  -- survivors, with which no timer repeats a search
local MAX_FIFO = 50000          -- messages of a FIFO holder, which are all read
local MESSAGE_COST = 1000       -- in bytes of a call's budget, besides its own
local PAGE = 10                 -- messages
local QUIET = 10000             -- ms since the folder's record last changed
local NAME_LENGTH = 16
local NEVER = 9e13


local function add_name(search, folder, text, key, id, is_fifo)
    local _, last = find(text, '/' .. folder.name .. '/', 1, true)

    Context.spend(MESSAGE_COST + #text)

    if last then
        search.names[match(string.sub(text, last + 1, last + NAME_LENGTH), '^%x*')] = true
        search.witness = { key = key, id = id, is_fifo = is_fifo }
    end
end


-- Both read a page, and return whether the holder has more.

local function read_fifo(search, folder, queue)
    local page = call('HSCAN', queue.u, search.cursor or '0', 'COUNT', PAGE)

    for index = 2, #page[2], 2 do
        add_name(search, folder, page[2][index], queue.u, page[2][index - 1], true)
    end

    search.cursor = page[1] ~= '0' and page[1] or nil

    return search.cursor
end


local function read_standard(search, folder, queue, holder)
    local stream = search.part and queue.z or queue.m
    local entries = call('XRANGE', stream, search.cursor or Lib.text(holder.first),
                         Lib.text(holder.last), 'COUNT', PAGE)

    for _, entry in ipairs(entries) do
        add_name(search, folder, entry[2][2], stream, entry[1])
    end

    search.cursor = entries[PAGE] and '(' .. entries[PAGE][1] or nil

    if not search.cursor then
        search.part = not search.part or nil
    end

    return search.cursor or search.part
end


local function list_names(search)
    local names = {}

    for name in pairs(search.names) do
        names[#names + 1] = name
    end

    return names
end


-- Returns the names of the survivors, false if they are too many, or nothing if the
-- search needs another call.
local function continue(root, folder, search)
    while folder.holders[search.holder] do
        local holder = folder.holders[search.holder]
        local descriptor = Records.read_state(root, holder.q, Keys.read_plan)
        local queue = descriptor and Keys.plan(root, descriptor)

        if not queue or queue.fifo and call('HLEN', queue.u) > MAX_FIFO then
            return false
        end

        repeat
            local has_more = (queue.fifo and read_fifo or read_standard)(
                search, folder, queue, holder)

            if #list_names(search) > MAX_SURVIVORS then
                return false
            elseif has_more and Context.spent() then
                return
            end
        until not has_more

        search.holder = search.holder + 1
    end

    return list_names(search)
end


-- A move within the same millisecond would leave the record as it is.
local function is_quiet(folder, now)
    local changed = folder.time

    for _, holder in ipairs(folder.holders) do
        changed = max(changed, holder.last)
    end

    return now - changed >= QUIET
end


local function read_search(root, folder)
    local is_valid, search = pcall(cjson.decode, call('HGET', Folders.records(root),
                                                      's:' .. folder.name))

    return is_valid and type(search) == 'table' and search or {}
end


local function has_left(witness)
    if witness.is_fifo then
        return try('HEXISTS', witness.key, witness.id) == 0
    end

    local entries = try('XRANGE', witness.key, witness.id, witness.id)

    return not (entries.err or entries[1])
end


-- Only messages without a file remain in the holders' ranges.
local function drop_holders(root, folder)
    local holders = folder.holders

    folder.holders = {}
    Folders.write(root, folder)

    for _, holder in ipairs(holders) do
        Folders.charge(root, holder.q, -folder.bytes)
    end
end


-- Runs a step of the search in a folder whose holders are all live, if that is due.  A
-- holder that has ended makes it due.  Returns when to call again soon, or nothing.
function Survivors.step(root, folder, has_lost_holder, now)
    local search, record = read_search(root, folder), Folders.format(folder)
    local again

    if has_lost_holder or search.record and search.record ~= record
        or not search.record and search.witness and has_left(search.witness)
    then
        search = { due = 0 }
    elseif (search.due or 0) > now or not (search.due or is_quiet(folder, now)) then
        return
    end

    if not is_quiet(folder, now) then
        search, again = { due = 0 }, now + QUIET

    else
        if not search.record then
            search = { due = 0, record = record, holder = 1, names = {} }
        end

        local names = continue(root, folder, search)

        if names == nil then
            again = now
        elseif names and not names[1] then
            drop_holders(root, folder)
            search, again = { due = 0 }, now
        elseif names and Folders.close(root, folder, names, now) and #names <= FEW then
            search = { due = NEVER, witness = search.witness }
        else                            -- the pause doubles with the folder's age
            search = { due = now + (now - folder.time), witness = search.witness }
        end
    end

    call('HSET', Folders.records(root), 's:' .. folder.name, cjson.encode(search))

    return again
end
