-- What became of a queue's messages, since it was made or purged.
--
-- Nothing is counted where most messages go: what came in is told by the streams
-- of a standard queue themselves, and by the field in, which a send to a FIFO
-- queue writes with others; what is not there any more and went no other way
-- was acknowledged.  The other ways are fields of the hot hash, which are there
-- once something went that way: ex outlived its retention, dl became a dead
-- letter, dropped likewise with nowhere to go, rd was redriven or deleted by
-- id.  xt is when a message last expired (seconds); it counts only while there
-- is an ex.  dr is the same for dropped, and dt for a Pub/Sub subscription's dl.
--
-- The hash root:m has a project's totals ex, dl and dropped.  They survive
-- purges and deletions.

local Totals = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local Report, Entry = require('lib.report'), require('queue.entry')
local Delay = require('queue.delay')
local call, try, floor, max = redis.call, redis.pcall, math.floor, math.max

local EVENTS = { ex = 'has messages that expired unacknowledged',
                 dl = 'is dead-lettering messages',
                 dropped = 'is dropping undeliverable messages' }
local TIMES = { ex = 'xt', dropped = 'dr', dl = 'dt' }


-- The first three of all queues of a project that ever were.
function Totals.losses(root) return root .. ':m' end


-- Messages of a queue went that way.  Where the project's key is no hash, what
-- the call is about is done all the same.
function Totals.lose(p, way, n)
    if n == 0 then
        return
    end

    local total = call('HINCRBY', p.hot, way, n)

    if TIMES[way] and (way ~= 'dl' or p.sub) then
        call('HSET', p.hot, TIMES[way], Lib.text(floor(Context.now() / 1000)))
    end

    if way ~= 'rd' then
        Report.notice(p, EVENTS[way], Lib.text(total) .. ' so far')
        try('HINCRBY', Totals.losses(p.root), way, n)
    end
end


-- The state field of the failed attempts.  Its name has the generation.
function Totals.failures_field(queue) return 'fa' .. queue.gen end


function Totals.add_failures(queue, count)
    if count > 0 and not queue.sub then
        try('HINCRBY', queue.hot, Totals.failures_field(queue), Lib.text(count))
    end
end


-- The state field rv is "G FAILED": the failed attempts at the last redrive into the queue.
function Totals.failure_mark(queue, failed)
    return queue.gen .. ' ' .. failed
end


function Totals.note_redrive(queue)
    local failed = call('HGET', queue.hot, Totals.failures_field(queue))

    if failed then
        call('HSET', queue.hot, 'rv', Totals.failure_mark(queue, failed))
    end
end


-- How many entries a stream has, how many it had ever, and when the first one
-- was sent.
local function stream(key)
    if call('PTTL', key) == -2 then     -- there is none
        return 0, 0
    end

    local info = try('XINFO', 'STREAM', key)

    -- Without XINFO, the number of entries ever added is unknown.
    if info.err then
        local head = call('XRANGE', key, '-', '+', 'COUNT', '1')[1]

        Context.spend(Entry.size(head))

        return call('XLEN', key), nil, head and Lib.sent(head[1])
    end

    local has = Lib.by_name(info)
    local first, last = has['first-entry'], has['last-entry']

    Context.spend(Entry.size(first) + Entry.size(last))

    return has.length, has['entries-added'], first and Lib.sent(first[1])
end


-- Returns the counts sent, acknowledged, expired, dead_lettered, dropped and
-- failed_attempts; and how many messages the queue holds.  For a standard queue with
-- messages, also returns the arguments of Totals.set_ages().
function Totals.totals(p)
    local expired, dead_lettered, dropped, redriven, added, held, scheduled, failed
        = unpack(call('HMGET', p.hot, 'ex', 'dl', 'dropped', 'rd', 'in', 'n',
                      'sc', Totals.failures_field(p)))
    local totals = { expired = tonumber(expired or 0),
                     dead_lettered = tonumber(dead_lettered or 0),
                     dropped = tonumber(dropped or 0),
                     failed_attempts = tonumber(failed) or 0 }
    local first_sent, waiting_since

    if p.fifo then
        totals.sent, held = tonumber(added or held), tonumber(held)
    else
        local m, m_came, m_first = stream(p.m)
        local z, z_came, z_first = stream(p.z)

        totals.sent, held = m_came and z_came and m_came + z_came or 0, m + z
        first_sent = Lib.earlier(m_first, z_first)
        waiting_since = Lib.earlier(m_first,
                                    z_first and Delay.waiting_since(p, scheduled, z, z_first))
    end

    totals.acknowledged = max(0, totals.sent - held - totals.expired
                                 - totals.dead_lettered - totals.dropped
                                 - tonumber(redriven or 0))

    return totals, held, first_sent, waiting_since
end


-- Sets oldest_age and expires_in of counts, in seconds, or to -1 if there is no such
-- message.  A scheduled message expires by its send time, but has no age before it is due.
function Totals.set_ages(counts, queue, now, first_sent, waiting_since)
    local function age(time)
        return max(0, floor((now - time) / 1000))
    end

    counts.oldest_age = waiting_since and age(waiting_since) or -1
    counts.expires_in = first_sent and max(0, queue.ret / 1000 - age(first_sent)) or -1
end
