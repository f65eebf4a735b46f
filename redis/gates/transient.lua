-- Keeps a gate's tickets out of the AOF and the replicas, so that a request waits
-- for no sync.  That is safe because workers register their tickets again.  Never
-- use it for leases or acks of messages: after a restart, a second receiver would
-- get a running message.
--
-- A snapshot still captures tickets, and nothing updates that copy.  So the gate
-- records the Redis process that has the current ones, and any other ignores them.
--
-- A cluster syncs everything.  A slot migration moves only the keys that the primary
-- has.  The old shard would keep such a copy, and reopen the slot at its next start.

local Transient = ...
local call, try = redis.call, redis.pcall

local run_id                -- or false; a restart loads the library again


-- Unlike a denied call, the check leaves no entry in the ACL log.
local function own_run_id()
    if run_id == nil then
        local is_known, is_allowed = pcall(redis.acl_check_cmd, 'INFO')

        -- Not cached, because an ACL can change, and differs between users.
        if is_known and not is_allowed then
            return false
        end

        local info = is_known and try('INFO', 'server')

        run_id = type(info) == 'string' and not string.find(info, '_mode:cluster')
                 and string.match(info, '\nrun_id:(%w+)') or false
    end

    return run_id
end


-- Whether the gate's tickets and counters are a copy from another Redis process.
function Transient.is_stale(gate)
    return gate.run_id and own_run_id() and gate.run_id ~= run_id
end


-- Applies to the rest of the call.  A server without INFO or set_repl() also syncs
-- and replicates everything.
function Transient.begin(gate)
    if not own_run_id() then
        return
    end

    if gate.run_id ~= run_id then
        call('HSET', gate.key, 'r', run_id)
    end

    pcall(redis.set_repl, redis.REPL_NONE)
end
