-- Removal of messages from standard queues, and their expiry.

local Message = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Project, Batch = require('lib.project'), require('queue.batch')
local Limits, Totals = require('queue.limits'), require('queue.totals')
local Groups = require('groups.groups')
local Waits = require('retries.waits')
local Expiry = require('queue.expiry')
local Overrun = require('queue.overrun')
local Finished = require('queue.finished')
local call, min = redis.call, math.min


-- Removes messages with all that points to them, but batches.  ids are message
-- ids, raw the same as ids of the stream's entries: they differ for delayed
-- ones.  Returns how many there were.  state and failure are optional, for their records.
function Message.drop(p, stream, ids, raw, state, failure)
    local jobs = p.keeps_finished and Finished.describe(p, ids, state, failure)
    local n = call('XDEL', stream, unpack(raw))

    call('ZREM', p.f, unpack(ids))

    if call('HDEL', p.d, unpack(ids)) > 0 and not p.sub then
        Waits.remove(p, ids)
    end

    if stream == p.z then
        call('ZREM', p.y, unpack(ids))
        Groups.free_slots(p, ids)
    end

    if jobs then
        Finished.record(jobs)
    end

    return n
end


-- Whether one of these messages of m is in a batch: received and not in d.
local function hidden(p, ids, cur)
    local states = call('HMGET', p.d, unpack(ids))

    for i = 1, #ids do
        if not states[i] and not Lib.after(ids[i], cur) then
            return true
        end
    end

    return false
end


-- Removes up to left messages from the front of a stream that have expired by
-- now.  Returns how many may still be removed, and
-- when the first message that stays was sent, if it came so far.  cur is set
-- where some of them may be in batches: these are taken apart until none is,
-- the earliest to end first, which counts like removals.  gone.n counts the
-- deleted ones; with gone.moves, they become dead letters instead, unless they are
-- running.  gone.position moves past those: see overrun.lua.
local function sweep_stream(p, stream, prefix, now, left, cur, gone)
    local cutoff, first = math.max(now - p.ret, prefix == '' and gone.skipped or 0), true

    -- a few at once, since bodies are read with the ids
    while left > 0 and (first or not Context.spent()) do
        local count = min(left, Limits.few(p))
        local entries = call('XRANGE', stream, '(' .. gone.position[stream], '+',
                             'COUNT', count)
        local ids, raw, stays = {}, {}, nil

        first = false

        for i = 1, #entries do
            local id = entries[i][1]

            stays = Lib.sent(id)
            if stays <= cutoff then
                raw[i], ids[i], stays = id, prefix .. id, nil

                if not gone.moves then
                    Context.spend(#entries[i][2][2])
                end
            else
                break
            end
        end

        if ids[1] then
            local target = gone.moves and (gone.target or Expiry.target(p))

            gone.target = target

            if gone.moves and not target then
                gone.skipped = nil
                return left, now - p.ret + Expiry.SUSPENSION
            end

            while cur and hidden(p, ids, cur) do
                local n = Batch.explode_ended(p, '+inf', 10)

                left = left - n
                if left <= 0 then
                    return 0
                end

                if n == 0 then
                    cur = nil
                end
            end

            if not target then
                gone.n = gone.n + Message.drop(p, stream, ids, raw)
            else
                local idle = Overrun.spare_running(p, ids, entries)

                if Expiry.move(p, target, idle, now) < #idle then
                    return 0
                end

                if #idle < #ids then
                    gone.position[stream] = raw[#raw]
                end
            end

            left = left - #ids
        end

        if stays or #entries < count then
            return left, stays
        end
    end

    return 0
end


-- Keys of a wrong type fail here.
function Message.can_drop(p)
    Lib.check_types('XLEN', p.m, p.z)
    Lib.check_types('ZCARD', p.f, p.y)
    call('HLEN', p.d)
end


-- Removes up to limit messages that outlived their retention, and up to 1,000
-- at once where whole nodes of the stream go.  Returns true and sets hx when
-- only running ones are left; else hx stays due, so that the next call goes on.
function Message.sweep(p, now, limit)
    local cutoff = now - p.ret
    local left, gone, a, b = limit, { n = 0, moves = Expiry.applies(p) }, nil, nil

    Message.can_drop(p)

    local h = call('HMGET', p.hot, 'cur', 'nb', 'sk', 'xp', 'hx')
    local batches = h[2] ~= '0'

    -- No receive can reach the expired messages that the cursor has skipped, so they
    -- stay expired even if the retention has been raised since.
    gone.skipped = tonumber(h[3])
    gone.position = Overrun.read_position(p, h[4], h[5], gone.moves)

    if not (batches or gone.moves or p.keeps_finished) and call('ZCARD', p.f) == 0 then
        gone.n = call('XTRIM', p.m, 'MINID', '~', Lib.text(cutoff + 1), 'LIMIT',
                      '1000')
        left = left - gone.n
    end

    left, a = sweep_stream(p, p.m, '', now, left, batches and h[1], gone)
    left, b = sweep_stream(p, p.z, 'z', now, left, nil, gone)
    Totals.lose(p, 'ex', gone.n)

    -- there may be room again under the cap; w stays as whoever called us has
    -- read it
    if left < limit and p.waits then
        Project.hint(p.root, p.q)
    end

    local restart_at = Overrun.save_position(p, gone.position, left > 0)

    if left <= 0 then
        return false
    end

    if gone.skipped then
        call('HDEL', p.hot, 'sk')
    end

    call('HSET', p.hot, 'hx',
         Lib.text(Lib.earlier(min(a or now, b or now) + p.ret, restart_at)))

    return true
end
