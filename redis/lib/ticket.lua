-- Runs a request of queues_spool at most once, however often and late it arrives.
--
-- A ticket is "PAGE:SLOT:SERIAL".  PAGE has a worker's random id.  The worker reuses a
-- slot, with a higher serial number, unless its ticket may be in a file.  So memory
-- grows with concurrency and spooled requests, not with traffic.
--
--     root:tk:PAGE  hash: slot → the highest serial number that was stored
--
-- A request's last argument is "TICKET ARRIVED", with the time in ms at which nginx
-- got it.  A replay adds " r".  In an ordered batch, that is " r[PREVIOUS] TURN": the
-- request runs only if the ticket PREVIOUS is stored, and then stores TURN for the next.
-- Its own ticket cannot serve for that, since its first attempt may have stored it early.

local Ticket = ...
local Coalesce, Context = require('lib.coalesce'), require('lib.context')
local Lib, Lifetime = require('lib.lib'), require('lib.lifetime')
local Report = require('lib.report')
local call, try, match = redis.call, redis.pcall, string.match

local LIFETIME = 8 * Lib.DAY    -- a week after its worker's daily change of id

local TICKET = '(%x+):(%d+):(%d+)'
local ARGUMENT = '^' .. TICKET .. ' (%d+) ?(r?)(%S*) ?(.*)'


local function look_up(root, page, slot, serial)
    local key = root .. ':tk:' .. page
    local stored = try('HGET', key, slot)

    if type(stored) == 'table' then
        if not match(stored.err, '^WRONGTYPE') then
            error(stored)
        end

        call('UNLINK', key)
    end

    local is_stored = (tonumber(stored) or 0) >= tonumber(serial)

    return { key = key, slot = slot, serial = is_stored and stored or serial,
             is_stored = is_stored }
end


local function look_up_text(root, text)
    local page, slot, serial = match(text, TICKET)

    return page and look_up(root, page, slot, serial)
end


local function record(root, ticket, must_renew)
    if call('HSET', ticket.key, ticket.slot, ticket.serial) == 1 or must_renew then
        Lifetime.set(root, ticket.key, LIFETIME)
    end
end


-- A late replay's ticket must last until the second replay.
local function record_request(root, request)
    record(root, request.ticket, request.is_replay)
end


-- Without a write, WAIT would not wait for the replicas.
local function confirm(root, request)
    record_request(root, request)
    request.reply = 'KNOWN'
end


-- The handler can store some requests and then raise an error for the others.
local function serve(run, root, requests)
    if not requests[1] then
        return
    end

    local succeeded, problem = pcall(run, root, requests)

    for _, request in ipairs(requests) do
        local reply = request.reply

        if reply and not reply.err then
            record_request(root, request)

        elseif not (reply or succeeded) then
            request.reply = Coalesce.error_reply(problem)
        end
    end
end


local function replay(run, root, request, previous, turn)
    local is_in_turn = previous == '' or (look_up_text(root, previous) or {}).is_stored

    if request.ticket.is_stored then
        confirm(root, request)

    elseif is_in_turn then
        serve(run, root, { request })
    else
        request.reply = Report.err('OUTOFTURN', 'an earlier request is missing')
    end

    turn = is_in_turn and request.reply and not request.reply.err and look_up_text(root, turn)

    if turn then
        record(root, turn)
    end
end


-- Wraps the handler of a coalesced function, whose requests get arrived and is_replay.
-- Further replies: "KNOWN" for a request that was stored before, and the error OUTOFTURN.
-- Cost: two commands per request, two more for a new slot, and up to five for a replay.
function Ticket.once(run)
    return function(root, requests)
        local first_attempts = {}

        for index, request in ipairs(requests) do
            local page, slot, serial, arrived, mark, previous, turn =
                match(table.remove(request) or '', ARGUMENT)

            -- A replay runs alone: it depends on the tickets and deduplication records of
            -- the requests before it, which can include its own first attempt.
            if mark == 'r' then
                serve(run, root, first_attempts)
                first_attempts, request.is_replay = {}, true

                if index > 1 and Context.spent() then
                    return
                end
            end

            request.ticket = page and look_up(root, page, slot, serial)
            request.arrived = tonumber(arrived)

            if not page then
                request.reply = Report.wrong('a request with a ticket')

            elseif request.is_replay then
                replay(run, root, request, previous, turn)

            elseif request.ticket.is_stored then
                confirm(root, request)
            else
                first_attempts[#first_attempts + 1] = request
            end
        end

        serve(run, root, first_attempts)
    end
end
