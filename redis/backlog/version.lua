-- The format version of a queue: 2 while it may have references.  It is the
-- field v of the settings hash.  The state hash has a copy, which is absent for
-- version 1.

local Version = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local call, try = redis.call, redis.pcall


-- A sorted set: queue of version 2 → its next check by maintenance/cleanup.lua.
function Version.watched(root) return root .. ':bq' end


-- Sets version 2.  The settings hash must exist.
function Version.raise(queue)
    call('HSET', queue.settings, 'v', Lib.PACKED_SCHEMA)
    call('HSET', queue.hot, 'v', Lib.PACKED_SCHEMA)
    try('ZADD', Version.watched(queue.root), 'NX', Lib.text(Context.now()),
        queue.q)
end


-- Sets version 1, so that maintenance can stop checking the queue.  It must be empty.
function Version.lower(queue)
    call('HSET', queue.settings, 'v', Lib.SCHEMA)
    call('HDEL', queue.hot, 'v', 'bs')
end


-- Restores the version in either hash, and the entry in root:bq, after a lost key.
function Version.repair(queue, settings)
    local has_copy = call('HEXISTS', queue.hot, 'v') == 1

    if has_copy ~= (settings.v == Lib.PACKED_SCHEMA)
        or has_copy and not try('ZSCORE', Version.watched(queue.root), queue.q)
    then
        Version.raise(queue)
    end
end
