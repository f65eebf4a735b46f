-- A job that is redriven to its own queue counts as a retry of its key: keepUnfinished keeps
-- it, and a delete by key names it.  It has been received, so no send replaces it.
--
-- The index lists these jobs by the SHA-1 of their key.  If a job's attributes are packed, its
-- clear header has that digest as "k=".

local Redriven = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Append, Entry = require('queue.append'), require('queue.entry')
local KeyIndex, Packed = require('keyed.index'), require('backlog.packed')
local match, sub = string.match, string.sub

local ATTRIBUTE = '[{,]"ezgh%.key":("[^"]*")'       -- nginx escapes a quote as \u0022


-- Returns the body to store for a message with a job key.
function Redriven.label(message)
    local body = message.body

    if not Packed.is_packed(body) or match(message.attributes, ATTRIBUTE) then
        return body
    end

    return Packed.with_field(body, 'k=' .. redis.sha1hex(message.job_key))
end


local function digest_of(body, attributes)
    local key = match(attributes, ATTRIBUTE)

    return key and redis.sha1hex(cjson.decode(key)) or match(body, '^[\1\2]%[[g=%d]*,?k=(%x+)%]')
end


-- Append.put() for a redrive.  A send's reply can name only an id of the queue's current
-- generation, so a job from elsewhere, or from before a purge, has no key.
function Redriven.put(queue, body, attributes, origin)
    local own = Entry.origin(queue, '')
    local digest = sub(origin, 1, #own) == own and digest_of(body, attributes)

    if not digest then
        return Append.put(queue, body, attributes, origin)
    end

    local ids = KeyIndex.read_redriven(queue, digest)

    ids[#ids + 1] = Append.put(queue, body, attributes, origin, false, true)
    KeyIndex.write_redriven(queue, digest, ids)

    return ids[#ids]
end


-- Returns the id of a key's last redriven job that is in the queue, and the id that it was
-- sent with.
function Redriven.find(queue, key)
    local id = KeyIndex.newest(queue, KeyIndex.read_redriven(queue, redis.sha1hex(key)))

    if not id then
        return
    end

    local stream, entry_id = Entry.locate(queue, id)
    local entry = redis.call('XRANGE', stream, entry_id, entry_id)[1]

    Context.spend(Entry.size(entry))

    if entry then
        return id, match(Lib.by_name(entry[2]).o, '[^,]*$')
    end
end
