// Every form that edits something. Each field is changed alone and then emptied, while the API changes the other settings or the same one.

import { dialog, eventually, inDialog, within } from "./browser.mjs"
import { checkWidths } from "./explanations.mjs"
import { PHONE } from "./problems.mjs"
import { callersOf } from "./source.mjs"
import { press } from "./triage.mjs"

// Settings are flat here: { "rateLimit.burst": 2 }. null means absent.

const flat = (value, path = "") => (value?.constructor === Object
  ? Object.assign({}, ...Object.entries(value).map(([name, member]) => flat(member, path ? `${path}.${name}` : name)))
  : value === null ? {} : { [path]: value })

function nested(settings) {
  const root = {}
  for (const [path, value] of Object.entries(settings)) {
    const names = path.split(".")
    names.slice(0, -1).reduce((parent, name) => (parent[name] ??= {}), root)[names.at(-1)] = value
  }
  return root
}

const without = (object, ...names) => Object.fromEntries(Object.entries(object).filter(([name]) => !names.includes(name)))
const overlaps = (a, b) => a === b || a.startsWith(`${b}.`) || b.startsWith(`${a}.`)
const settingOf = (path) => /^((target|pushConfig|options)\.)?\w+/.exec(path)[0].replace("headerNames", "headers").replace(/^target\.(kind|name)$/, "target.url")
const writes = (changes, path) => Object.keys(changes).some((changed) => overlaps(settingOf(path), settingOf(changed)))
const sorted = (settings) => Object.entries(settings).sort(([a], [b]) => (a < b ? -1 : 1))

const applied = (settings, changes) => ({
  ...Object.fromEntries(Object.entries(settings).filter(([path]) => !Object.keys(changes).some((changed) => overlaps(path, changed)))), ...flat(changes),
})

// A form has these members:
//   settings  path → [its value when the form opens, the value that the API sets meanwhile]
//   create    replaces the resource before each trial; clear removes what the settings leave
//   removals  setting → the update that removes it or turns it off
//   fields    label → trials, each [input, the settings that it changes]. An input is a text, an option, a checkbox's state or a function.

const REJECTED = null
const validTrial = (trials) => trials.find(([, changes]) => changes !== REJECTED)
const required = ["", REJECTED]
const number = (path, value, empty) => [[String(value), { [path]: value }], empty === undefined ? required : ["", { [path]: empty }]]

const addPair = (what, name, value) => async (page) => {
  await inDialog(page, `Add ${what.toLowerCase()}`).click()
  await dialog(page).getByLabel(`${what} name`).last().fill(name)
  await dialog(page).getByLabel(`${what} value`).last().fill(value)
}

const nulls = (...names) => Object.fromEntries(names.map((name) => [name, { [name]: null }]))

const LABELS = { "labels.team": ["a", "b"], "labels.added": [null, "meanwhile"] }
const LABEL_TRIALS = [[addPair("Label", "mine", "x"), { "labels.mine": "x" }], [(page) => inDialog(page, "Remove").click(), { "labels.team": null }]]

const rateSettings = (unit) => ({ [`rateLimit.${unit}`]: [7, 8], "rateLimit.periodSeconds": [90, 91], "rateLimit.burst": [2, 3] })
const rateTrials = (unit) => ({
  "Rate limit": [["9", { [`rateLimit.${unit}`]: 9 }], ["", { rateLimit: null }]],
  "Rate period (seconds)": number("rateLimit.periodSeconds", 92),
  Burst: number("rateLimit.burst", 4),
})

