-- Logs: hands the messages that a scan found to their pop.

do
    local digits, put = L.log_digits, L.log_put

    local CACHED, CACHED_BYTES = 256, 256

    -- Stored text -> cursor, for recent leases.  Saves their acks the parsing.
    local leased, nleased = {}, 0


    -- Like L.log_cursor(), for a cursor that is probably leased.
    function L.log_leased_cursor(text)
        local cursor = leased[text]

        if not cursor then
            return L.log_cursor(text)
        end

        leased[text], nleased = nil, nleased - 1        -- the caller changes it

        return cursor
    end


    local function add_to_reply(scan, log, partition, taken)
        local range = log.p.q .. ':' .. partition.l .. ':' .. digits[taken.first]
                      .. ':' .. digits[taken.last] .. ':' .. digits[taken.start]
                      .. ':' .. digits[taken.n]

        scan.served, scan.lanes = scan.served + 1, scan.lanes - 1

        -- in a shared scan, each partition is the whole reply of one request
        if scan.leases then
            scan.lease = scan.leases[scan.served]
            scan.replies[scan.served] = { log.p.q, -1, scan.now, range,
                                          partition.name, unpack(taken) }
            return
        end

        local reply = scan.out
        local size = #reply + 2

        reply[size - 1], reply[size] = range, partition.name

        for index = 1, taken.n do
            reply[size + index] = taken[index]
        end

        scan.need = scan.need - (taken.last - taken.first + 1)
    end


    -- Leases or commits the messages taken from a partition.
    function L.log_give(scan, log, group, pending, partition, cursor, taken)
        local number, now = partition.l, scan.now

        add_to_reply(scan, log, partition, taken)

        if scan.auto then
            L.log_commit(group, cursor, taken.last)
            L.log_let_go(cursor)
            cursor.seg, cursor.consumed, cursor.retries = taken.lastseg, now, 0
            group.consumed = now

            if partition.next > taken.last + 1 then
                put(pending, 'moments', scan.text, number)
            else
                pending.gone[#pending.gone + 1] = number
            end
        else
            local seconds = min(scan.seconds or log.p.lease, L.LOG_SECONDS)
            local deadline = now + (seconds > 0 and seconds or 60) * 1000

            cursor.seg, cursor.last = taken.seg, taken.last
            cursor.lastseg, cursor.ids = taken.lastseg, taken.ids
            cursor.lease, cursor.expiry = scan.lease, deadline

            scan.longest = max(scan.longest, deadline)
            scan.held[scan.served] = log.p.q .. ':' .. group.g .. ':' .. number
            put(pending, 'moments', digits[deadline], number)
        end

        local text = L.log_cursor_text(cursor)

        put(pending, 'cursors', number, text)

        if cursor.ids and #text <= CACHED_BYTES then
            if nleased >= CACHED then
                leased, nleased = {}, 0
            end

            cursor.whole_lease = scan.leases ~= nil
            leased[text], nleased = cursor, nleased + 1
        end
    end


    -- Stores the lease, or leases, of a scan.
    function L.log_hold(scan)
        if not scan.held[1] then
            return
        end

        local root, duration = scan.context.root, digits[scan.longest - scan.now]
        local leases = scan.leases or { scan.lease }
        local entries = scan.leases and scan.held or { concat(scan.held, ' ') }

        for index = 1, #entries do
            call('SET', L.log_lease(root, leases[index]), entries[index], 'PX',
                 duration)
        end
    end
end
