// Each method, field, option and event in the type declarations of BullMQ 5 and 6 works, throws and logs its name, warns, or is a listed difference.
// A method, option or event counts as working if another test of this folder uses it.

import assert from "node:assert/strict"
import { spawnSync } from "node:child_process"
import { mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { it } from "node:test"
import { fileURLToPath } from "node:url"
import { require } from "../node/helpers.mjs"
import { BULLMQ, REFERENCES, differences, logged, manual, ours, setUp } from "./helpers.mjs"

const ts = require(process.env.TYPESCRIPT)
const index = require.resolve(`${BULLMQ}/dist/esm/index.d.ts`)
const indexes = Object.values(REFERENCES).map((folder) => require.resolve(`${folder}/dist/esm/index.d.ts`))
const program = ts.createProgram(indexes, { types: [], lib: ["lib.es5.d.ts"], moduleResolution: ts.ModuleResolutionKind.Node10 })
const checker = program.getTypeChecker()
const exported = indexes.flatMap((file) => checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file))))
const tests = ["scenarios", "queue", "schedulers", "worker"].map((name) => readFileSync(new URL(`${name}.mjs`, import.meta.url), "utf8")).join()

const REDIS_TUNING = ["blockingConnection", "drainDelay", "lockRenewTime", "maximumRateLimitDelay", "runRetryDelay", "skipMetasUpdate",
  "skipStalledCheck", "skipVersionCheck", "skipWaitingForReady", "stalledInterval", "streams"]
// Outside flows, they are undefined in BullMQ too.
const FLOW_FIELDS = ["deferredFailure", "parent", "parentKey"]

const isListed = (name) => Object.values(differences).some((row) => row.includes(`\`${name}\``))

