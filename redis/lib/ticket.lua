-- Runs a request of queues_spool at most once, however often and late it arrives.
--
-- A ticket is "PAGE:SLOT:SERIAL".  PAGE has a worker's random id.  The worker reuses a
-- slot, with a higher serial number, unless its ticket may be in a file.  So memory
-- grows with concurrency and spooled requests, not with traffic.
--
--     root:tk:PAGE  hash: slot → the highest serial number that was stored
--
-- A request's last argument is "TICKET ARRIVED", with the time in ms at which nginx
-- got it.  A replay adds " r", and optionally a ticket that must be stored first.

local Ticket = ...
local Coalesce, Context = require('lib.coalesce'), require('lib.context')
local Lib, Lifetime = require('lib.lib'), require('lib.lifetime')
local Report = require('lib.report')
local call, try, match = redis.call, redis.pcall, string.match

local LIFETIME = 8 * Lib.DAY    -- a week after its worker's daily change of id

local TICKET = '(%x+):(%d+):(%d+)'
local ARGUMENT = '^' .. TICKET .. ' (%d+) ?(r?)(.*)'


local function look_up(root, page, slot, serial)
    local key = root .. ':tk:' .. page
    local stored = try('HGET', key, slot)

    if type(stored) == 'table' then     -- damaged
        call('UNLINK', key)
    end

    local is_stored = (tonumber(stored) or 0) >= tonumber(serial)

    return { key = key, slot = slot, serial = is_stored and stored or serial,
             is_stored = is_stored }
end


local function is_stored(root, ticket)
    local page, slot, serial = match(ticket, TICKET)

    return page and look_up(root, page, slot, serial).is_stored
end


-- A late replay's ticket must last until the second replay.
local function record(root, request)
    local ticket = request.ticket

    if call('HSET', ticket.key, ticket.slot, ticket.serial) == 1 or request.is_replay then
        Lifetime.set(root, ticket.key, LIFETIME)
    end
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
            record(root, request)

        elseif not (reply or succeeded) then
            request.reply = Coalesce.error_reply(problem)
        end
    end
end


-- Wraps the handler of a coalesced function, whose requests get arrived and is_replay.
-- Further replies: "KNOWN" for a request that was stored before, and the error OUTOFTURN
-- if its predecessor is missing.
-- Cost: two commands per request, and two more for a new slot or a replay.
function Ticket.once(run)
    return function(root, requests)
        local first_attempts = {}

        for index, request in ipairs(requests) do
            local page, slot, serial, arrived, replay, predecessor =
                match(table.remove(request) or '', ARGUMENT)

            -- A replay runs alone: it depends on the tickets and deduplication records of
            -- the requests before it, which can include its own first attempt.
            if replay == 'r' then
                serve(run, root, first_attempts)
                first_attempts = {}

                if index > 1 and Context.spent() then
                    return
                end
            end

            local ticket = page and look_up(root, page, slot, serial)

            if not ticket then
                request.reply = Report.wrong('a request with a ticket')
            else
                request.ticket, request.arrived = ticket, tonumber(arrived)
                request.is_replay = replay == 'r'

                if ticket.is_stored then
                    record(root, request)   -- without a write, WAIT would not wait
                    request.reply = 'KNOWN'

                elseif predecessor ~= '' and not is_stored(root, predecessor) then
                    request.reply = Report.err('OUTOFTURN', 'an earlier request is missing')

                elseif request.is_replay then
                    serve(run, root, { request })
                else
                    first_attempts[#first_attempts + 1] = request
                end
            end
        end

        serve(run, root, first_attempts)
    end
end
