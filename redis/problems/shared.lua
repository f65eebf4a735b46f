-- What makes Redis reject the sends to every queue and Pub/Sub subscription of a project.
-- src/api/core/ngx_queues_api_problems.c adds the causes that only nginx knows.

local Shared = ...
local Context, Quota = require('lib.context'), require('lib.quota')
local DefaultLimit, Memory = require('lib.default_limit'), require('lib.memory')
local Report, Shares = require('lib.report'), require('lib.shares')
local FinishedStore = require('queue.finished_store')

local DIAGNOSE = 'The operator finds the cause and the fix with "queuectl doctor", which needs '
                 .. 'the permission queues.diagnostics.'


local function rejected(message, advice)
    return { code = 'sends_rejected', title = 'Sends are rejected', message = message,
             advice = advice }
end


-- Finished jobs do not count, because a send would make room by dropping them.
local function full_project(root)
    local excess, measured = Quota.excess(root)

    return excess > 0 and excess > FinishedStore.project_bytes(root) and {
        code = 'project_full', title = 'Project is full',
        message = string.format('All sends to this project are rejected. Its memory limit is '
                                .. '%.0f bytes.', Context.limit.memory),
        advice = Quota.advice(root, measured) .. ', or ask the operator to raise '
                 .. '"queues_project_limit".' }
end


local function large_project(root)
    Memory.refresh_if_old()

    if not DefaultLimit.applies then
        return false
    end

    DefaultLimit.apply()

    local rejection, free = Context.limit.check(root, Context.limit, 0, Shares.ORDINARY)

    if not rejection then
        return false
    end

    local _, measured = Quota.exceeds(root, Context.limit, free, 0)

    return rejected('Redis is full for this project, so its sends are rejected.',
                    Quota.advice(root, measured) .. ', or ask the operator to raise maxmemory.')
end


-- Returns the code, title, message and advice of that problem as a table, or false.
-- Cost: O(1), and in a project that seems full, a step of its measurement.
function Shared.problem(root)
    if Context.is_read_only then
        return rejected('Redis rejects all writes, so sends, receives and acks fail.', DIAGNOSE)
    end

    local has_limit = Context.limit and Context.limit.memory

    -- A measurement that meets a damaged key must not hide the other problems.
    local _, problem = Report.attempt(has_limit and full_project or large_project, root)

    return problem or false
end
