-- Logs: serves the pops of one log.  Coalesced pops with equal options that
-- take one partition each share a scan.

local Serve = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Report, Lease = require('lib.report'), require('log.lease')
local Log, Pop = require('log.log'), require('log.pop')
local Wake = require('log.wake')
local Quota = require('lib.quota')
local new_list = Lib.new_list

-- positions of arguments
local NAME, ID, UUID, PARTITION, GROUP, OPTIONS = 1, 2, 3, 4, 5, 6
local LEASE_ID = 13

local PAUSED_RETRY = 1000   -- ms


-- Returns the log of a pop, creating it if needed; or nothing and an error.
local function open_log(context, request)
    local name = request[NAME]
    local log = Log.open(context, name)

    if log then
        return log
    end

    return Log.create_queue(context, name, request[ID], request[UUID],
                            Log.defaults(name))
end


-- Runs one scan for equal pops, from pops[first] on.  Returns the replies
-- of those that got messages, or nothing and one reply for all.
local function scan_once(context, pops, first)
    local request = pops[first]
    local partition = request[PARTITION] ~= '' and request[PARTITION]
    local scan = Pop.read_pop(context, request, OPTIONS)

    if not scan then
        return nil, Report.wrong('log_pop')
    end

    if context.paused then
        return nil, { '', PAUSED_RETRY, context.now }
    end

    local log, failure = open_log(context, request)
    local group

    -- A log that the project's limit does not allow is empty.  But a group that
    -- wants only new messages must learn that it has not been registered.
    if not log and scan.mode ~= 'n' and Quota.is_rejection(failure) then
        return nil, { '', PAUSED_RETRY, context.now }
    end

    if log then
        group, failure = Pop.contact(scan, log, request[GROUP], partition)
    end

    if not group then
        return nil, failure
    end

    if pops[first + 1] and not partition
        and (scan.lanes == 1 or scan.need == 1)
    then
        local leases = new_list(#pops - first + 1)

        for index = first, #pops do
            leases[index - first + 1] = pops[index][LEASE_ID]
        end

        Pop.share_scan(scan, leases)
    end

    local delay = Pop.take(scan, log, group, partition)

    if delay then
        if delay ~= 0 and scan.wait then
            Wake.wait(log, Wake.WAITS_BY_NAME, partition)
        end

        return nil, { log.p.q, delay, context.now }
    end

    Lease.hold(scan)
    Context.work, scan.out[1] = Context.work + scan.bytes, log.p.q

    return scan.replies or { scan.out }
end


local function reply_to_rest(pops, reply)
    for index = 1, #pops do
        pops[index].reply = pops[index].reply or reply
    end
end


local function serve_equal(context, pops)
    local served = 0

    repeat
        local replies, for_all = scan_once(context, pops, served + 1)

        if not replies then
            return reply_to_rest(pops, for_all)
        end

        for index = 1, #replies do
            pops[served + index].reply = replies[index]
        end

        served = served + #replies
    until served == #pops or Context.spent()
end


local function same_options(one, other)
    for index = PARTITION, LEASE_ID - 1 do
        if one[index] ~= other[index] then
            return false
        end
    end

    return true
end


-- Returns lists of pops with equal options, and rejects malformed pops.
local function classify(requests)
    local classes, latest = { nil }, {}

    for index = 1, #requests do
        local request = requests[index]
        local pops = latest[request[GROUP]]

        if #request ~= LEASE_ID or not Pop.is_lease(request[LEASE_ID]) then
            request.reply = Report.wrong('log_pop')
        elseif pops and same_options(pops[1], request) then
            pops[#pops + 1] = request
        else
            pops = { request }
            classes[#classes + 1], latest[request[GROUP]] = pops, pops
        end
    end

    return classes
end


-- log_pop: leases the next messages of lanes for a group, or commits them at
-- once.  The queue is made, and the group registered, where they are not.
-- Arguments: name Q UUID (the last two for a new queue), lane
-- (empty: any), group, batch (messages, at most), partitions (lanes, at
-- most), auto (1: commit), seconds (of the lease; empty: the queue's), mode
-- and from (where new cursors start, see start.lua: a, unspecified; e,
-- earliest; n, now; t, at the time from), wait (1: where nothing is found the
-- next change publishes a hint), lease (its id).
-- Reply: Q; in how many ms there will be something by itself where nothing
-- was found, -1: never, 0: at once, as more is to be looked at; now (ms);
-- then for each lane "Q:l:first:last:start:n", its name, and n segments:
-- offsets first to last are given, start is that of the first segment.
-- Errors: IDTAKEN, GROUPS (the queue has as many as it may), PROJECTLIMIT.
-- Cost: O(lanes * log(all lanes) + messages).
function Serve.log_pop(root, requests)
    local classes, context = classify(requests), Log.call(root)

    context.paused = Pop.paused(root)

    if #classes == 1 then
        return serve_equal(context, classes[1])
    end

    for _, pops in ipairs(classes) do
        local succeeded, problem = pcall(serve_equal, context, pops)

        -- the context may hold changes that were never written
        if not succeeded then
            context = Log.call(root)
            reply_to_rest(pops, type(problem) == 'table' and problem
                                or { err = problem })
        end

        if Context.spent() then
            return
        end
    end
end