async function editQueue(t) {
  const dead = []
  for (const name of ["dead-a", "dead-b", "dead-c", "edited"]) dead.push((await t.api("POST", "/queues", { name })).queueId)
  const queue = (name) => ({
    route: `#/queues/${name}`, open: (page) => press(page, "Edit settings"), write: (settings) => t.api("PATCH", `/queues/${name}`, settings),
    async read() {
      const { deadLettersOnExpiry, ...rest } = without(await t.api("GET", `/queues/${name}`), "updatedAt", "counts")
      return { ...rest, redrivePolicy: rest.redrivePolicy ? { ...rest.redrivePolicy, onExpiry: deadLettersOnExpiry ? "deadLetter" : "delete" } : null }
    },
  })
  const noFinished = { finishedRetentionSeconds: 0, finishedBodies: false }
  const noWindow = { deduplicationWindowSeconds: 0, contentBasedDeduplication: false }
  const notFair = { fairGroups: false, maxInFlightPerGroup: 0 }
  const form = {
    ...queue("edited"),
    removals: {
      ...Object.fromEntries(["receiveWaitSeconds", "delaySeconds", "maxBacklog"].map((name) => [name, { [name]: 0 }])),
      ...Object.fromEntries([noFinished, noWindow, notFair].flatMap((off) => Object.keys(off).map((name) => [name, off]))),
      ...nulls("retryPolicy", "rateLimit", "redrivePolicy"),
    },
    settings: {
      visibilityTimeoutSeconds: [31, 32], receiveWaitSeconds: [1, 2], retentionSeconds: [7000, 7001], delaySeconds: [1, 2], maxMessageBytes: [2000, 2001],
      maxBacklog: [100, 101], deduplicationWindowSeconds: [60, 61], finishedRetentionSeconds: [600, 601], finishedBodies: [true, false],
      contentBasedDeduplication: [true, false], fairGroups: [true, true], maxInFlightPerGroup: [2, 3], priorities: [false, true],
      "retryPolicy.delaysSeconds": [[5], [6]], ...rateSettings("messages"),
      "redrivePolicy.deadLetterQueueId": [dead[0], dead[1]], "redrivePolicy.maxReceiveCount": [3, 4], "redrivePolicy.onExpiry": ["deadLetter", "delete"],
    },
    fields: {
      "Visibility timeout (seconds)": number("visibilityTimeoutSeconds", 33),
      "Receive wait time (seconds)": number("receiveWaitSeconds", 3, 0),
      "Retention (seconds)": number("retentionSeconds", 7002),
      "Delay (seconds)": number("delaySeconds", 3, 0),
      "Max message size (bytes)": number("maxMessageBytes", 2002),
      "Max backlog (messages)": number("maxBacklog", 102, 0),
      "Deduplication window (seconds)": [["62", { deduplicationWindowSeconds: 62 }], ["", { deduplicationWindowSeconds: 0, contentBasedDeduplication: false }]],
      "Keep finished jobs (seconds)": [["602", { finishedRetentionSeconds: 602 }], ["", { finishedRetentionSeconds: 0, finishedBodies: false }, "asks"]],
      "Keep bodies of finished jobs": [[false, { finishedBodies: false }]],
      "Content-based deduplication": [[false, { contentBasedDeduplication: false }]],
      "Fair groups": [[false, { fairGroups: false, maxInFlightPerGroup: 0 }]],
      "Max in flight per group (messages)": number("maxInFlightPerGroup", 4, 0),
      Priorities: [[true, { priorities: true }]],
      "Retry delays": [["7s, 1m", { "retryPolicy.delaysSeconds": [7, 60] }], ["", { retryPolicy: null }]],
      ...rateTrials("messages"),
      "Dead-letter queue": [["dead-c", { "redrivePolicy.deadLetterQueueId": dead[2] }], ["", { redrivePolicy: null }]],
      "Max receive count": number("redrivePolicy.maxReceiveCount", 6),
      "On expiry": [["delete", { "redrivePolicy.onExpiry": "delete" }]],
    },
  }

  // The retry delays decide what such a queue does on expiry, until the Queues API sets its redrive policy. So each trial needs a new one.
  const sqs = (action, parameters) => t.ask("POST", `/sqs/${t.project}/`, parameters, { "X-Amz-Target": `AmazonSQS.${action}`, "Content-Type": "application/x-amz-json-1.0" })
  const ofSqs = (name, settings, fields) => ({
    ...form, ...queue(name), settings: { ...without(form.settings, "redrivePolicy.onExpiry"), ...settings }, fields,
    async create() {
      await t.api("DELETE", `/queues/${name}`).catch(() => {})
      await sqs("CreateQueue", { QueueName: name })
    },
    async write({ redrivePolicy, ...rest }) {
      if (Object.keys(rest).length) await t.api("PATCH", `/queues/${name}`, rest)
      if (redrivePolicy === undefined) return
      const deadName = ["dead-a", "dead-b"][dead.indexOf(redrivePolicy?.deadLetterQueueId)]
      const policy = redrivePolicy && { deadLetterTargetArn: `arn:aws:sqs:us-east-1:000000000000:${deadName}`, maxReceiveCount: redrivePolicy.maxReceiveCount }
      await sqs("SetQueueAttributes", { QueueUrl: name, Attributes: { RedrivePolicy: policy ? JSON.stringify(policy) : "" } })
    },
  })
  return [form, ofSqs("sqs-retried", {}, form.fields), ofSqs("sqs-plain", { "retryPolicy.delaysSeconds": [null, null] }, {
    "Retry delays": [["7", { "retryPolicy.delaysSeconds": [7] }]],
    "Dead-letter queue": form.fields["Dead-letter queue"],
    "Max receive count": form.fields["Max receive count"],
    "On expiry": [["deadLetter", { "redrivePolicy.onExpiry": "deadLetter" }]],
  })]
}

