-- Whether another program uses the queues' database, or any of this Redis.
-- It reads the keys of all projects, so it is not for a cluster.

local Database = ...
local call, try = redis.call, redis.pcall
local find, match = string.find, string.match

local SAMPLE = '200'            -- keys
local MIN_FOREIGN = 3           -- a provider may keep a key or two of its own
local MAX_VISITS = 200          -- projects, queues, topics and logs
local MAX_DATABASES = 32        -- that have keys
local DEFAULT_DATABASES = 16

-- A key of a queue's generation, which only a message creates: queue/key.lua
local MESSAGE_KEY = '^ngxq:{[^}]*}:[mzu]:%w+:%d+$'


-- A stream outlasts its messages, and a purge starts a new generation.
local function queue_was_used(root, id)
    local state = call('HMGET', root .. ':h:' .. id, 's', 'in')
    local suffix = ':' .. id .. ':1'

    return match(state[1] or '', '^%w+:%w+:(%d+):') ~= '1'
           or (state[2] or '0') ~= '0'
           or call('EXISTS', root .. ':m' .. suffix, root .. ':z' .. suffix) > 0
end


local function topic_was_used(root, id)
    return call('EXISTS', root .. ':gg:' .. id) > 0
end


local function log_was_used(root, id)
    return call('EXISTS', root .. ':lp:' .. id) > 0
end


-- The hashes of a project that map names to ids
local INDEXES = { n = queue_was_used, gs = queue_was_used, gt = topic_was_used,
                  ln = log_was_used }


-- Every send leaves a loss mark, but stored data need not have one.  A site
-- that is too large to search counts as used.
local function was_used()
    if call('EXISTS', 'ngxq:node:{0}:ex') == 1 then
        return true
    end

    local roots = call('ZRANGE', 'ngxq:known', 0, MAX_VISITS)
    local visits = #roots

    for _, root in ipairs(roots) do
        for suffix, has_messages in pairs(INDEXES) do
            local index = root .. ':' .. suffix

            visits = visits + call('HLEN', index)

            if visits > MAX_VISITS then
                return true
            end

            for _, id in ipairs(call('HVALS', index)) do
                if has_messages(root, id) then
                    return true
                end
            end
        end
    end

    return false
end


-- Returns the number of other programs' keys in a sample of the selected
-- database, and whether it has a message's key.  Nothing if SCAN fails.
local function sample()
    local page = try('SCAN', '0', 'COUNT', SAMPLE)
    local foreign, has_messages = 0, false

    if page.err then
        return
    end

    for _, key in ipairs(page[2]) do
        foreign = foreign + (find(key, '^ngxq:') and 0 or 1)
        has_messages = has_messages or find(key, MESSAGE_KEY)
    end

    return foreign, has_messages
end


-- Damaged keys raise an error, and may hold messages.
local function may_be_used()
    local is_readable, is_used = pcall(was_used)

    return is_used or not is_readable
end


-- Returns 'hidden', 'own' or 'shared', or 'occupied' if it is shared and no
-- message was ever sent to it.
-- Cost: a SCAN, and in a shared database without loss marks, up to 500 reads.
function Database.inspect()
    local foreign, has_messages = sample()

    if not foreign then
        return 'hidden'
    end

    if foreign < MIN_FOREIGN then
        return 'own'
    end

    return (has_messages or may_be_used()) and 'shared' or 'occupied'
end


-- Unlike a denied call, this leaves no entry in the ACL log.
local function try_allowed(command, argument)
    local _, is_allowed = pcall(redis.acl_check_cmd, command, argument)

    return is_allowed == true and try(command, argument)
end


-- Returns the numbers of the databases that have keys.  Without INFO, those
-- that Redis has by default.
local function list_databases()
    local keyspace, numbers = try_allowed('INFO', 'keyspace'), {}

    if type(keyspace) == 'string' then
        for number in string.gmatch(keyspace, '\ndb(%d+):') do
            numbers[#numbers + 1] = number
        end
    else
        for number = 0, DEFAULT_DATABASES - 1 do
            numbers[#numbers + 1] = number
        end
    end

    return numbers
end


-- SELECT in a function does not affect its caller.
local function try_select(number)
    local reply = try_allowed('SELECT', number)

    return reply and reply.ok
end


-- Returns 1 if another program has keys in this Redis, and no message was ever
-- sent to it.  A Redis that is too large to search counts as used.
-- Cost: that of inspect() for each database; nginx calls it only while sends
-- are stopped.
function Database.check_foreign()
    local numbers, is_shared = list_databases(), false

    if #numbers > MAX_DATABASES then
        return 0
    end

    -- The caller's database comes first, because SELECT may be denied.
    for index = 0, #numbers do
        if index == 0 or try_select(numbers[index]) then
            local foreign, has_messages = sample()

            if not foreign or has_messages or may_be_used() then
                return 0
            end

            is_shared = is_shared or foreign >= MIN_FOREIGN
        end
    end

    return is_shared and 1 or 0
end
