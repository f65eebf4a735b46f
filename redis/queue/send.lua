-- Sending to standard queues.

local Send = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Report, Key = require('lib.report'), require('queue.key')
local Keys, Append = require('queue.keys'), require('queue.append')
local Quota, Admission = require('lib.quota'), require('queue.admission')
local Deduplication = require('queue.deduplication')
local Records = require('queue.records')
local Groups, Settings = require('groups.groups'), require('queue.settings')
local Packing, Delay = require('backlog.packing'), require('queue.delay')
local call, byte, max = redis.call, string.byte, math.max

local SHORT_DELAY = 900         -- seconds; see queue/delay.lua
local NEEDS_FAIR = byte('+')

local fair_keys, remember_fair = Lib.bounded_cache(1000)


-- Returns a request's reply so far, unless the worker must send it again.
local function check_packing(queue, request, count, room, refusal)
    local reply = request.reply

    if (not reply or reply == refusal) and count <= (room or count)
        and Packing.must_resend(queue, request.packing)
    then
        return Packing.reply(queue, request.packing, count, refusal)
    end

    return reply
end


local function has_triples(request)
    for index = 3, #request, 3 do
        if request[index] ~= '' and not tonumber(request[index])
            and not Delay.has_kind(request[index])
        then
            return false
        end
    end

    return #request % 3 == 2
end


local function check_default_delay(queue)
    return Admission.outlasts_retention(queue, queue.delay)
end


local function check_each_delay(queue, request)
    local longest, latest = 0, nil

    for index = 3, #request, 3 do
        local delay = request[index] == '' and queue.delay or request[index]

        if delay ~= '0' then
            local seconds = tonumber(delay)

            if not seconds then
                delay = Delay.resolve(queue, delay)
                request[index], seconds = delay, tonumber(delay)
            end

            if seconds and seconds <= SHORT_DELAY then
                longest = max(longest, seconds)
            else
                latest = latest and Delay.later(latest, delay) or delay
            end
        end
    end

    return latest and Delay.check_delay(queue, latest)
           or longest > 0 and Admission.outlasts_retention(queue, longest)
end


-- Both return a state hash's descriptor, and a list of that and maxBacklog.  The
-- second adds the options and, where it has seen fair groups, their state.

local function read_backlog_limit(key)
    local fields = call('HMGET', key, 's', 'mx')

    return fields[1], fields
end


local function read_with_options(key)
    local fields = fair_keys[key] and call('HMGET', key, 's', 'mx', 'op', 't', 'nb',
                                           'tn')
                   or call('HMGET', key, 's', 'mx', 'op')

    return fields[1], fields
end


-- Returns what Groups.open() does.  fields are those of read_with_options().
local function open_groups(queue, limit, fields)
    if not fields[4] then
        remember_fair(queue.hot, true)

        return Groups.open(queue, limit)
    end

    return Groups.open_with(queue, limit, fields[4], fields[5], fields[6])
end


-- An older node that rebuilds the state hash omits the options.
local function restore_group_limit(queue)
    Records.sync_copies(queue)

    return Settings.read_options(queue.hot).group_limit
end


-- A request has header arguments, then width arguments per message.  The
-- handler's optional refusal is the error for requests that are otherwise valid.
local function send_handler(name, header, width, check_delay, store)
    local read_state = name == 'send' and read_backlog_limit or read_with_options

    return function(root, requests, refusal, is_deduplicated)
        local queue, fields = Records.find(root, requests[1][1] or '', read_state)

        if not queue then
            for index = 1, #requests do
                requests[index].reply = Report.noqueue()
            end

            return
        end

        if queue.cbd and not (queue.fifo or is_deduplicated) then
            return Deduplication.by_content(queue, requests, refusal, header,
                                            width)
        end

        local max_backlog = fields[2]
        local group_limit = fields[3] and Settings.options(fields[3]).group_limit
        local turns
        local new_id = not queue.fifo
                       and (queue.low and Append.next_id(queue, queue[Key.messages])
                            or '*')
        local room = new_id and max_backlog
                     and max_backlog - call('XLEN', queue[Key.messages])
                         - call('XLEN', queue[Key.delayed])

        -- A scheduled queue without waiting receivers needs no announcement.
        local announced = queue.due and not queue.waits

        -- Before the writes, so that it is not later than their ids.
        local now = not queue.due and Context.now()

        for index = 1, #requests do
            local request = requests[index]
            local longest, lacks_groups = 0, false

            if request[2] ~= '0' then
                longest = tonumber(request[2]) or Packing.read(request, queue)

                if longest and new_id and not group_limit
                    and byte(request[2]) == NEEDS_FAIR
                then
                    group_limit = restore_group_limit(queue)
                    lacks_groups = not group_limit
                end
            end

            local packing = request.packing

            if queue.fifo then
                request.reply = Report.err('ISFIFO', 'the messages of a FIFO '
                                                     .. 'queue need a group')

            elseif not (longest and request[header + 1]
                        and (width == 1 or has_triples(request)))
            then
                request.reply = Report.wrong(name)

            elseif lacks_groups then
                request.reply = Report.err('NOTFAIR', 'it has no fair groups')

            elseif longest > queue.limit then
                request.reply = Admission.too_big(queue)

            else
                request.reply = (width > 1 or queue.delay ~= '0')
                                and check_delay(queue, request) or refusal
            end

            if packing then
                request.reply = check_packing(
                    queue, request, (#request - header) / width, room, refusal)
            end

            if Context.limit and not request.reply and (room or 1) > 0 then
                request.reply = Quota.admit(root, Admission.bytes(request))
            end

            if room and not request.reply then
                request.reply, room = Admission.take_room(
                    queue, max_backlog, room, request,
                    (#request - header) / width)
            end

            if not request.reply then
                if group_limit and not turns then
                    turns = open_groups(queue, group_limit, fields)
                end

                request.reply = queue.head .. (
                    packing and Append.store_packed(store, queue, request, new_id,
                                                    header, width, turns)
                    or store(queue, request, new_id, header, turns))

                -- Not after the loop, which a later request may abort.
                if not announced then
                    Keys.stocked(queue, now)
                    Keys.wake(queue)
                    announced = true
                end
            end
        end
    end
end


-- send: stores messages, all or none, with the queue's delay and without
-- attributes.
-- Arguments: ref, the longest decoded body length (see also backlog/packing.lua),
-- then the bodies.  With "+" before the length, a queue without fair groups
-- returns NOTFAIR.
-- Reply: "Q G id id ...".  Errors: NOQUEUE, ISFIFO, TOOBIG limit, LIMIT
-- (a delay is not shorter than the retention), QUEUEFULL, PROJECTLIMIT, PACK.
-- Cost: O(n), and O(log delayed) per delayed message.
Send.send = send_handler('send', 2, 1, check_default_delay, Append.store_bodies)

-- send_with: like send, with the attributes of all messages before the
-- bodies.
Send.send_with = send_handler('send_with', 3, 1, check_default_delay,
                              Append.store_bodies)

-- enqueue: send_with for queues_enqueue.  Errors: also RESERVE.
Send.enqueue = Admission.with_reserve(Send.send_with)

-- send_each: like send, with three arguments per message: delay (see
-- queue/delay.lua), body, attributes (empty: none).
Send.send_each = send_handler('send_each', 2, 3, check_each_delay,
                              Append.store_each)
