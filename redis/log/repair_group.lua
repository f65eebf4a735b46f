-- Logs: detects the lost ready set or cursors of a consumer group.

local RepairGroup = ...
local Recover, Lib = require('log.recover'), require('lib.lib')
local call, format = redis.call, string.format

local CACHED = 10000

-- ready set key -> the lag for which its lanes were last rescanned
local rescanned, remember_rescan = Lib.bounded_cache(CACHED)


-- Called when a pop finds nothing.  Returns whether the group lags although
-- no lane is ready or leased.  The lag can be an estimate, so each value
-- causes only one rescan.
function RepairGroup.ready_lost(log, group)
    local lag = log.pushed - group.base - group.passed

    if lag <= 0 or log.n == 0 or group.from > log.c.now
        or rescanned[group.ready] == lag
        or call('EXISTS', group.ready) == 1
    then
        return false
    end

    remember_rescan(group.ready, lag)

    return true
end


function RepairGroup.ready_restored(log, group)
    rescanned[group.ready] = nil
    Recover.lost(log.p.name, format('ready set of group "%s"; rebuilding it',
                                    group.name))
end


-- Called when a group has no cursor on a lane.
function RepairGroup.check_cursors(log, group)
    if not group.checked and group.consumed > 0
        and call('EXISTS', group.cursors) == 0
    then
        Recover.lost(log.p.name, format('cursors of group "%s"; redelivering',
                                        group.name))
        group.passed, group.consumed, group.dirty = 0, 0, true
        group.seen = 0
    end

    group.checked = true
end
