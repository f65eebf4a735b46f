-- Records pauses, holds and failed connects.  Their backlog is no overload, so
-- workers suspend busy_timeout= for it.
--
-- That applies to the whole backlog, not only to the requests that waited in a pause,
-- because later ones wait behind them.  So the last interruption stays recorded until
-- nothing waits and a slot is free.

local Interruptions = ...
local Record = require('gates.record')

-- In ms.
local RECONNECT_GAP = 1500      -- workers report failed connects more often
local RESTART = 10000           -- a shorter series of them is no problem


local function is_reconnecting(gate, now)
    return math.abs(now - gate.failed_at) < RECONNECT_GAP
end


-- Takes the gate before the call's tickets are applied, so that a burst after a
-- quiet time is no backlog.  Returns whether the times have changed.
function Interruptions.update(gate, now, connect_failed)
    local before = gate.interrupted_at

    if connect_failed then
        if not is_reconnecting(gate, now) then
            gate.failing_since = now

            if gate.waiting > 0 then
                Record.notify_all(gate)
            end
        end

        gate.failed_at = now
    end

    if connect_failed or gate.hold_until > now or gate.paused_until > now
        or before > now
    then
        gate.interrupted_at = now

    elseif before > 0 and gate.waiting == 0 and gate.running < gate.max_concurrency
        and not is_reconnecting(gate, now)
    then
        gate.interrupted_at = 0
    end

    return connect_failed or gate.interrupted_at ~= before
end


-- Until when the application counts as down without a further report, or 0.
function Interruptions.unreachable_until(gate, now)
    return gate.failed_at - gate.failing_since >= RESTART
           and is_reconnecting(gate, now) and gate.failed_at + RECONNECT_GAP or 0
end
