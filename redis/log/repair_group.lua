-- Logs: detects the lost ready set or cursors of a consumer group.

local RepairGroup = ...
local Recover, Lib = require('log.recover'), require('lib.lib')
local Lane = require('log.lane')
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
    Recover.lost(log.p.name, format('ready set of %s; rebuilding it',
                                    Recover.group_label(group.name)))
end


-- Called when a group has no cursor on a lane.
function RepairGroup.check_cursors(log, group)
    if not group.checked and group.consumed > 0
        and call('EXISTS', group.cursors) == 0
    then
        Recover.lost(log.p.name, format('cursors of %s; redelivering',
                                        Recover.group_label(group.name)))
        Lane.set_passed(group, 0)
        group.consumed, group.seen = 0, 0
    end

    group.checked = true
end
