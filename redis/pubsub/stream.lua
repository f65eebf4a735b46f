-- Pub/Sub: flow control for StreamingPull.
--
-- The worker remembers what it has sent on a stream, and the queue's leases
-- say what is still outstanding.  A mailbox tells the worker which pulls to
-- check again.  It is only a cache: without it, all pulls are checked.
--
-- The pulls of a stream share the upper half of their tokens, the stream's tag.
-- The mailbox is a hash of owner, deadline, waiting, and for each token with
-- changed leases the number of messages that one call acked or nacked.

local Stream = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Project, Report = require('lib.project'), require('lib.report')
local Pull, Receipt = require('pubsub.pull'), require('queue.receipt')
local append_pair, call, try = Lib.append_pair, redis.call, redis.pcall
local concat, floor, min = table.concat, math.floor, math.min

local TOKENS_PER_TAG = 1048576
local MAILBOX_TTL = 180000      -- ms; a full stream calls every minute
local MAILBOX_MAX = 2000        -- fields that one call reads
local KEPT, CREATED, TAKEN = 0, 1, 2


local function mailbox(plan, tag)
    return concat({ plan.root, 'gflow', plan.q, plan.gen, tag }, ':')
end


-- Reports the groups of an ack or nack (seconds is 0) or of a deadline
-- change to their streams.  A stream checks each lease once per deadline
-- anyway, so longer extensions need no report.

function Stream.notify_streams(plan, groups, seconds)
    local last_tag, key, state

    for _, group in ipairs(groups) do
        local tag = floor((tonumber(group.token) or 0) / TOKENS_PER_TAG)

        if tag ~= last_tag then
            last_tag, key = tag, mailbox(plan, tag)
            state = try('HMGET', key, 'deadline', 'waiting')
        end

        if state[1] and seconds < tonumber(state[1]) then
            call('HSET', key, group.token, seconds == 0 and group.n or 0,
                 'waiting', '0')

            if state[2] == '1' then
                state[2] = '0'

                -- The second notification only ends the list of tags.
                Project.hint(plan.root, plan.q .. ':' .. tag)
                Project.hint(plan.root, plan.q)
            end
        end
    end
end


-- Moves a mailbox's reports to the reply.  Returns the mailbox's state.

local function drain(key, owner, deadline, reply)
    local size, header = try('HLEN', key), {}

    if type(size) == 'number' and size <= MAILBOX_MAX then
        local fields = call('HGETALL', key)

        for index = 1, #fields, 2 do
            local token = tonumber(fields[index])

            if token then
                append_pair(reply, token, tonumber(fields[index + 1]))
            else
                header[fields[index]] = fields[index + 1]
            end
        end
    end

    if header.owner and header.owner ~= owner then
        return TAKEN
    end

    call('UNLINK', key)
    call('HSET', key, 'owner', owner, 'deadline', deadline, 'waiting', '1')
    call('PEXPIRE', key, MAILBOX_TTL)

    return header.deadline == deadline and KEPT or CREATED
end


-- sub_leases: checks leases and empties a stream's mailbox.  The next
-- report wakes the stream.
-- deadline is in seconds; receipts are as for sub_ack.  mailbox: 0 kept, 1
-- created, 2 owned by another stream.  leased has a 1 or 0 per message.
-- expires_in is the ms until the group's first lease expires, at most the
-- deadline.  Errors: as for sub_pull.  Cost: O(messages + reports).

function Stream.sub_leases(root, args)
    local name, tag, owner, seconds, has_groups = unpack(args, 1, 5)
    local deadline = tonumber(seconds)

    if not deadline or #args % 4 ~= 0 then
        return Report.wrong('sub_leases')
    end

    local plan, failure = Pull.open_pull(root, name)

    if not plan then
        return failure
    end

    local reply, now = { KEPT, #args / 4 - 1 }, has_groups and Context.now()

    for at = 5, #args, 4 do
        local ids, count = Receipt.ids_of(args[at + 3])
        local current = args[at] == plan.q and args[at + 1] == plan.gen
        local ends = current and Pull.lease_ends(plan, args[at + 2], ids) or {}
        local leased, first = {}, deadline * 1000

        for index = 1, count do
            local left = (ends[index] or 0) - now

            leased[index] = left > 0 and '1' or '0'
            first = left > 0 and min(first, left) or first
        end

        append_pair(reply, concat(leased), first)
    end

    reply[1] = drain(mailbox(plan, tag), owner, seconds, reply)

    return reply
end
