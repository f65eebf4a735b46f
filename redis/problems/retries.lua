-- What a sample of a queue's retries shows about their causes.

local Retries = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Reason, TokenField = require('queue.reason'), require('queue.token_field')
local Audit, Waits = require('retries.audit'), require('retries.waits')
local Fifo, Key = require('fifo.fifo'), require('queue.key')
local LastRun = require('schedules.last_run')
local call, try, match = redis.call, redis.pcall, string.match

local SAMPLE = 20
local MAX_PAGES = 5             -- of that size, to get past postponed jobs


-- Returns those of the messages that wait for a retry, and with includes_running those
-- that run.  Each is a parsed token field, with id, failures, is_running and is_postponed.
local function read_retries(queue, ids, includes_running)
    local retries = {}

    if not ids[1] then
        return retries
    end

    local records, deadlines, entries = Audit.read_deliveries(queue, ids)

    for index, id in ipairs(ids) do
        local record, deadline = records[index] or '', tonumber(deadlines[index]) or 0
        local is_waiting = (Waits.score(record, deadline, Context.now()) or 0) > 0

        if is_waiting or includes_running and record ~= '' and deadline > Context.now() then
            local retry = TokenField.parse(match(record, '^[^:]*'))
            local receives = entries and entries[id].count or tonumber(match(record, ':(%d+):'))

            retry.id, retry.is_postponed = id, retry.token == TokenField.NOBODY
            retry.is_running, retry.failures = not is_waiting, receives - (is_waiting and 0 or 1)
            retries[#retries + 1] = retry
        end
    end

    return retries
end


local function has_failed(retry, times)
    return not retry.is_postponed and retry.failures >= times
end


-- How many of the retries that are due last have failed so many times.
function Retries.count_repeated(queue, times)
    local count, postponed = 0, 0

    for page = 1, MAX_PAGES do
        local ids = try('ZRANGE', Waits.key(queue), (page - 1) * SAMPLE, page * SAMPLE - 1, 'REV')

        for _, retry in ipairs(read_retries(queue, ids)) do
            postponed = postponed + (retry.is_postponed and 1 or 0)
            count = count + (has_failed(retry, times) and 1 or 0)
        end

        if page * SAMPLE - postponed >= SAMPLE or #ids < SAMPLE then
            break
        end
    end

    return count
end


-- How many of the jobs whose deadlines come next are running after so many failures.
function Retries.count_running(queue, times)
    local members = call('ZRANGE', queue[Key.deadlines], '(' .. Lib.text(Context.now()), '+inf',
                         'BYSCORE', 'LIMIT', '0', SAMPLE)
    local ids, count = queue.fifo and {} or members, 0

    for _, name in ipairs(queue.fifo and members or {}) do
        local group = Fifo.read_group(queue, name)
        local first = group and Fifo.received(queue, group.gid)[1]

        ids[#ids + 1] = first and Fifo.field(group, first.seq) or nil
    end

    for _, retry in ipairs(read_retries(queue, ids, true)) do
        count = count + (retry.is_running and has_failed(retry, times) and 1 or 0)
    end

    return count
end


-- Whether the sample shows that none of the queue's running jobs has failed before.
function Retries.are_first_attempts(queue, running_count)
    return running_count <= SAMPLE and Retries.count_running(queue, 1) == 0
end


-- The name of a schedule whose last run has failed so many times.  It takes no sample,
-- because a busy queue's other retries would hide that run.
function Retries.failing_schedule(queue, times, includes_running)
    local ids, names = LastRun.list(queue)

    for _, retry in ipairs(read_retries(queue, ids, includes_running)) do
        if has_failed(retry, times) then
            return names[retry.id]
        end
    end
end


-- Whether a worker had no handler for a retry that is at least age seconds old.  The packages
-- postpone such a job for an hour, so it is due next.  They then fail it with the same
-- reason, so it is due last.  The id of a FIFO message does not show its age.
function Retries.lack_handler(queue, age)
    local key, now = Waits.key(queue), Context.now()
    local ids = try('ZRANGE', key, '(' .. Lib.text(now), '+inf', 'BYSCORE', 'LIMIT', '0', SAMPLE)

    if ids[SAMPLE] then
        Lib.extend(ids, try('ZRANGE', key, -SAMPLE, -1))
    end

    for _, retry in ipairs(read_retries(queue, ids)) do
        if (retry.is_postponed or TokenField.has_own_failure(retry))
            and (queue.fifo or now - Lib.sent(retry.id) >= age * 1000)
            and Reason.is_missing_handler(retry.failure)
        then
            return true
        end
    end

    return false
end