// Two subscriptions show all fields: one of a URL, and one of a location with stored headers.

async function editSubscription(t) {
  async function subscribed(name, target, more) {
    await t.api("POST", "/queues", { name })
    const path = `/subscriptions/${(await t.api("POST", "/subscriptions", { queueId: name, target })).subscription}`
    return {
      route: `#/queues/${name}`, open: (page) => press(within(page, "Subscription"), "Edit…"),
      read: async () => without(await t.api("GET", path), "updatedAt"), write: (settings) => t.api("PATCH", path, settings), ...more,
    }
  }
  const url = "https://hooks.example.com"
  return [await subscribed("to-url", { url }, {
    clear: async () => t.api("PATCH", `/subscriptions/${(await t.api("GET", "/subscriptions?queue=to-url")).subscriptions[0].subscription}`, { target: { headers: {} } }),
    removals: {
      ...nulls("retryPolicy", "rateLimit"), "target.url": { target: { name: "hook" } }, batchSize: { target: { format: "raw" } },
      "target.headers": { target: { headers: { "X-Theirs": "1" } } },
    },
    settings: {
      "target.url": [`${url}/a`, `${url}/b`], "target.format": ["batch", "batch"], "target.timeoutSeconds": [10, 11], batchSize: [5, 6], maxConcurrency: [5, 6],
      "retryPolicy.delaysSeconds": [[5], [6]], "retryPolicy.pauseOn": [[410], [411]], "retryPolicy.pauseAfterSeconds": [600, 601],
      "retryPolicy.acknowledgeOn": [[302], [303]], ...rateSettings("requests"),
    },
    fields: {
      "Deliver to": [["location", REJECTED], [async (page) => {
        await dialog(page).getByLabel("Deliver to").selectOption("location")
        await dialog(page).getByLabel("Location name").fill("other")
      }, { "target.kind": "location", "target.name": "other", "target.url": null }]],
      Endpoint: [[`${url}/c`, { "target.url": `${url}/c` }], required],
      Format: [["raw", { "target.format": "raw", batchSize: 1 }]],
      "Timeout (seconds)": number("target.timeoutSeconds", 12),
      "Batch size": number("batchSize", 7),
      "Max concurrency": number("maxConcurrency", 7),
      "Retry delays": [["7", { "retryPolicy.delaysSeconds": [7] }], required],
      "Pause on": [["412", { "retryPolicy.pauseOn": [412] }], ["", { "retryPolicy.pauseOn": null }]],
      "Pause after (seconds)": number("retryPolicy.pauseAfterSeconds", 602, null),
      "Acknowledge on": [["304", { "retryPolicy.acknowledgeOn": [304] }], ["", { "retryPolicy.acknowledgeOn": null }]],
      ...rateTrials("requests"),
      Headers: [[addPair("Header", "X-Mine", "1"), { "target.headerNames": ["X-Mine"] }]],
    },
  }), await subscribed("to-location", { name: "hook" }, {
    removals: { "target.headers": { target: { headers: { "X-Theirs": "1" } } }, "target.url": { target: { url, headers: {} } } },
    settings: { "target.name": ["hook", "hook"], "target.headers.X-Stored": ["1", "1"], maxConcurrency: [5, 6] },
    fields: {
      "Keep the stored headers": [[false, { "target.headerNames": null }]],
      "Location name": [required, [async (page) => {
        await dialog(page).getByLabel("Location name").fill("other")
        await dialog(page).getByLabel("Keep the stored headers").uncheck()
      }, { "target.name": "other", "target.headerNames": null }]],
    },
  })]
}

