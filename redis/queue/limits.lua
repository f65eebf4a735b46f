-- The limits of the queue engine.

local Limits = ...
local Context = require('lib.context')
local floor, max, min = math.floor, math.max, math.min

Limits.CAP = 120000         -- messages in flight at once on a standard queue
Limits.CAP_FIFO = 20000     -- and on a FIFO queue
Limits.CROWDED = Limits.CAP / 2     -- in flight, from which every group is limited
Limits.CROWDED_GROUP = 10000        -- to this many
Limits.HOLD = 43200000      -- ms that one delivery can last
Limits.PACK = 100           -- messages of one batch in flight


-- How many messages of a queue are read at once, though fewer may be needed.
function Limits.few(p)
    return max(1, min(10, floor(Context.WORK / p.limit)))
end
