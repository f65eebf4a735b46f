-- Logs: what a push appends to a lane.

do
    local digits = L.log_digits

    local SPARSE = 32           -- segments, or 8 KiB of one, for each entry in
                                -- the index by time
    local BEHIND = 250          -- ms that a caller's moment may be behind, as
                                -- those are that come in crowds
    local BEHIND_TIMED = 10     -- where messages are held back for a time


    -- The numbers of a chunk's messages that were not pushed before; or nothing
    -- where that is all of them.
    local function fresh(dup, flat, n)
        local keep, k = {}, 0

        for i = 1, n do
            if not dup[flat + i] then
                k = k + 1
                keep[k] = i
            end
        end

        return k < n and keep or nil
    end


    -- The segment that has these messages of one.
    local function pick(whole, keep, stamp)
        local ids, traces, lens, payloads = {}, {}, {}, {}
        local k, sealed, producer = #keep, nil, nil

        for i = 1, k do
            local one = L.log_cut(whole, keep[i], keep[i])
            local _, _, flags, a, b, x, d, at = L.log_head(one)
            local from = at + a

            sealed, producer = flags, sub(one, at, from - 1)
            ids[i] = sub(one, from, from + b - 1)
            traces[i] = sub(one, from + b, from + b + x - 1)
            lens[i] = sub(one, from + b + x, from + b + x + d - 1)
            payloads[i] = sub(one, from + b + x + d)
        end

        traces = concat(traces, '\n')

        return L.log_segment(stamp, k, sealed, producer, concat(ids, '\n'),
                             find(traces, '[^\n]') and traces or '',
                             concat(lens, ' '), concat(payloads))
    end


    -- Returns the timestamp of an append: nginx's if it is recent, so that the
    -- segment can be stored as it is.  An overtaken append takes that of its
    -- partition, because a later one would overtake the next appends too.
    local function timestamp_of(log, append)
        local plan, now, proposed = log.p, log.c.now, append.ms
        local slack = plan.delay + plan.window > 0 and BEHIND_TIMED or BEHIND

        return max(append.lane.last, log.reg + 1,
                   proposed <= now and proposed > now - slack and proposed or now)
    end


    -- Adds the id of a one-message segment to the pending index writes.
    local function index_id(pending, partition, hash, suffix)
        local entries = pending.index
        local size = entries.n + 2

        entries[size - 1], entries[size] = hash, digits[partition.seg] .. suffix
        entries.n, partition.own = size, pending.mark
    end


    -- Adds the ids of an append's segment, by its number, to the pending index
    -- writes.  Its hashes follow position flat; keep selects among them.
    local function index_ids(append, number, suffix, flat, keep)
        local log, partition = append.log, append.lane
        local pending, hashes, offset = log.write, log.fields, partition.seg
        local count = partition.next - offset
        local joined = append.args[append.at + number * 3 - 3]

        if keep then
            local kept = {}

            for index = 1, count do
                kept[index] = hashes[flat + keep[index]]
            end

            hashes, flat, joined = kept, 0, concat(kept)
        end

        if append.run then
            L.log_run(log, pending, partition, digits[offset], suffix, joined,
                      append.ids[number * 2 - 1], append.ids[number * 2])
        else
            partition.own = pending.mark
            L.log_index(pending.index, partition.l, offset, digits[offset], count,
                        suffix, hashes, flat, joined)
        end
    end


    local function mark_changed(log, partition, timestamp)
        local pending, number = log.write, partition.l

        if partition.head == partition.next then
            L.log_put(pending, 'oldest', digits[timestamp], number)
        end

        if partition.act <= log.seen then
            log.act = log.act + 1
            partition.act = log.act
            L.log_put(pending, 'noted', digits[log.act], number)
        end

        if partition.new then
            partition.created, partition.new = timestamp, nil
            L.log_put(pending, 'lanes', partition.name, number)
        end

        partition.changed, pending.changed[#pending.changed + 1] = true, partition
    end


    -- Adds a segment of count messages to the pending writes.
    local function add_segment(log, partition, text, count, timestamp)
        local pending, offset, size = log.write, partition.next, #text
        local segments = pending.segments
        local position = #segments
        local since = partition.since + 1 + (size - size % 8192) / 8192

        L.log_will_write(log.c, size)

        if not partition.changed then
            mark_changed(log, partition, timestamp)
        end

        segments[position + 1] = partition.l .. ':' .. digits[offset]
        segments[position + 2] = text

        if since >= SPARSE then
            since = 0
            L.log_put(pending, 'times', '0',
                      format('%012.0f:%013.0f:%012.0f', partition.l, timestamp,
                             offset))
        end

        partition.seg, partition.next = offset, offset + count
        partition.since, partition.last = since, timestamp
        log.stored = log.stored + count

        if size > pending.big then
            pending.big = size
        end

        if timestamp > pending.last then
            pending.last = timestamp
        end
    end


    local function list_duplicates(duplicates, append)
        local entries = {}

        for number = 1, append.n do
            local original = duplicates[append.flat + number]

            if original then
                entries[#entries + 1] = ' ' .. (number - 1) .. ':' .. original
            end
        end

        return concat(entries)
    end


    -- Adds an append, without its duplicates, to the pending writes of its log.
    -- Returns its part of the reply.
    function L.log_append(append)
        local log, partition, args = append.log, append.lane, append.args
        local at, flat, counts = append.at, append.flat, append.counts
        local timestamp, duplicates = timestamp_of(log, append), log.dup
        local stamp, start = digits[timestamp], partition.next
        local suffix = ':' .. stamp

        for number = 1, #counts do
            local count, text, rest = counts[number], args[at + 1], args[at + 2]
            local keep = duplicates and fresh(duplicates, flat, count)
            local kept = keep and #keep or count

            if kept > 0 then
                if keep then
                    text, rest = pick(text .. rest, keep, stamp), ''
                elseif timestamp ~= append.ms
                    or (counts[2] and sub(text, 1, #suffix) ~= stamp .. ':')
                then
                    text = stamp .. sub(text, (find(text, ':', 1, true)))
                end

                add_segment(log, partition, text .. rest, kept, timestamp)

                if count == 1 and not append.run then
                    index_id(log.write, partition, args[at], suffix)
                else
                    index_ids(append, number, suffix, flat, keep)
                end
            end

            at, flat = at + 3, flat + count
        end

        return log.p.q .. ':' .. partition.l .. suffix .. ':' .. digits[start]
               .. (duplicates and list_duplicates(duplicates, append) or '')
    end


    -- The ids of a chunk, which begins with a text, in lines.
    local function ids_in(text)
        local _, _, _, a, b, _, _, from = L.log_head(text)

        return sub(text, from + a, from + a + b - 1)
    end


    -- The ids of a group's messages.
    function L.log_ids_of(g, args)
        local ids, k = {}, 0

        for c = 1, #g.counts do
            for id in gmatch(ids_in(args[g.at + c * 3 - 2]) .. '\n', '([^\n]*)\n') do
                k = k + 1
                ids[k] = id
            end
        end

        return ids
    end


    -- The id of a group's message of this number, from 1.
    function L.log_id_of(g, args, number)
        local at = g.at

        for c = 1, #g.counts do
            local n = g.counts[c]

            if number <= n then
                return L.log_items(ids_in(args[at + 1]), '\n', number, number)
            end

            number, at = number - n, at + 3
        end
    end
end
