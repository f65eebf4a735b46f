// Each method, field, option and event in BullMQ's type declarations works, throws with its name, warns, or is a listed difference.
// A method, option or event counts as working if another test of this folder uses it.

import assert from "node:assert/strict"
import { readFileSync, writeFileSync } from "node:fs"
import { it } from "node:test"
import { require } from "../node/helpers.mjs"
import { BULLMQ, differences, logged, ours, setUp } from "./helpers.mjs"

const ts = require(process.env.TYPESCRIPT)
const index = require.resolve(`${BULLMQ}/dist/esm/index.d.ts`)
const program = ts.createProgram([index], { types: [], lib: ["lib.es5.d.ts"], moduleResolution: ts.ModuleResolutionKind.Node10 })
const checker = program.getTypeChecker()
const exported = new Map(checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(index))).map((symbol) => [symbol.name, symbol]))
const tests = ["scenarios", "queue", "worker"].map((name) => readFileSync(new URL(`${name}.mjs`, import.meta.url), "utf8")).join()

const REDIS_TUNING = ["blockingConnection", "drainDelay", "lockRenewTime", "maximumRateLimitDelay", "runRetryDelay", "skipMetasUpdate",
  "skipStalledCheck", "skipVersionCheck", "skipWaitingForReady", "stalledInterval", "streams"]
// Outside flows, they are undefined in BullMQ too.
const FLOW_FIELDS = ["deferredFailure", "parent", "parentKey"]

const isListed = (name) => Object.values(differences).some((row) => row.includes(`\`${name}\``))

function membersOf(typeName, isStatic) {
  const symbol = exported.get(typeName)
  const members = (isStatic ? checker.getTypeOfSymbol(symbol) : checker.getDeclaredTypeOfSymbol(symbol)).getProperties()
    .map(({ name, declarations }) => ({ name, node: declarations?.[0] }))
    .filter(({ node }) => node?.getSourceFile().fileName.includes("/bullmq/") && !(ts.getCombinedModifierFlags(node) & ts.ModifierFlags.NonPublicAccessibilityModifier))
  assert.ok(isStatic || members.length > 1, `${typeName} has members`)
  return members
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
    return hasName(error.message) && error.message.includes("does not support") ? how : undefined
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
  ["AdvancedOptions", "", ({ open }, settings) => open({ settings })],
  ["JobsOptions", "deduplication", ({ queue }, options) => queue.add("a", 1, options)],
  ["BackoffOptions", "", ({ queue }, backoff) => queue.add("a", 1, { backoff })],
  ["DeduplicationOptions", "id", ({ queue }, options) => queue.add("a", 1, { deduplication: { id: "a", ...options } })],
  ["RepeatOptions", "pattern every tz", ({ queue }, options) => queue.upsertJobScheduler("a", { pattern: "@daily", ...options })],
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
  for (const name of ["FlowProducer", "Job", "JobScheduler", "QueueEvents", "QueueEventsProducer", "withBackend"]) {
    assert.ok(exported.has(name))
    assert.throws(() => new class extends ours[name] {}(), new RegExp(`does not support.* ${name}\\b`))
  }
  assert.throws(() => new ours.Queue("a").client, /property "client"/)
  assert.match(logged.join(), /updateData\(\)/)
  assert.throws(() => new ours.Worker("a", "processor.js"), /sandboxed/)
})
