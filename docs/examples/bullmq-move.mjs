// Moves a queue's waiting and delayed jobs from Redis, in an application that has the switch. See docs/jobs/migrate.md.
//
//     REDIS_URL=redis://… node bullmq-move.mjs QUEUE [PREFIX]

import { Queue } from "bullmq"
import { Queue as OldQueue } from "bullmq-original"

const [name, prefix = "bull"] = process.argv.slice(2)
const options = { connection: { url: process.env.REDIS_URL }, prefix }
if (!name || !options.connection.url) throw new Error("set REDIS_URL, and pass the queue's name")
if (!("settings" in await import("bullmq"))) throw new Error("install the switch first")
const [old, queue] = [new OldQueue(name, options), new Queue(name, options)]

for (const job of await old.getJobs(["waiting", "prioritized", "delayed"], 0, -1, true)) {
  if (job.parent || job.repeatJobKey) continue
  try {
    const jobId = job.opts.deduplication ? undefined : job.id
    const delay = job.delay && Math.max((job.processedOn ?? job.timestamp) + job.delay - Date.now(), 0)
    await queue.add(job.name, job.data, { ...job.opts, jobId, delay, priority: job.priority })
    await job.remove()
  } catch (error) {
    console.error(`${job.id} was not moved: ${error}`)
    process.exitCode = 1
  }
}

await old.close()
