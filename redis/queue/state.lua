-- The fields of a queue's state hash that receives and acks work with.

local State = ...
local Keys = require('queue.keys')
local call = redis.call


-- Returns the descriptor string of a state hash, and the fields that
-- State.parse() and Fifo.open_fifo() take.  The sixth has the pause, the retry
-- policy, the settings of groups and the rate limit, and is false if the queue has
-- none.
function State.read(key)
    local fields = call('HMGET', key, 's', 'cur', 't', 'nb', 'nf', 'op')

    return fields[1], fields
end


-- State.read() for a long poll.  The seventh field lists the waiting workers.
function State.read_with_waiters(key)
    local fields = call('HMGET', key, 's', 'cur', 't', 'nb', 'nf', 'op', 'ww')

    return fields[1], fields
end


-- Returns a queue's current descriptor and those fields.
function State.reread(queue)
    local descriptor, fields = State.read(queue.hot)

    return Keys.plan(queue.root, descriptor), fields
end


-- The optional state is a table to reuse.
function State.parse(fields, state)
    state = state or { cursor = nil, next_due = nil, batched = nil, single = nil, options = nil }
    state.cursor, state.next_due, state.options = fields[2], fields[3] + 0, fields[6]
    state.batched, state.single = fields[4] == '0' and 0 or fields[4] + 0, fields[5] + 0

    return state
end
