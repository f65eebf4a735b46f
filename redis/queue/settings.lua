-- A queue's settings: its settings hash, their copies in its state hash, its
-- arguments in queue_create, and the "settings" part of replies.  A record of
-- settings has the strings by name.

local Settings = ...
local Lib = require('lib.lib')
local append_pair, gmatch, concat = Lib.append_pair, string.gmatch, table.concat
local call, try = redis.call, redis.pcall

-- The order is that of the arguments and the reply, which both start with Q.
-- Replies are stored too, so a new setting goes last, with a default and a copy.
--
-- name       The field in the hash and in records.
-- text       It is a string.  The others are integers.
-- immutable  queue_update cannot change it.
-- automatic  It is no argument of queue_create or queue_update.
-- default    Its value if an older node wrote the hash.
-- copy       The state hash has the same field, unless the value is the default.
--            The copy restores a lost settings hash.  A hot path reads it in the
--            HMGET that it runs anyway, and takes false for the default.
local LIST = {
    { name = 'id', text = true, immutable = true },         -- the UUID
    { name = 'name', text = true, immutable = true },
    { name = 'kind', text = true, immutable = true },       -- standard or fifo
    { name = 'vt' },                    -- visibility timeout, s
    { name = 'wait' },                  -- long poll, s
    { name = 'ret' },                   -- retention, s
    { name = 'delay' },                 -- s
    { name = 'max' },                   -- message size, bytes
    { name = 'cbd' },                   -- 1: content-based deduplication
    { name = 'dlq', text = true },      -- the dead-letter queue's Q, or empty
    { name = 'mrc' },                   -- maximum receive count
    { name = 'ct', automatic = true },  -- creation time, s
    { name = 'ut', automatic = true },  -- update time, s
    { name = 'mx', default = '0', copy = true },    -- maximum backlog; 0: none
    { name = 'dd', default = '0', copy = true },    -- deduplication window, s
}

-- Older nodes replay every line of a stored reply, and expect this many.
local STORED_LINES = 14

local FIELDS, BY_NAME, ARGUMENTS = { 'v' }, {}, {}

for _, setting in ipairs(LIST) do
    FIELDS[#FIELDS + 1], BY_NAME[setting.name] = setting.name, setting

    if not setting.automatic then
        ARGUMENTS[#ARGUMENTS + 1] = setting
    end
end


local function accepts(setting, value)
    return value and (setting.text or tonumber(value))
end


local function read_copy(state_key, setting)
    local value = setting.copy and try('HGET', state_key, setting.name)

    return type(value) == 'string' and value
end


-- Completes a record from the copies or else the defaults, and returns it.  An
-- older node that rebuilds a settings hash omits the settings it does not know.
function Settings.complete(record, state_key)
    for _, setting in ipairs(LIST) do
        record[setting.name] = record[setting.name]
                               or read_copy(state_key, setting)
                               or setting.default or false
    end

    return record
end


-- The record also has v, the format version: false if there is no hash.
function Settings.read(key, state_key)
    return Settings.complete(Lib.read_record(key, FIELDS), state_key)
end


-- Writes the copies that differ from a record.
function Settings.write_copies(state_key, record)
    for _, setting in ipairs(LIST) do
        local value = record[setting.name]
        local wanted = value ~= setting.default and value

        if setting.copy and read_copy(state_key, setting) ~= wanted then
            if wanted then
                call('HSET', state_key, setting.name, wanted)
            else
                call('HDEL', state_key, setting.name)
            end
        end
    end
end


-- command is call or try.
function Settings.write(command, key, record)
    local fields = { 'v', Lib.SCHEMA }

    for _, setting in ipairs(LIST) do
        append_pair(fields, setting.name, record[setting.name])
    end

    command('HSET', key, unpack(fields))
end


-- Returns the record in the arguments of queue_create and the number of
-- arguments up to its end, or nothing if they are malformed.
function Settings.from_arguments(args)
    local record = {}

    for index, setting in ipairs(ARGUMENTS) do
        if not accepts(setting, args[index + 1]) then
            return
        end

        record[setting.name] = args[index + 1]
    end

    return record, #ARGUMENTS + 1
end


function Settings.can_update(name, value)
    local setting = BY_NAME[name]

    return setting and not (setting.immutable or setting.automatic)
           and accepts(setting, value)
end


-- Appends Q and the settings to a reply, with the UUID in place of dlq.
function Settings.append(reply, queue_id, record, dlq_uuid)
    reply[#reply + 1] = queue_id

    for _, setting in ipairs(LIST) do
        local value = record[setting.name]

        if setting.name == 'dlq' then
            value = dlq_uuid
        elseif not setting.text then
            value = tonumber(value) or 0
        end

        reply[#reply + 1] = value
    end

    return reply
end


-- The text of a reply in an idempotency record.  Later settings follow the last
-- newline, where older nodes ignore them.
function Settings.encode_reply(reply)
    return concat(reply, '\n', 1, STORED_LINES) .. '\n'
           .. concat(reply, ' ', STORED_LINES + 1)
end


-- lines and rest are the text up to its last newline, split, and after it.
function Settings.decode_reply(lines, rest)
    local reply, next_later = { lines[1] }, gmatch(rest, '%S+')

    for index, setting in ipairs(LIST) do
        local value = lines[index + 1] or next_later() or setting.default

        reply[index + 1] = not setting.text and tonumber(value) or value
    end

    return reply
end
