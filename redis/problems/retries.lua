-- What a sample of a queue's waiting retries shows about their causes.

local Retries = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Reason, TokenField = require('queue.reason'), require('queue.token_field')
local Audit, Waits = require('retries.audit'), require('retries.waits')
local LastRun = require('schedules.last_run')
local try, match = redis.pcall, string.match

local SAMPLE = 20
local MAX_PAGES = 5             -- of that size, to get past postponed jobs


-- Returns those of the messages that wait for a retry.  Each is a parsed token field,
-- with id, receives and is_postponed.
local function read_waiting(queue, ids)
    local retries = {}

    if not ids[1] then
        return retries
    end

    local records, deadlines, entries = Audit.read_deliveries(queue, ids)

    for index, id in ipairs(ids) do
        local record, deadline = records[index] or '', tonumber(deadlines[index]) or 0

        if (Waits.score(record, deadline, Context.now()) or 0) > 0 then
            local retry = TokenField.parse(match(record, '^[^:]*'))

            retry.id, retry.is_postponed = id, retry.token == TokenField.NOBODY
            retry.receives = entries and entries[id].count or tonumber(match(record, ':(%d+):'))
            retries[#retries + 1] = retry
        end
    end

    return retries
end


local function has_failed(retry, times)
    return not retry.is_postponed and retry.receives >= times
end


-- How many of the retries that are due last have failed so many times.
function Retries.count_repeated(queue, times)
    local count, postponed = 0, 0

    for page = 1, MAX_PAGES do
        local ids = try('ZRANGE', Waits.key(queue), (page - 1) * SAMPLE, page * SAMPLE - 1, 'REV')

        for _, retry in ipairs(read_waiting(queue, ids)) do
            postponed = postponed + (retry.is_postponed and 1 or 0)
            count = count + (has_failed(retry, times) and 1 or 0)
        end

        if page * SAMPLE - postponed >= SAMPLE or #ids < SAMPLE then
            break
        end
    end

    return count
end


-- The name of a schedule whose last run has failed so many times.  It takes no sample,
-- because a busy queue's other retries would hide that run.
function Retries.failing_schedule(queue, times)
    local ids, names = LastRun.list(queue)

    for _, retry in ipairs(read_waiting(queue, ids)) do
        if has_failed(retry, times) then
            return names[retry.id]
        end
    end
end


-- Whether a worker had no handler for one of the retries that are due next.  The packages
-- postpone such a job for an hour, and then fail it with the same reason.
function Retries.lack_handler(queue)
    local ids = try('ZRANGE', Waits.key(queue), '(' .. Lib.text(Context.now()), '+inf',
                    'BYSCORE', 'LIMIT', '0', SAMPLE)

    for _, retry in ipairs(read_waiting(queue, ids)) do
        if (retry.is_postponed or TokenField.has_own_failure(retry))
            and Reason.is_missing_handler(retry.failure)
        then
            return true
        end
    end

    return false
end
