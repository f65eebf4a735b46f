-- Logs: keeps large writes under maxmemory.

local LogMemory = ...
local Memory, Report = require('lib.memory'), require('lib.report')
local format = string.format

-- Smaller writes skip the check, so a full Redis still takes small dead
-- letters.
local UNCHECKED = 262144


-- Aborts the call unless that many more bytes fit.  largest is the longest
-- single value, which a pop copies even if Redis is full.
function LogMemory.require_memory(bytes, largest)
    if bytes <= UNCHECKED then
        return
    end

    local limit = largest > UNCHECKED and select(2, Memory.free_memory(1))

    if limit and largest > limit / 4 then
        Report.fail('LIMIT', format('A message has %.0f bytes, but the limit is '
                                    .. '%.0f bytes, a quarter of the Redis '
                                    .. 'maxmemory.', largest, limit / 4))
    end

    Memory.require_memory(bytes, 'Send less per request or raise the limit.')
end


-- Adds to the bytes that the call will write.  Checking as the total grows
-- also bounds what a rejected call has built up in Lua.
function LogMemory.will_write(context, bytes)
    context.planned = context.planned + bytes

    if context.planned > UNCHECKED + (context.checked or 0) then
        context.checked = context.planned
        LogMemory.require_memory(context.planned, bytes)
    end
end


-- log_fits: checks that a write fits before the module sends it.
-- Errors: FULL, LIMIT.
-- Cost: O(1).
function LogMemory.log_fits(_, args)
    LogMemory.require_memory(args.bytes, 0)

    return 1
end