async function editLog(t) {
  const option = (name, ...values) => number(`options.${name}`, ...values)
  const queue = t.project
  await t.queen("POST", "/configure", { queue })
  return {
    route: `#/logs/${queue}`, open: (page) => press(page, "Edit options"),
    read: () => t.queen("GET", `/resources/queues/${queue}?limit=1`), write: (settings) => t.queen("POST", "/configure", { queue, ...settings }),
    removals: {
      namespace: { namespace: "" }, task: { task: "" },
      ...Object.fromEntries(["delayedProcessing", "windowBuffer", "dedupWindowSeconds", "maxWaitTimeSeconds", "retentionSeconds", "completedRetentionSeconds"]
        .map((name) => [`options.${name}`, { options: { [name]: 0 } }])),
    },
    settings: {
      namespace: ["a", "b"], task: ["a", "b"], ...Object.fromEntries(Object.entries({
        leaseTime: [70, 71], retryLimit: [5, 6], delayedProcessing: [1, 2], windowBuffer: [1, 2], dedupWindowSeconds: [60, 61], maxWaitTimeSeconds: [600, 601],
        retentionEnabled: [true, true], retentionSeconds: [600, 601], completedRetentionSeconds: [600, 601], encryptionEnabled: [false, true],
        deadLetterQueue: [true, false], dlqAfterMaxRetries: [true, false], priority: [1, 2],
      }).map(([name, values]) => [`options.${name}`, values])),
    },
    fields: {
      Namespace: [["c", { namespace: "c" }], ["", { namespace: "" }]],
      Task: [["c", { task: "c" }], ["", { task: "" }]],
      "Lease time (seconds)": option("leaseTime", 72),
      "Retry limit": option("retryLimit", 7),
      "Delay (seconds)": option("delayedProcessing", 3, 0),
      "Window buffer (seconds)": option("windowBuffer", 3, 0),
      "Deduplication window (seconds)": option("dedupWindowSeconds", 62, 0),
      "Max wait time (seconds)": option("maxWaitTimeSeconds", 602, 0),
      "Enable retention": [[false, { "options.retentionEnabled": false }]],
      "Retention (seconds)": option("retentionSeconds", 602, 0),
      "Completed retention (seconds)": option("completedRetentionSeconds", 602, 0),
      "Keep dead letters": [[false, { "options.deadLetterQueue": false, "options.dlqAfterMaxRetries": false }]],
      "Encrypt payloads at rest": [[true, { "options.encryptionEnabled": true }]],
    },
  }
}

const pubsubResource = (t, what, route, name) => ({
  route: `#/${route}/${name}`, open: (page) => press(page, "Edit settings"), read: () => t.pubsub("GET", `/${what}s/${name}`),
  write: (settings) => t.pubsub("PATCH", `/${what}s/${name}`, { [what]: settings, updateMask: Object.keys(settings).join() }),
})

const seconds = (path, value, empty) => [[String(value), { [path]: `${value}s` }], empty ?? required]

async function editTopic(t) {
  await t.pubsub("PUT", "/topics/edited", {})
  return {
    ...pubsubResource(t, "topic", "topics", "edited"),
    removals: nulls("messageRetentionDuration", "labels"),
    settings: { messageRetentionDuration: ["700s", "701s"], ...LABELS },
    fields: { "Message retention (seconds)": seconds("messageRetentionDuration", 702, ["", { messageRetentionDuration: null }, "asks"]), Labels: LABEL_TRIALS },
  }
}

