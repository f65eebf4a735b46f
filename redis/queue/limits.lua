-- The limits of the queue engine.

local Limits = ...
local Context, Lib = require('lib.context'), require('lib.lib')
local floor, max, min = math.floor, math.max, math.min

Limits.CAP = 120000         -- messages in flight at once on a standard queue
Limits.CAP_FIFO = 20000     -- and on a FIFO queue
Limits.CROWDED = Limits.CAP / 2     -- in flight, from which every group is limited
Limits.CROWDED_GROUP = 10000        -- to this many
Limits.HOLD = 43200000      -- ms that one delivery can last
Limits.FIFO_WINDOW = 300000 -- ms in which a FIFO queue deduplicates
Limits.PACK = 100           -- messages of one batch in flight

local MAX_PAGE = 32


-- How many messages of a queue are read at once, though fewer may be needed.
function Limits.few(p)
    return max(1, min(10, floor(Context.WORK / p.limit)))
end


-- How many messages several claims may read at once.  Moved messages, and
-- those sent before an update, can exceed the queue's size limit.
function Limits.page_size(queue)
    return min(MAX_PAGE, floor(Lib.PULL / queue.limit))
end
