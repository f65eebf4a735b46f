-- Delivery reports.  The call that settles an attempt also stores its report, by the
-- rules for copies, so a report never fails a delivery.
--
-- These fields of a subscription's record are used here:
--
--     rq  The ref of the report queue
--     rd  The last dropped report, as "time cause" (s)
--     ru  When (ms) an attempt that used no receive was last reported
--     rb  The field pb of the last pause that was reported

local Reports = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Report, Copy = require('lib.report'), require('queue.copy')
local Delivery, Deliveries = require('push.delivery'), require('push.deliveries')
local Keys = require('queue.keys')
local call, match, sub = redis.call, string.match, string.sub

local COLUMNS = 6                   -- of a report in the arguments
local UNRECEIVED_INTERVAL = 60000   -- ms

local CAUSES = {
    NOQUEUE = 'the report queue was deleted',
    TOOBIG = "a report exceeds the report queue's maxMessageBytes",
    QUEUEFULL = 'the report queue is at its maxBacklog'
}


-- Returns the reports, and the name and arguments of the function that settles.
local function parse(args)
    local count, reports = tonumber(match(args[1] or '', '^[1-9]%d?$')), {}
    local name_at = count and 2 + count * COLUMNS

    if args[name_at] ~= 'push_settle' and args[name_at] ~= 'push_done' then
        return
    end

    for at = 2, name_at - 1, COLUMNS do
        reports[#reports + 1] = {
            ref = args[at], is_repeat = args[at + 1] == '1',
            uses_receive = args[at + 2] == '1', requested_pause = args[at + 3] == '1',
            length = tonumber(args[at + 4]) or #args[at + 5], body = args[at + 5] }
    end

    return reports, args[name_at], { unpack(args, name_at + 1) }
end


-- Concurrent attempts can all request a pause, but only one reports it.
local function claim_pause(key)
    local pause, reported = unpack(call('HMGET', key, 'pb', 'rb'))

    return match(pause or '', '^pauseOn ') and pause ~= reported
           and call('HSET', key, 'rb', pause)
end


local function claim_interval(key)
    local exists, reported_at = unpack(call('HMGET', key, 'q', 'ru'))

    return exists
           and math.abs(Context.now() - (tonumber(reported_at) or 0)) >= UNRECEIVED_INTERVAL
           and call('HSET', key, 'ru', Lib.text(Context.now()))
end


-- Adds pausedBy to the report of a single settle, and returns whether to store it.
-- status and has_recorded are that settle's results.
local function complete(report, key, status, has_recorded)
    -- Its first call has run, and only the reply was lost.  The status alone cannot show
    -- that, because an expired ownership lease also closes the delivery.
    if report.is_repeat and status == 0 and not has_recorded then
        return false
    end

    local cause = status == Delivery.AUTO_PAUSED and 'pauseAfterSeconds'
                  or report.requested_pause and claim_pause(key) and 'pauseOn'

    if cause then
        local member = ',"pausedBy":"' .. cause .. '"'

        report.body = sub(report.body, 1, -2) .. member:gsub('"', '\\"') .. '}'
        report.length = report.length + #member
    end

    return cause or report.uses_receive or claim_interval(key)
end


local function record_drop(root, id, ref, cause)
    local key = Keys.subscription(root, id)
    local queue_id, current_ref = unpack(call('HMGET', key, 'q', 'rq'))
    local queue = queue_id and Keys.load_plan(root, queue_id)

    if ref == current_ref then
        call('HSET', key, 'rd', Lib.text(math.floor(Context.now() / 1000)) .. ' ' .. cause)
    end

    if queue then
        Report.notice(queue, 'drops its delivery reports', cause)
    end
end


-- Stores all reports or none.  Returns the result of Copy.send(), or nothing if their
-- queues differ.
local function send(root, id, reports)
    local attributes, messages, longest = '{"ezgh.report":"qsb_' .. id .. '"}', {}, 0

    for index, report in ipairs(reports) do
        if report.ref ~= reports[1].ref then
            return
        end

        messages[index] = { body = report.body, attributes = attributes }
        longest = math.max(longest, report.length)
    end

    return Copy.send(root, reports[1].ref,
                     { longest = longest, is_original = true, messages = messages }, CAUSES)
end


-- Returns how many reports were stored, skipped and failed.
local function store(root, id, reports)
    if reports[2] and send(root, id, reports) == 'stored' then
        return #reports, 0, 0
    end

    local counts = { stored = 0, skipped = 0, missing = 0, failed = 0 }

    for _, report in ipairs(reports) do
        local outcome, cause = match(send(root, id, { report }), '^(%l+) ?(.*)')

        counts[outcome] = counts[outcome] + 1

        if outcome ~= 'stored' then
            Report.attempt(record_drop, root, id, report.ref, cause)
        end
    end

    return counts.stored, counts.skipped, counts.missing + counts.failed
end


-- push_report: runs push_settle or push_done, and stores the reports of
-- their deliveries.  settlement is that function's name and arguments.  is_repeat
-- means that an earlier call may have run; push_done is never repeated.
-- Reply: that function's, then the three results of store().
-- Cost: that function's, and that of a copy.
function Reports.push_report(root, args)
    local reports, name, settlement = parse(args)

    if not reports then
        return Report.wrong('push_report')
    end

    local id = settlement[1]
    local settle = name == 'push_done' and Deliveries.push_done or Delivery.push_settle
    local reply, has_recorded = settle(root, settlement)

    if reply.err then
        return reply
    end

    if name == 'push_settle'
        and not complete(reports[1], Keys.subscription(root, id), reply[1], has_recorded)
    then
        reports = {}
    end

    return Lib.append(reply, store(root, id, reports))
end
