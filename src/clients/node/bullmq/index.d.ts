import type { QueueSettings } from "../index.js"

// The classes keep the types of the application's BullMQ.
export { FlowProducer, Job, Queue, QueueEvents, Worker } from "bullmq"

/** By BullMQ's queue name, without its prefix. `"*"` has the defaults of all queues. Set an entry before you create that `Queue` or `Worker`. */
export const settings: Record<string, QueueSettings | undefined>
