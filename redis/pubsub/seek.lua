-- Pub/Sub: seek.
--
-- A topic's log keeps messages for the topic's retention, or for the longest
-- retention of a subscription with the flag r.  A seek reads within the topic's
-- retention or, with r, within its own, back to the subscription's creation.
--
-- The sources to replay are a snapshot, or the topic's log and, for earlier
-- messages, the previous generation and unfinished seeks.  Each pull, claim or
-- maintenance call first replays up to 100 messages or 2 MiB through the
-- filter.

local Seek = ...
local FifoDue, FifoSend = require('fifo.due'), require('fifo.send')
local Context, Lib = require('lib.context'), require('lib.lib')
local Project, Report = require('lib.project'), require('lib.report')
local BringBack = require('pubsub.bring_back')
local Catalog, Pull = require('pubsub.catalog'), require('pubsub.pull')
local Sub = require('pubsub.sub')
local Topic, Keys = require('pubsub.topic'), require('queue.keys')
local Message = require('queue.message')
local Quota = require('lib.quota')
local call, find, match = redis.call, string.find, string.match
local concat, floor, max, min = table.concat, math.floor, math.max, math.min

local LINES = 100               -- of what earlier seeks bring back
local END = '-18446744073709551615'


-- The first moment of which a subscription may have what a topic's log has;
-- nothing where it has none for it.  Its own r is of what was published since it
-- was created.
local function log_from(root, f, now)
    local h = Lib.read_record(Topic.topic(root, f.t),
                              { 'ret', 'log', 'since', 'last' })
    local tret = tonumber(h.ret or 0)
    local own = find(f.flags, 'r', 1, true) and tonumber(f.ret) or 0

    if not h.log or h.log == '0' or tret + own == 0 then
        return nil, h.last
    end

    local from = now - max(tret, own) * 1000 + 1

    if tret == 0 then
        from = max(from, tonumber(f.ct))
    end

    return max(from, tonumber(h.since)), h.last
end


-- Lines of before, for what was sent from the moment low on and before high (or
-- nothing).
local function cut(lines, low, high)
    local out = {}
    local pos, to = Lib.text(low - 1) .. END, high and Lib.text(high - 1) .. END

    for i, line in ipairs(lines) do
        local key, at, last = match(line, '^s (%S+) (%S+) (%S+)$')

        if key then
            at = Lib.after(pos, at) and pos or at
            last = to and (last == '+' or Lib.after(last, to)) and to or last
            out[i] = concat({ 's', key, at, last }, ' ')
        else
            local head, a, z = match(line, '^(g %S+ %d+ %d+ )(%d+) (%d*)$')

            a, z = max(tonumber(a), low), tonumber(z)
            z = high and min(z or high, high) or z
            out[i] = head .. Lib.text(a) .. ' ' .. (z and Lib.text(z) or '')
        end
    end

    return out
end


-- Returns the source lines that replay a subscription's backlog, followed by
-- those of unfinished seeks, and the set of keys that they read.
function Seek.backlog_sources(plan, unfinished)
    local lines, kept = {}, {}

    if not plan.fifo and call('XLEN', plan.m) > 0 then
        lines[1] = concat({ 's m', plan.q, plan.gen .. ' 0-0 +' }, ':')
        kept[plan.m] = true

    elseif plan.fifo and call('HGET', plan.hot, 'n') ~= '0' then
        lines[1] = concat({ 'g ', plan.q, ':', plan.gen, ' 0 0 0 ' })
        kept = { [plan.u] = true, [plan.g] = true, [plan.d] = true,
                 [plan.x] = true }
    end

    return Lib.extend(lines, unfinished), kept
end


