-- Why a message was dead-lettered.  The reason is the last member of the
-- message's attributes.
--
-- Until then, a worker's reason is in the delivery's record: see token_field.lua.
-- Its stack follows the escape \f, so both are moved and deleted together.  nginx
-- splits them.  All other escapes in a reason have the form \uXXXX.
--
-- A final push failure waits in root:dr:Q:TOKEN, for up to a day.

local Reason = ...
local Growth, Keys = require('lib.growth'), require('queue.keys')
local TokenField = require('queue.token_field')
local call, try, byte, find = redis.call, redis.pcall, string.byte, string.find
local format, match, sub = string.format, string.match, string.sub
local concat, floor = table.concat, math.floor

local MEMBER = '"ezgh.deadLetterReason":"'
local TIMED_OUT = 'visibility_timeout: The visibility timeout expired '
                  .. 'before the message was acknowledged.'
local TOO_LATE = 'visibility_timeout: The message would have expired before its '
                 .. 'next attempt.'
local UNKNOWN = 'worker: No reason was recorded.'
local EXPIRED = 'expired: The retention ended.'
local EARLIER = ' The last failure was '
local LAST_ERROR = " The subscription's last error was "
local NO_HANDLER = 'this worker has no handler for '    -- as both packages write it
local ORIGIN_BYTES = 64             -- of a dead letter: see queue/dead.lua
local RECORD_BYTES = 400            -- of a message that waits for a retry
local KEEP = 86400                  -- seconds
local KEY_OVERHEAD = 160            -- bytes of an expiring key, without its value

-- Delivery records use these separators.  Escaped text has no control bytes.
local PACKED = { [':'] = '\1', [','] = '\2', [';'] = '\3' }
local UNPACKED = { ['\1'] = ':', ['\2'] = ',', ['\3'] = ';' }


local function failure_key(plan, token)
    return concat({ plan.root, 'dr', plan.q, token }, ':')
end


-- Returns the content of a JSON string that has no quote character.
local function escape(text)
    return (text:gsub('[%z\1-\31"\\]', function(character)
        return format('\\u%04x', byte(character))
    end))
end


-- The reason for a push failure, "CLASS STATUS MESSAGE".
local function describe(failure)
    local class, status, message = match(failure, '^(%S+) (%d+) (.*)$')

    return escape(class .. (status == '0' and '' or ' ' .. status) .. ': '
                  .. message)
end


-- A reason as it is stored in a record.  Lone surrogates become U+FFFD.
function Reason.pack(text)
    local valid = text:gsub('\237[\160-\191].', '\239\191\189')

    return (escape(valid):gsub('[:,;]', PACKED))
end


-- Returns the content of a JSON string.
function Reason.unpack(packed)
    return (packed:gsub('[\1-\3]', UNPACKED))
end


Reason.UNKNOWN = Reason.pack(UNKNOWN)
Reason.STACK = '\\f'


-- Whether a worker's reason may replace a message's previous failure (or nil) while memory
-- is short.  Only the growth counts, so a job in the sample stays there on each attempt.
-- Each failing job adds to the allowance, because its queue may have no dead letters.
function Reason.admit(plan, reason, previous)
    local growth = #reason - (previous and previous ~= Reason.UNKNOWN and #previous or 0)

    if not previous then
        Growth.add_required(plan.root, RECORD_BYTES, 0)
    end

    return growth <= 0 or Growth.admit_detail(plan.root, growth)
end


local function without_stack(reason)
    return sub(reason, 1, (find(reason, Reason.STACK, 1, true) or 0) - 1)
end


function Reason.attributes_without_stack(attributes)
    local _, last = find(attributes, MEMBER, 1, true)
    local stack = last and find(attributes, Reason.STACK, last, true)

    return stack and sub(attributes, 1, stack - 1) .. '"}' or attributes
end


-- reason may be nil.
function Reason.is_missing_handler(reason)
    return find(reason or '', NO_HANDLER, 1, true) ~= nil
end


-- Whether a FIFO entry must be dead-lettered instead of redelivered.
function Reason.is_dead_letter(queue, entry)
    return queue.mrc > 0
           and (entry.count >= queue.mrc
                or TokenField.is_final(entry.token or ''))
end


-- Stores a delivery's failure until its messages have moved.  That can take
-- several calls if they are large or wait for their FIFO group.
function Reason.record_failure(plan, token, failure)
    call('SET', failure_key(plan, token), describe(failure), 'EX', KEEP)
