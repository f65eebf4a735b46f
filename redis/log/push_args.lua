-- Logs: reads the arguments of a push; push.lua describes them.

local PushArgs = ...
local Report, Convert = require('lib.report'), require('log.convert')
local Ids, Log = require('log.ids'), require('log.log')
local Lib = require('lib.lib')
local byte, find, match = string.byte, string.find, string.match
local sub = string.sub

local number_of = Convert.number

-- Reused for the first log of each call, because growing tables costs time.
local kept_hashes, kept_index = {}, {}

local SINGLE = { 1 }        -- the segment sizes of a one-message append


-- Opens the logs that a push names from args[at] on, or plans to create
-- them.  Returns their list and the next index, or nothing and an error.
local function read_logs(context, args, at)
    local opened = context.list

    -- most coalesced pushes go to the log that the first one has opened
    if args[at] == '1' and #opened == 1 and opened[1].pushes
        and opened[1].p.name == args[at + 1]
    then
        return opened, at + 4
    end

    local count, logs = number_of[args[at]], { nil }

    if not count or at + count * 3 > #args then
        return nil, Report.wrong('log_push')
    end

    for index = 1, count do
        local name = args[at + 1]
        local log = context.by_name[name]

        if not (log and log.opened) then
            log = Log.open(context, name)
        end

        if not log then
            local failure

            log, failure = Log.new_queue(context, name, args[at + 2],
                                         args[at + 3],
                                         Log.defaults(name))
            if failure then
                return nil, failure
            end
        end

        logs[index], at = log, at + 3
    end

    return logs, at + 1
end


-- The ids that are with the flags of what is for one lane, if they rise.
local function read_ids(text)
    local ids, from = { nil, nil }, 2

    while from <= #text do
        local stop = find(text, '\n', from, true)

        if not stop then
            break
        end

        ids[#ids + 1], from = sub(text, from, stop - 1), stop + 1
    end

    return ids
end


local last_header, last_timestamp, last_count


-- Returns the timestamp and message count of a segment.  Coalesced pushes
-- mostly start alike, and comparing is faster than matching.
local function read_header(segment)
    if not last_header or sub(segment, 1, #last_header) ~= last_header then
        local header, timestamp, count = match(segment,
                                               '^((%d+):(%d+):[01]:)')

        last_header = header
        last_timestamp, last_count = tonumber(timestamp), tonumber(count)
    end

    return last_timestamp, last_count
end


-- Reads an append: the messages of one request for one partition.  Returns
-- it and the next index, or nothing if the arguments are malformed.
local function read_append(args, at, rising)
    local total, first = number_of[args[at + 2]], at + 4

    if not total or total < 1 then
        return
    end

    local counts, found, timestamp = total == 1 and SINGLE or { nil }, 0, nil

    at = first

    while found < total do
        local count

        timestamp, count = read_header(args[at + 1] or '')

        if not count or count < 1 or #args[at] ~= count * Ids.HASH then
            return
        end

        if total > 1 then
            counts[#counts + 1] = count
        end

        found, at = found + count, at + 3
    end

    local append = { reply = false, lane = false, n = total,
                     args = args, at = first, counts = counts, flat = 0,
                     ms = timestamp }

    if rising then
        append.ids, append.run = read_ids(args[first - 1]), true
    end

    if found == total and args[at - 1]
        and not (rising and #append.ids ~= #counts * 2)
    then
        return append, at
    end
end


-- Whether an append can follow another to the same partition.  Deduplication
-- sees only stored ids, so both must be single messages with different ids,
-- or batches whose ids keep increasing.
local function can_follow(log, previous, append)
    if previous.n > 1 or append.n > 1 then
        return previous.n > 1 and append.n > 1 and previous.ids and append.ids
               and Lib.before(previous.ids[#previous.ids], append.ids[1])
    end

    local hashes = log.write.hashes or {}

    log.write.hashes, hashes[previous.args[previous.at]] = hashes, true

    return not hashes[append.args[append.at]]
end


local function begin_write(context, log)
    local index = context.pushing and {} or kept_index

    log.pushes, log.fields = { nil }, context.pushing and {} or kept_hashes
    log.names, log.latest = { nil }, {}
    log.write = { segments = false, index = index, changed = false,
                  big = log.big, last = log.last, mark = 0 }
    index.n, context.pushing = 0, true

    return log.pushes
end


-- Adds an append to its log, with the position of its partition in log.names
-- as its lane.  Returns false if it conflicts with an earlier one.
local function add_append(context, log, append, name)
    local pushes = log.pushes or begin_write(context, log)
    local names, latest = log.names, log.latest
    local previous = latest[name]

    pushes[#pushes + 1], latest[name] = append, append

    if previous then
        append.lane = previous.lane
        return can_follow(log, previous, append)
    end

    local position = #names + 1

    names[position], append.lane = name, position

    return true
end


-- Reads one push from args[at] on.  Returns its appends and the next index,
-- or nothing and an error.
function PushArgs.read_push(context, args, start)
    local logs, at = read_logs(context, args, start)

    if not logs then
        return nil, at
    end

    local count, appends = number_of[args[at]], { nil }

    if not count then
        return nil, Report.wrong('log_push')
    end

    at = at + 1

    for index = 1, count do
        local log, flags = logs[number_of[args[at]]], byte(args[at + 3] or '')
        local append, following

        if log and flags then
            append, following = read_append(args, at, flags % 8 > 3)
        end

        if not append then
            return nil, Report.wrong('log_push')
        end

        local encrypted, generated_ids = flags % 2 == 1, flags % 4 > 1

        if encrypted ~= (log.p.sealed == '1') and not context.as_it_was then
            return nil, Report.err('SEAL', args[at])
        end

        if not add_append(context, log, append, args[at + 1]) then
            return nil, Report.wrong('log_push')
        end

        log.ask = not generated_ids or log.ask
        appends[index], at = append, following
    end

    return appends, at
end
