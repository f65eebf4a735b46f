-- Logs: pops over the queues of a namespace or task.

local Find = ...
local Lib, Report = require('lib.lib'), require('lib.report')
local Lease, Log = require('log.lease'), require('log.log')
local Pop, Wake = require('log.pop'), require('log.wake')
local Page, Quota = require('lib.page'), require('lib.quota')
local call, match, concat = redis.call, string.match, table.concat
local max, min = math.max, math.min

local LOOK = 50             -- queues looked at in a call
local MAX_CACHED = 1000     -- rejections

-- root and selector → the project limit's error in an unfinished round
local rejections, remember_rejection = Lib.bounded_cache(MAX_CACHED)


-- The names after one, LOOK at most, from the first on where they are over.
local function names_after(key, last)
    local names = Page.after(key, last, LOOK)

    if last ~= '' and #names < LOOK then
        Lib.extend(names, call('ZRANGEBYLEX', key, '-', '[' .. last, 'LIMIT',
                               '0', Lib.text(LOOK - #names)))
    end

    return names
end


-- Where a round is that found nothing yet: how many names it has still to
-- look at, the first moment at which there will be something (0: none), and
-- the last name.
local function read_round(root, selector, total)
    local left, soon, last = match(call('HGET', Log.rounds(root), selector)
                                   or '', '^(%d+):(%d+):(.*)$')

    left = tonumber(left)

    return left and left > 0 and min(left, total) or total,
           left and left > 0 and tonumber(soon) or 0, last or ''
end


-- What nobody asks for any more is forgotten.
local function write_round(root, selector, left, soon, last)
    local key = Log.rounds(root)

    call('HSET', key, selector, concat({ Lib.text(left), Lib.text(soon), last },
                                       ':'))
    call('PEXPIRE', key, Lib.text(Lib.DAY))
end


-- Pops of one queue.  Returns as Pop.take(), and the error if the project's
-- limit rejects the group.
local function take(c, name, group)
    local t = Log.listed(c.context, name) and Log.open(c.context, name)

    if not t then
        return -1
    end

    local g, failure = Pop.contact(c, t, group)

    if not g then
        return -1, Quota.is_rejection(failure) and failure
    end

    local next = Pop.take(c, t, g)

    if next and c.wait then
        Wake.wait(t, Wake.WAITS_BY_LABEL)
    end

    return next
end


-- log_find: log_pop over the queues of a namespace, a task, or both, in
-- turn: 50 of them are looked at in a call, from where the last call for the
-- same group stopped.  The group is registered on these.
-- It needs a namespace or a task.  The reply is that of log_pop, with an empty
-- first element; the second is 0 if nothing was found and this round has more
-- queues.  Its wake-up notification is d.
-- If a whole round finds nothing, and the project's limit kept the group out of
-- a queue, the reply is that limit's error.
-- Cost: as of 50 log_pop.
function Find.log_find(root, args)
    local space, task, group = unpack(args, 1, 3)
    local c = #args == 11 and Pop.read_pop(Log.call(root), args, 4)

    if not c or space .. task == '' or not Pop.is_lease(c.lease) then
        return Report.wrong('log_find')
    end

    if Pop.paused(root) then
        c.out[2] = 1000
        return c.out
    end

    local key = space ~= '' and Log.of_space(root, space)
                or Log.of_task(root, task)
    local selector = concat({ c.wait and 1 or 0, space, task, group }, '\n')
    local total = call('ZCARD', key)
    local left, soon, last = read_round(root, selector, total)
    local names = names_after(key, last)
    local both = space ~= '' and task ~= ''
                 and Lib.call_with('ZMSCORE', Log.of_task(root, task), names)
    local found, more = false, false
    local round = root .. selector
    local rejection = left < total and rejections[round]

    for i = 1, min(left, #names) do
        left, last = left - 1, names[i]

        local next, failure = -1, nil

        if not both or both[i] then
            next, failure = take(c, last, group)
        end

        rejection = failure or rejection

        if not next then
            found = true
        elseif next == 0 then
            more = true
        elseif next > 0 and (soon == 0 or c.now + next < soon) then
            soon = c.now + next
        end

        if c.need <= 0 or c.lanes <= 0 or c.bytes >= Lib.BYTES
            or c.tries >= c.most
        then
            break
        end
    end

    if not found then
        if left > 0 or more then
            c.out[2] = 0
        elseif soon > 0 then
            c.out[2] = max(1, soon - c.now)
        end
    end

    write_round(root, selector, c.out[2] == 0 and left or 0, soon, last)
    Lease.hold(c)

    if rejection or rejections[round] then
        remember_rejection(round, rejection or false)
    end

    return not found and c.out[2] ~= 0 and rejection or c.out
end
