-- The fields of a queue descriptor that hold its keys: queue[Key.messages].
-- A key is root:LETTER:Q:G.  fifo/fifo.lua describes those of a FIFO queue.
--
-- A standard queue has these:
--
--     m     stream: undelayed and moved messages.  The fields are b, the body,
--           and optionally a, the attributes (both raw JSON), and o, the origin
--           (queue/dead.lua).
--     z     stream: delayed, grouped and keyed messages.  It is separate, so that
--           the cursor cur never skips them.
--     y     sorted set: unreceived id of z → the end of its delay, or minus its
--           group's number
--     e     hash: batch token → "receive-time id id ..."
--     b, f  sorted sets: batch token, or individually tracked id → visibility
--           deadline
--     d     hash: id → "token:count:first:last", which are the token field
--           (queue/token_field.lua), the receive count, and the first and last
--           receive times
--     o     sorted set: fair group that may deliver → its score: see Groups.BUSY.
--           Group 0 is m and the due messages without a group.
--     g     hash, in a fair queue: group → the slots that it holds, and
--           the id of a running message → its group.  In any queue, it also
--           has the fields of keyed/places.lua and groups/missed.lua.
--
-- An id is the stream id "ms-seq", with the prefix "z" in the delayed stream.
-- Ids never repeat, even if the clock goes back: a purge saves the highest one
-- as the descriptor's floor, and new ids stay above it.
--
-- Three kinds of score in f are not deadlines:
--
--     deadline - 10^14      A timed-out message that was inspected and is no
--                           dead letter: queue/dead.lua
--     score - 2 * 10^14     A dead letter that a redrive skipped:
--                           queue/redrive.lua
--     -(3 * 10^14 + group)  A parked retry: groups/parking.lua

local Key = ...

Key.messages = 'm'
Key.delayed = 'z'
Key.delays = 'y'
Key.batches = 'e'
Key.batch_deadlines = 'b'
Key.deliveries = 'd'
Key.deadlines = 'f'
Key.turns = 'o'
Key.slots = 'g'
Key.fifo_messages = 'u'
Key.groups = 'g'
Key.ready_groups = 'o'
Key.delayed_groups = 'k'
Key.group_ages = 'x'