async function editSub(t) {
  const topic = (name) => `projects/${t.project}/topics/${name}`
  const url = "https://hooks.example.com"
  for (const name of ["source", "dead-a", "dead-b", "dead-c"]) await t.pubsub("PUT", `/topics/${name}`, {})
  for (const name of ["pushed", "pulled"]) await t.pubsub("PUT", `/subscriptions/${name}`, { topic: topic("source") })
  return [{
    ...pubsubResource(t, "subscription", "subs", "pushed"),
    removals: {
      ...nulls("retryPolicy", "deadLetterPolicy", "labels", "retainAckedMessages"), expirationPolicy: { expirationPolicy: {} },
      ...Object.fromEntries(["pushEndpoint", "noWrapper", "oidcToken"].map((name) => [`pushConfig.${name}`, { pushConfig: {} }])),
    },
    settings: {
      "pushConfig.pushEndpoint": [`${url}/a`, `${url}/b`], "pushConfig.oidcToken.serviceAccountEmail": ["a@example.com", "b@example.com"],
      "pushConfig.oidcToken.audience": ["a", "b"], ackDeadlineSeconds: [20, 21], messageRetentionDuration: ["700s", "701s"], "expirationPolicy.ttl": ["90000s", "90001s"],
      "retryPolicy.minimumBackoff": ["1s", "2s"], "retryPolicy.maximumBackoff": ["50s", "51s"], retainAckedMessages: [true, true],
      "deadLetterPolicy.deadLetterTopic": [topic("dead-a"), topic("dead-b")], "deadLetterPolicy.maxDeliveryAttempts": [6, 7], ...LABELS,
    },
    fields: {
      Endpoint: [[`${url}/c`, { "pushConfig.pushEndpoint": `${url}/c` }], ["", { pushConfig: null }]],
      "Payload format": [["headers", { "pushConfig.noWrapper.writeMetadata": true }]],
      "OIDC service account": [["c@example.com", { "pushConfig.oidcToken.serviceAccountEmail": "c@example.com" }], required],
      "OIDC audience": [["c", { "pushConfig.oidcToken.audience": "c" }], ["", { "pushConfig.oidcToken.audience": null }]],
      "Ack deadline (seconds)": [...number("ackDeadlineSeconds", 22), ["0", REJECTED]],
      "Retention (seconds)": seconds("messageRetentionDuration", 702),
      "Expires after (seconds)": seconds("expirationPolicy.ttl", 90002, ["", { expirationPolicy: null }]),
      "Minimum backoff (seconds)": seconds("retryPolicy.minimumBackoff", 3),
      "Maximum backoff (seconds)": seconds("retryPolicy.maximumBackoff", 52),
      "Retain acknowledged messages": [[false, { retainAckedMessages: null }, "asks"]],
      "Dead-letter topic": [["dead-c", { "deadLetterPolicy.deadLetterTopic": topic("dead-c") }], ["", { deadLetterPolicy: null }]],
      "Max delivery attempts": [...number("deadLetterPolicy.maxDeliveryAttempts", 8), ["0", REJECTED]],
      Labels: LABEL_TRIALS,
    },
  }, {
    ...pubsubResource(t, "subscription", "subs", "pulled"),
    settings: { ackDeadlineSeconds: [20, 21] },
    fields: { "Exactly once": [[true, { enableExactlyOnceDelivery: true }]] },
  }]
}

const editGateLimits = (t) => ({
  route: "#/gates", open: (page) => press(page, "Edit limits…"),
  read: async () => without(await t.api("GET", "/gates/app"), "updatedAt"), write: (settings) => t.api("PATCH", "/gates/app", settings),
  removals: { maxConcurrencyPerGroup: { maxConcurrencyPerGroup: 0 } },
  settings: { maxConcurrency: [20, 21], maxConcurrencyPerGroup: [2, 3], maxWaiting: [30, 31] },
  fields: { "Max concurrency": number("maxConcurrency", 22), "Max per group": number("maxConcurrencyPerGroup", 4, 0), "Max waiting": number("maxWaiting", 32) },
})

const FORMS = { editGateLimits, editLog, editQueue, editSub, editSubscription, editTopic }

