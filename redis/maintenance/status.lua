-- Counts, push health and problems of queues and Pub/Sub subscriptions.  The counts
-- of a status row, the record STATUS, cost as much as a metrics scrape and are as exact.

local Status = ...
local Context, Report = require('lib.context'), require('lib.report')
local Metrics, Lib = require('maintenance.metrics'), require('lib.lib')
local Catalog, Sub = require('pubsub.catalog'), require('pubsub.sub')
local Subscription, Keys = require('push.subscription'), require('queue.keys')
local Records, QueueSize = require('queue.records'), require('queue.size')
local Folders, Count = require('backlog.folders'), require('queue.count')
local Estimate, Queue = require('queue.estimate'), require('queue.queue')
local Facts, Verdict = require('problems.facts'), require('problems.verdict')
local Failing, PushRepair = require('push.failing'), require('push.subscription_repair')
local Shared = require('problems.shared')
local min = math.min

local MAX_ROWS = 100
local NO_PUSH = { '', '', '', 0, 0, 0, 0, 0, '', 0, '', 0, '' }
local UNREADABLE = { '', 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, unpack(NO_PUSH) }

Lib.append(UNREADABLE, 0, 0, -1, '', '', 0, 0, 0, 0, 0)


local function push_columns(subscription, push)
    return { subscription.k, subscription.url, subscription.st, tonumber(subscription.ut),
             subscription.o ~= '' and 1 or 0, push.health, push.succeeded_at,
             push.failed_at, push.class, push.status, push.message, push.failing_since,
             Failing.paused_by(subscription) }
end


local function status_row(plan, name, shared)
    local subscription = PushRepair.find_push(plan.root, plan.q)

    if subscription then
        Subscription.subscribed_queue(plan.root, subscription)  -- restores lost settings
    end

    local queue = Facts.read(plan, Estimate.counts(plan, Context.now()), subscription)
    local row = Lib.append(Metrics.append_counts({ name }, queue), queue.sources)

    Lib.extend(row, subscription and push_columns(subscription, queue.push) or NO_PUSH)
    Lib.append(row, QueueSize.queue_bytes(plan), Folders.queue_bytes(plan), queue.expires_in)

    return Verdict.append(row, queue, shared)
end


-- queue_count: the reply of Count.reply(), and the queue's problems.
-- Errors: NOQUEUE.
Status.queue_count = Queue.with_settings(function(root, _, plan, settings)
    local reply, counts = Count.reply(root, plan, settings)

    -- A damaged subscription must not hide its queue.
    local _, queue = Report.attempt(function()
        return Facts.read(plan, counts, Metrics.subscription_of(plan))
    end)

    return Verdict.append(reply, queue or Facts.read(plan, counts), Shared.problem(root))
end)


local function queue_row(root, queue_id, shared)
    local plan = Keys.own_plan(root, Records.read_state(root, queue_id,
                                                        Keys.read_plan))

    return plan and status_row(plan, plan.name, shared)
end


-- queue_status: status rows of queues.
-- Returns rows for the first queues: at least one, at most 100.  The name is
-- empty if a queue is deleted or damaged.
function Status.queue_status(root, args)
    local reply, shared = {}, Shared.problem(root)

    for index = 1, min(#args, MAX_ROWS) do
        local _, row = Report.attempt(queue_row, root, args[index], shared)

        Lib.extend(reply, row or UNREADABLE)

        if Context.spent() then
            break
        end
    end

    return reply
end


-- sub_count: the status row of a Pub/Sub subscription.
-- Errors: NOSUB.
Status.sub_count = Catalog.handler('subscription', Catalog.find,
                                   function(root, _, record)
    return status_row(Sub.sub_plan(root, record.id), record.name, Shared.problem(root))
end)


-- sub_count_list: status rows of Pub/Sub subscriptions, sorted by name.
-- At most 100.  One of an unknown format is omitted and reported.
function Status.sub_count_list(root, args)
    local limit, cache, cut_short = args.limit, {}, false
    local shared = Shared.problem(root)

    local function append(reply, name)
        if reply[2] and Context.spent() then
            cut_short = true
            return true
        end

        local id = Catalog.resource_id(root, 'subscription', name, cache)
        local plan = id and Report.attempt(Catalog.check_record, root, 'subscription', id)
                     and Sub.sub_plan(root, id)

        if plan then
            Lib.extend(reply, status_row(plan, name, shared))
        end

        return plan
    end

    local reply = Catalog.name_page(root, 'subscription', nil, args.after,
                                    min(limit, MAX_ROWS), append)

    reply[1] = cut_short and 1 or reply[1]

    return reply
end
