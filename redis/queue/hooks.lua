-- Functions of higher layers that the queue engine and push call.  The module
-- named above each group sets them and documents them.  All modules run before
-- the first handler, so no hook is still false when it is called.

local Hooks = ...

-- push/subscription.lua: deleting a queue deletes its push subscription, and
-- run-now ends its backoff.
Hooks.subscription_of, Hooks.unsubscribe, Hooks.end_backoff = false, false, false

-- pubsub/forward.lua: a subscription's dead letters go to a topic.
Hooks.dead_letter_topic, Hooks.forward, Hooks.forward_fifo = false, false, false

-- pubsub/ordering.lua: ordering keys have their own rules for redelivery.
Hooks.keep_order, Hooks.lapse_ack, Hooks.ordered_ack = false, false, false

-- pubsub/pull.lua: receiving from a subscription.
Hooks.ordered_pull_size, Hooks.receive_sub, Hooks.note_use = false, false, false

-- pubsub/restore.lua: rebuilding a subscription's lost state hash.
Hooks.restore_sub = false