end


local function has_any(plan, ids)
    for _, id in ipairs(ids) do
        if call('HEXISTS', plan.fifo and plan.u or plan.d, id) == 1 then
            return true
        end
    end

    return false
end


-- Deletes the failure, unless one of these messages is left in the queue and
-- there is memory to keep it.
function Reason.release_failure(plan, token, ids, failure)
    if not (has_any(plan, ids)
            and Growth.admit_detail(plan.root, KEY_OVERHEAD + #failure))
    then
        call('UNLINK', failure_key(plan, token))
    end
end


local function read_string(...)
    local value = try(...)

    return type(value) == 'string' and value
end


-- Returns a field of the queue's push subscription, or false.
local function read_subscription(plan, field)
    local id = read_string('HGET', Keys.subscriptions(plan.root), plan.q)

    return id and read_string('HGET', Keys.subscription(plan.root, id), field)
end


-- Returns a sentence with the subscription's last error, unless that happened
-- before a time (seconds).
local function last_error_since(plan, since)
    local time, failure = match(read_subscription(plan, 'le') or '',
                                '^(%d+) (%S+ %d+ .*)$')

    return time and tonumber(time) >= since and LAST_ERROR .. describe(failure)
end


-- The reason of a delivery for which no worker reported one.
local function find_reason(plan, field, received)
    local earlier = field.failure and EARLIER .. Reason.unpack(field.failure)
                    or ''

    if field.token == '' then
        return UNKNOWN .. earlier
    end

    local reason = read_string('GET', failure_key(plan, field.token))

    if reason then
        return reason
    end

    if field.is_final then
        return TOO_LATE .. earlier
    end

    -- The delivery may have failed before the redrive policy was set.
    return TIMED_OUT .. (last_error_since(plan, floor(received / 1000)) or earlier)
end


-- Accounts for a message of size bytes that becomes a dead letter, and returns
-- its reason, or nil if there is no memory for it.  token is its token field,
-- and received its last receive time (ms).
function Reason.dead_letter_reason(plan, token, received, size)
    local field = TokenField.parse(token)
    local is_reported = not field.is_earlier
                        and (find(field.failure or '', '^worker')
                             or find(field.failure or '', '^body_')
                             or find(field.failure or '', '^http %d+\1'))
    local reason = is_reported and Reason.unpack(field.failure)
                   or find_reason(plan, field, received)

    Growth.add_required(plan.root, size, ORIGIN_BYTES)

    -- The allowance is for reasons that tell something.
    if reason == UNKNOWN then
        return Growth.take_room(plan.root, #MEMBER + #reason) and reason or nil
    end

    -- A worker's reason is already stored, and only moves.
    if is_reported or Growth.admit_detail(plan.root, #MEMBER + #reason) then
        return reason
    end
end


-- Reason.dead_letter_reason() for an expired message, which was sent at sent (ms).
-- An error from before the send counts if no delivery has succeeded since.
function Reason.expiry_reason(plan, token, sent, size)
    local failure = TokenField.parse(token).failure
    local last_success = tonumber(read_subscription(plan, 'ls')) or 0
    local last_error = last_error_since(plan, math.min(floor(sent / 1000), last_success))
    local earlier = failure and EARLIER .. Reason.unpack(failure) or ''

    -- A push failure is only a class and a status, which the error may repeat.
    if failure and last_error then
        earlier = find(last_error, LAST_ERROR .. Reason.unpack(failure), 1, true) and ''
                  or without_stack(earlier) .. '.'
    end

    local reason = EXPIRED .. earlier .. (last_error or '')

    Growth.add_required(plan.root, size, ORIGIN_BYTES)

    return Growth.admit_detail(plan.root, #MEMBER + #reason) and reason or nil
end


-- Replaces the reason in attributes, or removes it if reason is nil.
function Reason.with_reason(attributes, reason)
    local first, last = find(attributes, MEMBER, 1, true)

    if first and find(attributes, '^[^"]*"}$', last + 1) then
        attributes = first > 2 and sub(attributes, 1, first - 2) .. '}' or ''
    end

    if not reason then
        return attributes
    end

    return (find(attributes, '"', 1, true) and sub(attributes, 1, -2) .. ','
            or '{') .. MEMBER .. reason .. '"}'
end
