-- Removal of one message from anywhere in a FIFO group.  The others keep their
-- sequence numbers, so it leaves a gap, which is skipped when it reaches the
-- front.  The state field "gaps" names the generation that may have gaps; in
-- any other, a missing message is damage.

local FifoRemove = ...
local FifoDue, Fifo = require('fifo.due'), require('fifo.fifo')
local call = redis.call


-- Removes a stored message from a group that is in no batch.
function FifoRemove.remove_from_group(plan, name, sequence, now)
    local change, group = Fifo.open_fifo(plan, now), Fifo.read_group(plan, name)
    local field, kept = Fifo.field(group, sequence), {}
    local turn = tonumber(call('ZSCORE', plan.o, name)) or now

    Fifo.skip_gap(plan, group)

    -- A group that redrive skipped may be movable without its first message.
    if turn < 0 and sequence == FifoDue.first_of(plan, group) then
        turn = now
    end

    for _, entry in ipairs((Fifo.received(plan, group.gid))) do
        if entry.seq ~= sequence then
            kept[#kept + 1] = entry
        elseif entry.moment > 0 then
            change.nf = change.nf - 1
        end
    end

    if sequence > group.h then
        call('HSET', plan.hot, 'gaps', plan.gen)
    end

    call('HDEL', plan.u, field)
    call('ZREM', plan.y, field .. ':' .. name)
    change.n = change.n - 1

    Fifo.lose_fifo(change, 'rd', 1)
    Fifo.skip_gap(plan, group)
    FifoDue.release_dead_letter(change, kept[1])
    Fifo.settle(change, group, kept, turn)
    Fifo.close_fifo(change)
end
