-- "copy=" of queues_enqueue.  The call that stores a request also stores its copy
-- in the archive, so no disconnect, reload or failover comes between the two.

local Copy = ...
local FifoSend, Context = require('fifo.send'), require('lib.context')
local FifoRequests = require('fifo.send_requests')
local Memory, Quota = require('lib.memory'), require('lib.quota')
local Report, Admission = require('lib.report'), require('queue.admission')
local Deduplication = require('queue.deduplication')
local Keys, Send = require('queue.keys'), require('queue.send')
local Folders, Packing = require('backlog.folders'), require('backlog.packing')
local StoredReply, Records = require('replies.stored'), require('queue.records')
local find, match, abs = string.find, string.match, math.abs

local SHARE = 0.5               -- of the project's limit, maxmemory and max_size
local READING_LIFETIME = 10     -- ms for which a reading of free memory is used

-- Positions in a request; a FIFO request has the group before the body.
local LENGTH, GROUP, BODY, ATTRIBUTES, ARCHIVE, PACKED_COPY = 2, 3, 5, 6, 7, 8

local CAUSES = {
    NOQUEUE = 'the archive does not exist',
    ISFIFO = 'the archive is a FIFO queue',
    NOTFIFO = 'the archive is not a FIFO queue',
    TOOBIG = "the body exceeds the archive's max_message_size",
    QUEUEFULL = 'the archive is at its max_backlog'
}

local free, read_at = 0, 0


local function take_memory(bytes)
    if abs(Context.now() - read_at) >= READING_LIFETIME then
        free, read_at = Memory.free_memory(SHARE), Context.now()
    end

    if bytes > free then
        return false
    end

    free = free - bytes

    return true
end


-- The two functions below return an error or nothing.  Neither deduplicates.

local function store_standard(root, archive, request)
    -- Without its "+": an archive needs no fair groups.
    local copy = { archive, match(request[LENGTH], '%d+'), request[ATTRIBUTES],
                   request[BODY], packing = request.packing and {} }

    Send.send_with(root, { copy }, nil, true)

    return type(copy.reply) == 'table' and copy.reply
end


local function store_fifo(root, archive, request)
    local queue = Records.find(root, archive, Keys.read_plan)

    if not queue then
        return Report.noqueue()
    end

    return select(2, FifoSend.send_without_key(queue, tonumber(request[LENGTH]), {
        group = request[GROUP], body = request[BODY],
        attributes = request[ATTRIBUTES]
    }))
end


-- Returns the outcome if there is no room for a copy of so many bytes.
local function check_room(root, bytes, packing)
    if packing and packing.directory
        and Folders.project_bytes(root) > packing.max_size * SHARE
    then
        return 'skipped the project is above half of its max_size'
    end

    if Context.limit and Quota.exceeds_share(root, bytes, SHARE) then
        return 'skipped the project is above half of its memory limit'
    end

    if not take_memory(bytes) then
        return 'skipped Redis is above half of maxmemory'
    end
end


local function attempt(store, root, archive, request)
    if request.packed_copy then
        request[BODY], request[ATTRIBUTES] = request.packed_copy, ''
    end

    request[BODY], request[ATTRIBUTES]
        = StoredReply.without_request(request[BODY], request[ATTRIBUTES])

    return check_room(root, Admission.bytes(request), request.packing)
           or store(root, archive, request) or 'stored'
end


-- An archive is usually long while its queue is short.  Then only the copy is
-- packed, and its file is in the archive's folder.
local function read_packing(root, archive, request, packed_copy)
    request.packed_copy = packed_copy ~= '' and packed_copy

    local _, owner = pcall(Records.find_plan, root,
                           request.packed_copy and archive or request[1])

    if Packing.read(request, type(owner) == 'table' and owner.q and owner) then
        request.packing.find_archive = function()
            return not check_room(root, 0, request.packing)
                   and Records.find_plan(root, archive)
        end
    end
end


local function outcome_of(...)
    local succeeded, result = pcall(attempt, ...)

    if succeeded and type(result) == 'string' then
        return result
    end

    local text = type(result) == 'table' and result.err or tostring(result)
    local code, detail = match(text, 'QUEUES (%u+) (.*)')

    return (code == 'NOQUEUE' and 'missing ' or 'failed ')
           .. (CAUSES[code] or detail or text)
end


-- Wraps a send of one message per request, whose last arguments are the archive
-- and the packed copy.
local function with_copy(send, store)
    return function(root, requests)
        local archives = {}

        for index, request in ipairs(requests) do
            if #request ~= PACKED_COPY then
                error(Report.wrong('enqueue_copy'))
            end

            local archive, packed_copy = request[ARCHIVE], request[PACKED_COPY]

            archives[index] = archive
            request[PACKED_COPY], request[ARCHIVE] = nil, nil

            if not tonumber(request[LENGTH]) then
                read_packing(root, archive, request, packed_copy)
            end
        end

        send(root, requests)

        for index, request in ipairs(requests) do
            local reply = request.reply

            -- A duplicate's word has two colons.
            if type(reply) == 'string' and not find(reply, ':.*:') then
                request.reply = reply .. ' '
                                .. outcome_of(store, root, archives[index], request)
            end
        end
    end
end


-- enqueue_copy, enqueue_copy_fifo: enqueue_unique and enqueue_fifo for one
-- message, followed by a reference to the archive, and by the copy's body if only
-- the copy is packed.  The copy has the message's body, group and attributes
-- except ezgh.reply, and the archive's delay.
-- Reply: theirs and, unless the message is a duplicate, a space and the copy's
-- outcome: "stored", or else "skipped", "missing" or "failed" and the cause.
-- Errors: theirs, but never one of the copy.
-- Cost: that of two sends, and an INFO every 10 ms.
Copy.enqueue_copy = with_copy(Deduplication.enqueue_unique, store_standard)
Copy.enqueue_copy_fifo = with_copy(FifoRequests.enqueue_fifo, store_fifo)