-- Starts a new generation that is filled from the source lines.  Returns its
-- queue descriptor.
function Seek.start_seek(record, old_plan, now, lines, kept)
    local root, id, back = old_plan.root, record.id, lines[1] ~= nil
    local plan = Sub.renew(root, id, old_plan, { back = back }, kept)

    if back then
        lines[#lines + 1] = concat({ 's gp', id, plan.gen .. ' 0-0 +' }, ':')
        Keys.due(plan, now)
    end

    call('HSET', Sub.sub(root, id), 'src', back and concat(lines, '\n') .. '\n'
         or '')
    Sub.fan_set(root, record.t, id, plan.fifo and (back and 'F' or 'f')
                or (back and 'S' or 's'))

    return plan
end


-- What is to come back for a seek to the moment ms: lines, and what of the
-- generation of p is read from then.  Lines of before that are read no more are
-- released.
local function of_time(root, f, p, ms, now, old)
    local w, last = log_from(root, f, now)
    local lines, kept = {}, {}

    w = w and max(w, ms)

    if w and w <= ms then
        BringBack.release_lines(root, old)
    else
        lines, kept = Seek.backlog_sources(p, old)
        lines = cut(lines, ms, w)
    end

    if w and Lib.sent(last) >= w then
        local line = concat({ 's gg:', f.t, ' ', Lib.text(w - 1), END, ' ',
                              last })

        BringBack.use_lines(root, { line })
        lines[#lines + 1] = line
    end

    return lines, kept
end


-- Likewise of a seek to a snapshot, of kind.
local function of_snapshot(root, f, n, kind, old)
    local last = call('HGET', Topic.topic(root, f.t), 'last') or '+'
    local lines = {}

    if kind == 'f' then
        lines[1] = 'g ' .. n .. ':0 0 0 0 '
    end

    lines[#lines + 1] = concat({ 's gx:', n, ' 0-0 ', last })
    BringBack.use_lines(root, lines)
    BringBack.release_lines(root, old)

    return lines, {}
end


-- Whether a seek to a time (ms) copies messages from the topic's log.
local function replays_log(root, record, time, now)
    local first, last = log_from(root, record, now)

    return first and time <= now and Lib.sent(last) >= max(first, time)
end


-- Keys of a wrong type fail here.
local function check(root, f, p)
    call('HLEN', BringBack.uses(root))
    Catalog.check_record(root, 'topic', f.t)
    call('HLEN', Keys.subscriptions(root))
    call('ZCARD', Project.agenda(root))

    if p.fifo then
        FifoDue.check_fifo(p)
        FifoSend.can_append_late(p, Context.now())
    else
        Message.can_drop(p)
    end
end


-- sub_seek: what a subscription has and has not handled becomes what it was at
-- a moment, or in a snapshot.  Deliveries that are not over yet are over.  A
-- moment that is to come is as good as now: what is published later is not
-- there yet to be taken for handled.
-- target is a timestamp (ms) for kind t, or a snapshot's name for kind s.
-- Errors: NOSUB, NOSNAP, OTHERTOPIC (the snapshot is of another topic, or of an
-- ordered subscription and this is not one), DETACHED, TOOMANY (of seeks that
-- are not through), PROJECTLIMIT.
-- Cost: O(1), and of 100 messages; the rest is brought back in steps.
Seek.sub_seek = Catalog.handler('subscription', Catalog.find,
                                function(root, args, record)
    local f, p = Sub.open(root, record)
    local kind, ms, snapshot = args.kind, tonumber(args.target), nil

    if kind == 't' and not ms then
        return Report.wrong('sub_seek')
    end

    if f.det == '1' then
        return Report.err('DETACHED', 'the subscription is detached')
    end

    if kind == 's' then
        snapshot = Catalog.find(root, 'snapshot', args.target)

        if not snapshot then
            return Catalog.missing('snapshot')
        end

        if snapshot.t ~= f.t or (snapshot.kind == 'f' and not p.fifo) then
            return Report.err('OTHERTOPIC', 'the snapshot is of another topic')
        end
    end

    check(root, f, p)

    local now, old = Context.now(), BringBack.src_lines(f)

    if #old >= LINES and kind == 't' then
        return Report.err('TOOMANY', 'earlier seeks are not done yet')
    end

    -- A seek that only drops messages always works.
    local rejection = Context.limit
                      and (kind == 's' or replays_log(root, f, ms, now))
                      and Quota.admit(root, 0)

    if rejection then
        return rejection
    end

    Pull.note_use(p.hot, now)

    local lines, kept

    if kind == 's' then
        lines, kept = of_snapshot(root, f, snapshot.id, snapshot.kind, old)
    elseif ms > now then
        BringBack.release_lines(root, old)
        lines, kept = {}, {}
    else
        lines, kept = of_time(root, f, p, max(1, floor(ms)), now, old)
    end

    local plan = Seek.start_seek(f, p, now, lines, kept)

    if plan.is_y then
        pcall(BringBack.bring_back, plan, now)
    end

    return 1
end)