async function enter(page, label, input) {
  if (typeof input === "function") return input(page)
  const control = dialog(page).getByLabel(label, { exact: true })
  if (typeof input === "boolean") return control.setChecked(input)
  return await control.evaluate((node) => node.tagName) === "SELECT" ? control.selectOption(input) : control.fill(input)
}

/** Saves, confirms any loss, and returns what the user saw. */
async function save(page) {
  const seen = []
  await inDialog(page, "Save").click()
  for (;;) {
    const outcome = await (await page.waitForFunction(() => {
      const open = document.querySelectorAll("dialog[open]")
      if (open.length !== 1) return open.length ? "asks" : "saved"
      if (open[0].querySelector("[aria-invalid]")) return "rejected"
      return open[0].querySelector(".note.bad")?.textContent
    })).jsonValue()
    seen.push(outcome)
    if (outcome !== "asks") return seen
    const question = page.getByRole("dialog", { name: "Shorten the retention" })
    await question.getByLabel("to confirm").fill(/of (.*)\?/.exec(await question.getByRole("heading").textContent())[1])
    await press(question, "Shorten retention")
  }
}

const writeAll = ({ write, settings }, isChanged) =>
  write(nested(flat(Object.fromEntries(Object.entries(settings).map(([path, [initial, meanwhile]]) => [path, isChanged(path) ? meanwhile : initial])))))

async function openAnew(t, page, form) {
  await form.create?.()
  await form.clear?.()
  await writeAll(form, () => false)
  if (form.create || !page.url().endsWith(form.route)) {
    await t.visit(page, form.route)
    await page.reload()
  }
  await form.open(page)
  await dialog(page).waitFor()
}

async function leave(page, seen) {
  if (seen?.at(-1) !== "saved") await inDialog(page, "Cancel").click()
  await dialog(page).waitFor({ state: "detached" })
}

/** Returns the labels of all fields, hidden or not. */
async function tryFields(t, page, name, form) {
  const { route, read, fields } = form
  let labels
  let firstShown

  for (const [label, trials] of Object.entries(fields)) {
    for (const [input, changes, asks] of trials) {
      const what = `${name} ${route}: ${label} = ${typeof input === "function" ? Object.keys(changes) : JSON.stringify(input)}`
      await openAnew(t, page, form)
      labels ??= await dialog(page).locator(".field > :is(label, legend)").allTextContents()
      const shown = await dialog(page).locator("input, select").evaluateAll((inputs) => inputs.map(({ value, checked }) => [value, checked]))
      if (!firstShown) await t.shot(page, `${name}-${route.split("/").at(-1)}`)
      firstShown ??= shown

      const own = changes ?? validTrial(trials)[1]
      if (!writes(own, "target.headers")) await writeAll(form, (path) => !writes(own, path))        // any update may have changed a header's value
      const before = flat(await read())
      await enter(page, label, input)
      const seen = await save(page)
      t.is([shown, seen, sorted(flat(await read()))],
        [firstShown, [asks, changes ? "saved" : "rejected"].filter(Boolean), sorted(applied(before, changes ?? {}))], what)
      await leave(page, seen)
    }
  }
  return labels
}

export async function editForms(t) {
  t.is(Object.keys(FORMS), callersOf("editIn"), "this story covers every form")
  const page = await t.inside()
  for (const [name, prepare] of Object.entries(FORMS)) {
    const forms = [await prepare(t)].flat()
    const labels = []
    for (const form of forms) labels.push(...await tryFields(t, page, name, form))
    t.is(labels.filter((label) => !forms.some(({ fields }) => label in fields)), [], `${name}: and every field`)
  }
}

const CONFLICT = /^Nothing was saved, because a setting has changed since this form opened\. (“.+)\. To change it, open the form again\.$/

// Only if the user wants the same as the colleague may the save succeed.

async function tryConflict(t, page, what, form, label, [input, changes], colleague) {
  await openAnew(t, page, form)
  const opened = sorted(flat(await form.read()))
  await colleague()
  const theirs = flat(await form.read())
  const isTheirs = (settings) => JSON.stringify(settings) === JSON.stringify(sorted(theirs))
  if (isTheirs(opened)) t.ok(false, `${what}: the colleague's update has an effect`)

  await enter(page, label, input)
  const seen = await save(page)
  t.ok(CONFLICT.test(seen) || (seen[0] === "saved" && isTheirs(sorted(applied(theirs, changes)))), `${what}: the form says so`, seen)
  t.is(sorted(flat(await form.read())), sorted(theirs), `${what}: and it stays`)
  await leave(page, seen)
}

