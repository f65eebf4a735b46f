-- The fields of a queue descriptor that hold its keys: queue[Key.messages].
-- docs/internals/queues.md describes their contents.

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
