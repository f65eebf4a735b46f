-- What became of a queue's messages, since it was made or purged.
--
-- Nothing is counted where most messages go: what came in is told by the streams
-- of a standard queue themselves, and by the field in, which a send to a FIFO queue
-- writes with others; what is not there any more and went no other way was
-- acknowledged.  The other ways are fields of the hot hash, which are there once
-- something went that way: ex outlived its retention, dl became a dead letter,
-- dropped likewise with nowhere to go, rd was redriven or deleted by id.  xt is
-- when a message last expired (seconds); it counts only while there is an ex.

local Totals = ...
local Context = require('lib.context')
local Lib = require('lib.lib')
local Report = require('lib.report')
local Dead = require('queue.dead')
local call, try, floor, max = redis.call, redis.pcall, math.floor, math.max
local min = math.min

local EVENTS = { ex = 'has messages that expired unacknowledged',
                 dl = 'is dead-lettering messages',
                 dropped = 'is dropping undeliverable messages' }


-- The first three of all queues of a project that ever were.
function Totals.losses(root) return root .. ':m' end


-- Messages of a queue went that way.  Where the project's key is no hash, what
-- the call is about is done all the same.
function Totals.lose(p, way, n)
    if n == 0 then
        return
    end

    local total = call('HINCRBY', p.hot, way, n)

    if way == 'ex' then
        call('HSET', p.hot, 'xt', Lib.text(floor(Context.now() / 1000)))
    end

    if way ~= 'rd' then
        Report.notice(p, EVENTS[way], Lib.text(total) .. ' so far')
        try('HINCRBY', Totals.losses(p.root), way, n)
    end
end


-- How many entries a stream has, how many it had ever, and when the first one
-- was sent.
local function stream(key)
    if call('PTTL', key) == -2 then     -- there is none
        return 0, 0
    end

    local info, has = try('XINFO', 'STREAM', key), {}

    -- Without XINFO, the number of entries ever added is unknown.
    if info.err then
        local head = call('XRANGE', key, '-', '+', 'COUNT', '1')[1]

        Context.spend(Dead.entry_size(head))

        return call('XLEN', key), nil, head and Lib.sent(head[1])
    end

    for i = 1, #info, 2 do
        has[info[i]] = info[i + 1]
    end

    local first, last = has['first-entry'], has['last-entry']

    Context.spend(Dead.entry_size(first) + Dead.entry_size(last))

    return has.length, has['entries-added'], first and Lib.sent(first[1])
end


-- What came in, was acknowledged, and went the other three ways that are told;
-- how many messages are there, and of a standard queue when the first one was
-- sent, or nothing.
function Totals.totals(p)
    local h = call('HMGET', p.hot, 'ex', 'dl', 'dropped', 'rd', 'in', 'n')
    local came, there, oldest

    for i = 1, 4 do
        h[i] = tonumber(h[i] or 0)
    end

    if p.fifo then
        came, there = tonumber(h[5] or h[6]), tonumber(h[6])
    else
        local m, m_came, m_first = stream(p.m)
        local z, z_came, z_first = stream(p.z)

        there, came = m + z, m_came and z_came and m_came + z_came or 0
        oldest = m_first and z_first and min(m_first, z_first)
                 or m_first or z_first
    end

    local acknowledged = came - there - h[1] - h[2] - h[3] - h[4]

    return { came, max(0, acknowledged), h[1], h[2], h[3] }, there, oldest
end
