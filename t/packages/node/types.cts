// t/docs/node.t compiles this file. tsc fails if an expected error is missing.

import { type Handler, type Handlers, type Job, Queue, Worker } from "ngx-queues"

interface Emails { welcome: { userId: number }, digest: null }

const emails = new Queue<Emails>("emails", { schedules: [{ name: "digest", cron: "0 7 * * *" }] })
const videos = new Queue<{ encode: string }>("videos")
const untyped = new Queue("untyped")
const handlers: Handlers<Emails> = { welcome: { run: (job) => job.data.userId.toFixed(), attempts: 3 }, digest() {} }

emails.send("welcome", { userId: 7 }, { deliverAt: new Date() })
emails.sendMany([{ name: "digest" }, { name: "welcome", data: { userId: 7 }, priority: 1 }])
untyped.send("anything")
untyped.sendMany([{ name: "anything", data: 1 }])
const workers: Worker[] = [
  new Worker(untyped, { anything: (job) => job.data.field }),
  new Worker([emails, videos], { ...handlers, encode: (job) => job.data.trim() }),
  new Worker([{ queue: emails, weight: 4 }, { queue: videos, weight: 1 }], { ...handlers, encode(job: Job<string>) {} }),
]

// @ts-expect-error: an unknown name
emails.send("welcom", { userId: 7 })
// @ts-expect-error: missing data
emails.send("welcome")
// @ts-expect-error: another job's data
emails.sendMany([{ name: "digest", data: { userId: 7 } }])
// @ts-expect-error: an unknown option
emails.send("digest", null, { delay: 1 })
// @ts-expect-error: a field that is not sent
new Worker(emails, { ...handlers, welcome: (job) => job.data.address })
// @ts-expect-error: a handler for other data
new Worker(videos, { encode: { run(job: Job<number>) {} } })
// @ts-expect-error: a missing handler
new Worker([emails, videos], handlers)
// @ts-expect-error: weights keep the types
new Worker([{ queue: videos, weight: 1 }], { encode: (job) => job.data.toFixed() })

emails.send("digest", null, { retryDelaysSeconds: [10, 120], timeoutSeconds: 5 })
emails.sendMany([], { batchSize: 100 })
emails.result("id", { signal: AbortSignal.timeout(1000) })
new Worker(untyped, { "*": (job) => job.data.field + job.queue.length + Date.parse(job.sentAt) })
new Worker(emails, { "*": (job) => job.name === "welcome" && job.data.userId.toFixed() })
new Worker([emails, videos], { encode: (job) => job.data.trim(), "*": { run: (job) => job.name.length, attempts: 3 } })
new Worker(emails, { ...handlers, "*"(job: Job) {} }, { onError: (error, job) => job.outcome === "retrying" })

const jobOfATest: Job<null> = {
  id: "1", name: "digest", data: null, attributes: {}, attempt: 1, isLastAttempt: false, signal: AbortSignal.abort(), progress() {},
}
const callHandler = (handler: Handler) => typeof handler === "function" && handler(jobOfATest)
const untypedHandlers: Handlers = {}
new Worker(untyped, untypedHandlers)

// @ts-expect-error: the name has not narrowed the data
new Worker(emails, { "*": (job) => job.data.userId })
// @ts-expect-error: an unknown name beside "*"
new Worker(emails, { welcom() {}, "*"() {} })
// @ts-expect-error: an unknown outcome
new Worker(emails, handlers, { onError: (error, job) => job.outcome === "failed" })