export async function conflicts(t) {
  const page = await t.inside()
  for (const [name, prepare] of Object.entries(FORMS)) {
    for (const form of [await prepare(t)].flat()) {
      for (const [label, trials] of Object.entries(form.fields)) {
        const trial = validTrial(trials)
        const removal = form.removals?.[settingOf(Object.keys(trial[1])[0])]
        const what = `${name} ${form.route}: ${label}`
        const written = Object.entries(form.settings).filter(([path]) => writes(trial[1], path)).map(([, values]) => values)
        const canChange = written.some(([initial, meanwhile]) => initial !== meanwhile)
        const isAbsent = written.length > 0 && written.every(([initial]) => initial === null)
        if (canChange) await tryConflict(t, page, `${what}, changed`, form, label, trial, () => writeAll(form, (path) => writes(trial[1], path)))
        if (removal && !isAbsent) await tryConflict(t, page, `${what}, removed`, form, label, trial, () => form.write(removal))
      }
    }
  }
}

// What the form says about a conflict, also between different fields.

export async function neighbours(t) {
  await t.api("POST", "/queues", { name: "jobs" })
  await t.api("POST", "/queues", { name: "dead" })
  const page = await t.inside("#/queues/jobs", { viewport: PHONE })
  const read = async () => without(await t.api("GET", "/queues/jobs"), "counts")
  const patch = (settings) => t.api("PATCH", "/queues/jobs", settings)
  const edit = async (initial, meanwhile, inputs) => {
    await patch(initial)
    await press(page, "Edit settings")
    await dialog(page).waitFor()
    for (const [label, input] of Object.entries(inputs)) await enter(page, label, input)
    await patch(meanwhile)
  }
  const redrivePolicy = { deadLetterQueueId: "dead", maxReceiveCount: 3 }

  for (const [initial, meanwhile, [label, original, input], wanted] of [
    [{ rateLimit: { messages: 5 } }, { rateLimit: null }, ["Burst", "1", "2"], "“Rate limit” is now empty"],
    [{ redrivePolicy }, { redrivePolicy: null }, ["Max receive count", "3", "4"], "“Dead-letter queue” is now empty"],
    [{ redrivePolicy }, { redrivePolicy: { ...redrivePolicy, onExpiry: "delete" } }, ["Max receive count", "3", "4"], "“On expiry” is now Delete"],
    [{ rateLimit: null }, { rateLimit: { messages: 100, periodSeconds: 60 } }, ["Rate limit", "", "120"], "“Rate limit” is now 100; “Rate period” is now 60"],
    [{ fairGroups: true }, { fairGroups: false }, ["Max in flight per group (messages)", "0", "2"], "“Fair groups” is now off"],
    [{ fairGroups: true }, { maxInFlightPerGroup: 3 }, ["Fair groups", true, false], "“Max in flight per group” is now 3"],
  ]) {
    const what = `${label} after ${JSON.stringify(meanwhile)}`
    await edit({ ...initial, delaySeconds: 0 }, meanwhile, { [label]: input, "Delay (seconds)": "9" })
    const theirs = await read()
    for (const turn of ["first", "second"]) t.is([CONFLICT.exec(await save(page))?.[1], await read()], [wanted, theirs], `${what}: the ${turn} save only shows the setting`)
    const { y } = await dialog(page).getByRole("alert").boundingBox()
    t.ok(y > 0 && y < PHONE.height, `${what}: on the screen`, y)
    if (input === "120") await t.check(page, "phone", "conflict")
    await enter(page, label, original)
    await leave(page, await save(page))
    t.is(without(await read(), "updatedAt"), without({ ...theirs, delaySeconds: 9 }, "updatedAt"), `${what}: the user's other change can be saved`)
  }

  await edit({ finishedRetentionSeconds: 600 }, {}, { "Keep finished jobs (seconds)": "60" })
  await inDialog(page, "Save").click()
  const question = page.getByRole("dialog", { name: "Shorten the retention" })
  await question.getByLabel("to confirm").fill("jobs")
  await patch({ finishedRetentionSeconds: 900 })
  await press(question, "Shorten retention")
  await dialog(page).getByText("“Keep finished jobs” is now 900").waitFor()
  t.is((await read()).finishedRetentionSeconds, 900, "a change during the confirmation stays too")
  await leave(page)

  const path = `/subscriptions/${(await t.api("POST", "/subscriptions", { queueId: "jobs", target: { name: "other" } })).subscription}`
  await page.reload()
  for (const [what, replace] of [["adds", async () => {}], ["replaces", () => enter(page, "Keep the stored headers", false)]]) {
    const { updatedAt } = await t.api("GET", path)
    await press(page, "Edit…")
    await replace()
    await enter(page, "Headers", addPair("Header", "Authorization", "mine"))
    await eventually(async () => (await t.api("PATCH", path, { target: { headers: { Authorization: what } } })).updatedAt !== updatedAt)
    t.ok(CONFLICT.exec(await save(page))?.[1].startsWith("“Headers” is now Authorization"), `a colleague ${what} a header of the same name`)
    await leave(page)
  }

  await t.visit(page, "#/gates")
  await press(page, "Pause…")
  await t.api("POST", "/gates/app/pause", {})
  await inDialog(page, "Pause gate").click()
  await dialog(page).getByText("Nothing was changed, because app is already paused until it is resumed.").waitFor()
  await checkWidths(t, page, "pause")
  t.is((await t.api("GET", "/gates/app")).pausedUntil ?? null, null, "a colleague's open-ended pause is not shortened")
}