function membersOf(typeName, isStatic) {
  const members = exported.filter(({ name }) => name === typeName)
    .flatMap((symbol) => (isStatic ? checker.getTypeOfSymbol(symbol) : checker.getDeclaredTypeOfSymbol(symbol)).getProperties())
    .map(({ name, declarations }) => ({ name, node: declarations?.[0] }))
    .filter(({ node }) => /\/(bullmq5?|cron-parser)\//.test(node?.getSourceFile().fileName) && !(ts.getCombinedModifierFlags(node) & ts.ModifierFlags.NonPublicAccessibilityModifier))
  assert.ok(isStatic || members.length > 1, `${typeName} has members`)
  return new Map(members.map((member) => [member.name, member])).values()
}

/** Resolves with how the call names `name`: "throws", "rejects", "warns" or undefined. */
async function reactionTo(name, call) {
  const hasName = (text) => new RegExp(`[ ."]${name}[(".]`).test(text)
  let how = "throws"
  const earlier = logged.length
  try {
    const result = call()
    how = "rejects"
    await result
  } catch (error) {
    return hasName(error.message) && error.message.includes("does not support") && logged.includes(`ngx-queues: ${error.message}`) ? how : undefined
  }
  return logged.slice(earlier).some(hasName) ? "warns" : undefined
}

for (const typeName of ["Queue", "Worker", "Job"]) {
  it(`the members of ${typeName}`, async (test) => {
    const { queue, work } = setUp(test)
    const instance = { Queue: queue, Worker: work(() => {}, { autorun: false }), Job: await queue.add("a") }[typeName]
    const unaccounted = []
    for (const [object, isStatic] of [[instance, false], [ours[typeName], true]]) {
      for (const { name, node } of membersOf(typeName, isStatic)) {
        if (!ts.isMethodDeclaration(node)) {
          if (!(name in object || isListed(name) || FLOW_FIELDS.includes(name))) unaccounted.push(name)
        } else if (!(name in object && (tests.includes(`.${name}(`) || ["emit", "off", "once"].includes(name)))) {
          const allowed = ["warns", node.type.getText().startsWith("Promise") ? "rejects" : "throws"]
          if (!allowed.includes(await reactionTo(name, () => object[name]()))) unaccounted.push(name)
        }
      }
    }
    assert.deepEqual(unaccounted, [])
  })
}

for (const [typeName, working, use] of [
  ["QueueOptions", "defaultJobOptions", ({ open }, options) => open(options)],
  ["WorkerOptions", "autorun concurrency lockDuration maxStalledCount name", ({ work }, options) => work(() => {}, { ...options, autorun: false })],
  ["RateLimiterOptions", "max duration", ({ work }, limiter) => work(() => {}, { limiter, autorun: false })],
  ["AdvancedOptions", "backoffStrategy", ({ open }, settings) => open({ settings })],
  ["JobsOptions", "deduplication", ({ queue }, options) => queue.add("a", 1, options)],
  ["BackoffOptions", "type", ({ queue }, backoff) => queue.add("a", 1, { backoff })],
  ["DeduplicationOptions", "id", ({ queue }, options) => queue.add("a", 1, { deduplication: { id: "a", ...options } })],
  ["RepeatOptions", "pattern every tz key utc", ({ queue }, options) => queue.upsertJobScheduler("a", { pattern: "@daily", ...options })],
]) {
  it(typeName, async (test) => {
    const context = setUp(test)
    const unaccounted = []
    for (const { name } of membersOf(typeName)) {
      if (working.split(" ").includes(name) ? tests.includes(`${name}:`) : REDIS_TUNING.includes(name) || isListed(name)) continue
      if (!await reactionTo(name, () => use(context, { [name]: { any: 1 } }))) unaccounted.push(name)
    }
    assert.deepEqual(unaccounted, [])
  })
}

it("options that tune Redis cause no warning", (test) => {
  const { open, work } = setUp(test)
  const options = { ...Object.fromEntries(REDIS_TUNING.map((name) => [name, 1])), prefix: "a", settings: {} }
  const earlier = logged.length
  open(options)
  work(() => {}, { ...options, autorun: false })
  assert.deepEqual(logged.slice(earlier), [])
})

for (const [typeName, emitted] of [["Queue", "error"], ["Worker", "active closed closing completed error failed paused progress ready resumed"]]) {
  it(`the events of ${typeName}`, async (test) => {
    const { queue, work } = setUp(test)
    const emitter = typeName === "Queue" ? queue : work(() => {}, { autorun: false })
    const silent = []
    for (const { name } of membersOf(`${typeName}Listener`)) {
      if (!await reactionTo(name, () => emitter.on(name, () => {}))) silent.push(name)
      assert.equal(await reactionTo(name, () => emitter.on(name, () => {})), undefined, "it warns once")
    }
    assert.equal(silent.sort().join(" "), emitted)
  })
}

it("the module and the switch have BullMQ's types", () => {
  const file = `${process.env.TMPDIR}/typed.mts`
  writeFileSync(file, `
    import { Queue, settings } from "ngx-queues/bullmq"
    settings["mail"] = { priorities: true }
    settings["mail"] = { priority: true }
    new Queue<{ to: string }>("mail").add("a", { to: "b" })
    new Queue<{ to: string }>("mail").add("a", { to: 1 })`)
  const typed = ts.createProgram([file], { ...program.getCompilerOptions(), strict: true, paths: {
    "ngx-queues/bullmq": [require.resolve("../../../src/clients/node/bullmq/index.d.ts")],
    "bullmq": [require.resolve("../../../docs/examples/bullmq-switch/index.d.ts")],
    "bullmq-original": [index],
  } })
  const source = typed.getSourceFile(file)
  assert.deepEqual(typed.getSemanticDiagnostics(source).map(({ start }) => source.getLineAndCharacterOfPosition(start).line), [3, 5])
})

it("what would stay on Redis throws", () => {
  for (const name of ["FlowProducer", "Job", "JobScheduler", "QueueEvents", "QueueEventsProducer", "QueueGetters", "Repeat", "withBackend"]) {
    assert.ok(exported.some((symbol) => symbol.name === name))
    assert.throws(() => new class extends ours[name] {}(), new RegExp(`does not support.* ${name}\\b`))
  }
  assert.throws(() => new ours.Queue("a").client, /property "client"/)
  assert.match(logged.join(), /updateData\(\)/)
  assert.throws(() => new ours.Worker("a", "processor.js"), /sandboxed/)
})

it("the manual's script finds unsupported calls, but neither supported ones nor dependencies", () => {
  const unsupported = ['new QueueEvents("a")', "@InjectFlowProducer()", "throw new DelayedError()", "useWorkerThreads: true", "sent.waitUntilFinished(events)",
    "worker.getNextJob(token)", "job.moveToDelayed(1)", "job?.updateData({})", "delayedJob.promote()", "mail.setGlobalConcurrency(1)", "mail.obliterate()",
    "await this.mailQueue.client", "queue.getMetrics()", 'redis.keys("bull:*")', "lifo: true", "deduplication: { id, ttl: 5 }", "repeat: { every: 1000, limit: 3 }",
    "repeat: {", "sizeLimit: 9"]
  const supported = ['queue.add("a", 1, { repeat: { every: 1000 } })', "job.changeDelay(1)", "queue.getRepeatableJobs()", "deduplication: { id }",
    "throw new UnrecoverableError()", "database.client", "form.updateData()"]
  const cwd = `${process.env.TMPDIR}/application`
  mkdirSync(`${cwd}/node_modules`, { recursive: true })
  for (const file of ["jobs.ts", "node_modules/index.js"]) writeFileSync(`${cwd}/${file}`, [...unsupported, ...supported].join("\n"))
  const env = { ...process.env, package: fileURLToPath(new URL("../../../src/clients/node", import.meta.url)) }
  const check = (more = "") => {
    const { status, stdout } = spawnSync("sh", ["-c", /^sh .*bullmq-check.*/m.exec(manual)[0] + more], { cwd, env, encoding: "utf8" })
    return [status, stdout]
  }
  assert.deepEqual(check(), [1, unsupported.map((line, index) => `./jobs.ts:${index + 1}:${line}\n`).join("")])
  assert.deepEqual(check(" src"), [2, ""])
  writeFileSync(`${cwd}/jobs.ts`, supported.join("\n"))
  assert.match(check().join(), /^0,Found no /)
})