// A form that the user leaves as it is shows the server's defaults.

export async function defaults(t) {
  const page = await t.inside()
  const shown = () => dialog(page).locator(".field:not([hidden])").evaluateAll((nodes) => Object.fromEntries(nodes.map((node) => {
    const input = node.querySelector("input, select")
    return [node.field.label, input?.type === "checkbox" ? input.checked : input?.value]
  })))
  const compare = async (what, create, edit) => {
    const forms = []
    for (const [route, label] of [create, edit]) {
      await t.visit(page, route)
      await page.reload()
      await press(page, label)
      await dialog(page).waitFor()
      forms.push(await shown())
      await inDialog(page, "Cancel").click()
    }
    t.is(Object.keys(forms[1]).map((label) => [label, forms[0][label]]), Object.entries(forms[1]), `the form for a new ${what} has the API's defaults`)
  }

  await t.api("POST", "/queues", { name: "plain" })
  await compare("queue", ["#/", "Create queue"], ["#/queues/plain", "Edit settings"])
  await t.api("POST", "/queues", { name: "pushed" })
  await t.queen("POST", "/configure", { queue: "plain", namespace: "", task: "" })
  await compare("log", ["#/logs", "Create log"], ["#/logs/plain", "Edit options"])
  await t.pubsub("PUT", "/topics/plain", {})
  await t.pubsub("PUT", "/subscriptions/plain", { topic: `projects/${t.project}/topics/plain` })
  await compare("Pub/Sub subscription", ["#/topics/plain", "Subscribe…"], ["#/subs/plain", "Edit settings"])

  for (const [route, open, dependent, source, input] of [
    ["#/queues/plain", "Edit settings", "Max receive count", "Dead-letter queue", "pushed"],
    ["#/queues/plain", "Send message", "If the key is taken", "Job key", "a"],
    ["#/logs/plain", "Edit options", "Retention (seconds)", "Enable retention", true],
    ["#/subs/plain", "Edit settings", "Max delivery attempts", "Dead-letter topic", "plain"],
  ]) {
    await t.visit(page, route)
    await page.reload()
    await press(page, open)
    await dialog(page).waitFor()
    const isShown = () => dialog(page).getByLabel(dependent, { exact: true }).isVisible()
    const wasShown = await isShown()
    await enter(page, source, input)
    t.is([wasShown, await isShown()], [false, true], `${dependent} can be typed only with ${source}`)
  }
}
