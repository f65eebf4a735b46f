// Every dialog that sends a request, with a double click, a slow response and a lost response.

import { dialog, eventually, inDialog, within } from "./browser.mjs"
import { send, settle } from "./problems.mjs"
import { callersOf } from "./source.mjs"

const URL_FIELD = { Endpoint: "https://hooks.example.com/in" }
const named = (name) => ({ [`Type ${name} to confirm`]: name })
const exists = (request) => request.then(() => 1, (error) => (/: 404 /.test(error.message) ? 0 : Promise.reject(error)))
const isGone = async (request) => 1 - await exists(request)

export async function deadLetter(t, queue, length) {
  for (let i = 0; i < length; i += 10) {
    await send(t, queue, Math.min(10, length - i))
    await settle(t, queue, "dead-letter", { reason: "card declined" })
  }
}

// Each case prepares a resource of the given name, and has these members:
//   route, open  the page and its button; card names the button's card
//   fill, action the dialog's inputs and button
//   effect()     how often the action has happened
//   repeat       what the button does after a lost response: "works", "fails" without harm, or else needs "Repeat anyway"

function queueCases(t) {
  const read = (name) => t.api("GET", `/queues/${name}`)
  const subscriptions = async (name) => (await t.api("GET", `/subscriptions?queue=${name}`)).subscriptions
  const queue = async (name, settings, messages = 0) => {
    await t.api("POST", "/queues", { name, ...settings })
    if (messages) await send(t, name, messages)
    return { route: `#/queues/${name}` }
  }
  const subscribed = async (name) => {
    const page = await queue(name)
    await t.api("POST", "/subscriptions", { queueId: name, target: { name: "other" } })
    return { ...page, card: "Subscription" }
  }
  const deadLetters = async (name) => {
    const page = await queue(`${name}-dead`)
    await queue(name, { redrivePolicy: { deadLetterQueueId: `${name}-dead`, maxReceiveCount: 1 } })
    await deadLetter(t, name, 1)
    return { ...page, action: "Redrive", repeat: "works", effect: async () => (await read(name)).totals.sent - 1 }
  }
  const retrying = async (name) => {
    const { route } = await queue(name, {}, 1)
    await settle(t, name, "visibility", { visibilityTimeoutSeconds: 3600, reason: "card declined" })
    return { route: `${route}?state=retrying`, card: "Messages", action: "Run now", effect: async () => (await read(name)).counts.visible }
  }
  const saved = { action: "Save", repeat: "works" }

  return {
    createQueue: (name) => ({ route: "#/", open: "Create queue", fill: { Name: name }, action: "Create queue", repeat: "works", effect: () => exists(read(name)) }),
    editQueue: async (name) => ({
      ...await queue(name), ...saved, open: "Edit settings", fill: { "Delay (seconds)": "1" }, effect: async () => (await read(name)).delaySeconds,
    }),
    deleteQueue: async (name) => ({
      ...await queue(name), open: "Delete queue…", fill: named(name), action: "Delete queue", repeat: "works", effect: () => isGone(read(name)),
    }),
    purge: async (name) => ({
      ...await queue(name, {}, 1), open: "Purge…", fill: named(name), action: "Purge queue", effect: async () => 1 - (await read(name)).counts.visible,
    }),
    sendMessage: async (name) => ({
      ...await queue(name), open: "Send message", fill: { Body: "x" }, action: "Send", repeat: "works", effect: async () => (await read(name)).totals.sent,
    }),
    deleteMessages: async (name) => ({
      ...await queue(name, {}, 1), card: "Messages", open: "Delete", action: "Delete", repeat: "works", effect: async () => 1 - (await read(name)).counts.visible,
    }),
    redrive: async (name) => ({ ...await deadLetters(name), card: "Health", open: "Redrive…", repeat: undefined }),
    redriveMessages: async (name) => ({ ...await deadLetters(name), card: "Messages", open: "Redrive" }),
    async replayMessages(name) {
      await queue(name)
      await t.ask("POST", "/archived", "x")
      return { route: "#/queues/archive", card: "Messages", open: "Replay", fill: { Destination: name }, action: "Replay", repeat: "works", effect: async () => (await read(name)).totals.sent }
    },
    runMessages: async (name) => ({ ...await retrying(name), open: "Run now" }),
    runAllRetries: async (name) => ({ ...await retrying(name), open: "Run all now…" }),
    runSchedule: async (name) => ({
      ...await queue(name, { schedules: [{ name: "leap", cron: "0 9 29 2 *" }] }), open: "Run now…", action: "Run now", effect: async () => (await read(name)).totals.sent,
    }),
    subscribe: async (name) => ({
      ...await queue(name), open: "Subscribe an endpoint", fill: URL_FIELD, action: "Subscribe", repeat: "works", hasSecret: true,
      effect: async () => (await subscriptions(name)).length,
    }),
    editSubscription: async (name) => ({
      ...await subscribed(name), ...saved, open: "Edit…", fill: { "Max concurrency": "11" }, effect: async () => (await subscriptions(name))[0].maxConcurrency - 10,
    }),
    // The API does not show a rotation. The story "secrets" counts a delivery's signatures.
    rotate: async (name) => ({
      ...await subscribed(name), open: "Rotate secret…", action: "Rotate secret", repeat: "works", hasSecret: true,
      effect: (requests) => new Set(requests.map((request) => request.postDataJSON().signingSecret)).size,
    }),
    unsubscribe: async (name) => ({
      ...await subscribed(name), open: "Delete…", action: "Delete subscription", repeat: "works", effect: async () => 1 - (await subscriptions(name)).length,
    }),
    async pauseGate() {
      await t.api("POST", "/gates/app/resume", {})
      return { route: "#/gates", open: "Pause…", action: "Pause gate", repeat: "works", effect: async () => Number((await t.api("GET", "/gates/app")).state === "paused") }
    },
    async editGateLimits() {
      await t.api("PATCH", "/gates/app", { maxWaiting: 10 })
      return { route: "#/gates", ...saved, open: "Edit limits…", fill: { "Max waiting": "11" }, effect: async () => (await t.api("GET", "/gates/app")).maxWaiting - 10 }
    },
  }
}

function logCases(t) {
  const read = (name) => t.queen("GET", `/resources/queues/${name}?limit=1`)
  const groups = (name) => t.queen("GET", `/consumer-groups?queue=${name}`)
  // Two messages, of which the group has dead-lettered one.
  const log = async (name) => {
    await t.queen("POST", "/push", { items: [1, 2].map((payload) => ({ queue: name, payload })) })
    const { messages: [{ transactionId, partitionId, leaseId }] } = await t.queen("GET", `/pop/queue/${name}?consumerGroup=${name}&batch=1`)
    await t.queen("POST", "/ack", { transactionId, partitionId, leaseId, consumerGroup: name, status: "dlq" })
    return { route: `#/logs/${name}` }
  }
  const appended = (name) => async () => (await read(name)).totals.total - 2
  const removed = (name) => async () => 1 - (await read(name)).totals.deadLetter

  return {
    createLog: (name) => ({ route: "#/logs", open: "Create log", fill: { Name: name }, action: "Create log", repeat: "fails", effect: () => exists(read(name)) }),
    editLog: async (name) => ({
      ...await log(name), open: "Edit options", fill: { "Retry limit": "4" }, action: "Save", repeat: "works", effect: async () => (await read(name)).options.retryLimit - 3,
    }),
    deleteLog: async (name) => ({ ...await log(name), open: "Delete…", fill: named(name), action: "Delete log", effect: () => isGone(read(name)) }),
    pushMessage: async (name) => ({ ...await log(name), open: "Push a message", fill: { Payload: "3" }, action: "Push", repeat: "works", effect: appended(name) }),
    pushAgain: async (name) => ({ ...await log(name), open: "Redrive…", action: "Redrive", effect: appended(name) }),
    deleteDead: async (name) => ({ ...await log(name), card: "Dead letters", open: "Delete…", action: "Delete dead letter", effect: removed(name) }),
    purgeDead: async (name) => ({ ...await log(name), open: "Purge…", fill: named(name), action: "Purge dead letters", effect: removed(name) }),
    seekGroup: async (name) => ({
      ...await log(name), open: "Seek…", choose: { "Seek to": "end" }, action: "Seek group", effect: async () => 1 - (await groups(name))[0].totalLag,
    }),
    deleteGroup: async (name) => ({
      ...await log(name), card: "Consumer groups", open: "Delete…", fill: named(name), action: "Delete group", effect: async () => 1 - (await groups(name)).length,
    }),
  }
}

function topicCases(t) {
  const read = (kind, name) => t.pubsub("GET", `/${kind}/${name}`)
  const visible = async (name) => (await read("subscriptions", `${name}:counts`)).counts.visible
  const publish = (name) => t.pubsub("POST", `/topics/${name}:publish`, { messages: [{ data: "eA==" }] })
  const topic = async (name) => {
    await t.pubsub("PUT", `/topics/${name}`, {})
    return { route: `#/topics/${name}` }
  }
  const sub = async (name, settings) => {
    await topic(name)
    await t.pubsub("PUT", `/subscriptions/${name}`, { topic: `projects/${t.project}/topics/${name}`, ...settings })
    await publish(name)
    return { route: `#/subs/${name}` }
  }
  const snapshot = async (name) => {
    const page = await sub(name)
    await t.pubsub("PUT", `/snapshots/${name}`, { subscription: `projects/${t.project}/subscriptions/${name}` })
    return { ...page, card: "Snapshots" }
  }
  const creation = (kind, name) => ({ fill: { Name: name }, repeat: "fails", effect: () => exists(read(kind, name)) })

  return {
    createTopic: (name) => ({ route: "#/topics", open: "Create topic", action: "Create topic", ...creation("topics", name) }),
    editTopic: async (name) => ({
      ...await topic(name), open: "Edit settings", fill: { "Message retention (seconds)": "601" }, action: "Save", repeat: "works",
      effect: async () => parseInt((await read("topics", name)).messageRetentionDuration) - 600,
    }),
    deleteTopic: async (name) => ({ ...await topic(name), open: "Delete…", fill: named(name), action: "Delete topic", effect: () => isGone(read("topics", name)) }),
    publishMessage: async (name) => ({
      ...await sub(name), route: `#/topics/${name}`, open: "Publish message", fill: { Data: "x" }, action: "Publish", effect: async () => await visible(name) - 1,
    }),
    createSub: async (name) => ({ ...await topic(name), open: "Subscribe…", action: "Subscribe", ...creation("subscriptions", name) }),
    editSub: async (name) => ({
      ...await sub(name), open: "Edit settings", fill: { "Ack deadline (seconds)": "11" }, action: "Save", repeat: "works",
      effect: async () => (await read("subscriptions", name)).ackDeadlineSeconds - 10,
    }),
    seekTo: async (name) => ({ ...await sub(name), open: "Seek…", choose: { "Seek to": "none" }, action: "Seek", effect: async () => 1 - await visible(name) }),
    detachSub: async (name) => ({
      ...await sub(name), open: "Detach…", fill: named(name), action: "Detach subscription", effect: async () => Number((await read("subscriptions", name)).detached),
    }),
    deleteSub: async (name) => ({ ...await sub(name), open: "Delete…", fill: named(name), action: "Delete subscription", effect: () => isGone(read("subscriptions", name)) }),
    async pulledCard(name) {
      await topic(`${name}-dead`)
      return {
        ...await sub(name, { deadLetterPolicy: { deadLetterTopic: `projects/${t.project}/topics/${name}-dead` } }), open: "Pull and release", action: "Pull",
        effect: (requests) => requests.filter((request) => request.url().endsWith(":pull")).length,
      }
    },
    makeSnapshot: async (name) => ({ ...await sub(name), open: "Create a snapshot", action: "Create snapshot", ...creation("snapshots", name) }),
    async seekToSnapshot(name) {
      const page = await snapshot(name)
      await t.pubsub("POST", `/subscriptions/${name}:seek`, { time: "9999-01-01T00:00:00Z" })
      return { ...page, open: "Seek to snapshot…", action: "Seek", effect: () => visible(name) }
    },
    deleteSnapshot: async (name) => ({ ...await snapshot(name), open: "Delete…", action: "Delete snapshot", effect: () => isGone(read("snapshots", name)) }),
  }
}

// These change nothing, or only answer for another dialog.
const WITHOUT_REQUEST = ["confirmShortening", "findByKey", "resumeGate", "showPartitions", "showSecret"]

/** Holds the page's next change until settle() is called. requests has all changes. */
export async function holdChange(page) {
  const requests = []
  let held
  await page.unrouteAll()
  await page.route(/\/v1\//, (route) => {
    if (route.request().method() === "GET") return route.continue()
    if (requests.push(route.request()) > 1) return route.continue()
    held = route
  })
  return {
    requests,
    arrived: () => eventually(() => held),
    async settle(isLost) {
      const response = await held.fetch()
      await (isLost ? held.abort() : held.fulfill({ response }))
    },
  }
}

async function attempt(t, page, what, isLost, { route, card, open, fill = {}, choose = {}, action, repeat, hasSecret, effect }) {
  const footer = dialog(page).locator("footer button")
  await t.visit(page, route)
  await page.reload()
  const change = await holdChange(page)
  await (card ? within(page, card) : page).getByRole("button", { name: open, exact: true }).first().dblclick()
  await dialog(page).waitFor()
  for (const [label, value] of Object.entries(fill)) await dialog(page).getByLabel(label, { exact: true }).fill(value)
  for (const [label, value] of Object.entries(choose)) await dialog(page).getByLabel(label).selectOption(value)

  await footer.getByText(action, { exact: true }).dblclick()
  await change.arrived()
  for (const key of ["Escape", "Escape"]) await page.keyboard.press(key)
  const enabled = await footer.evaluateAll((buttons) => buttons.filter((b) => !b.disabled && b.textContent !== "Stop").length)
  t.is([await page.locator("dialog[open]").count(), enabled, change.requests.length], [1, 0, 1], `${what}: one dialog waits for one request`)

  await change.settle(isLost)
  if (isLost) {
    const isDelete = change.requests[0].method() === "DELETE"        // its repeat finds nothing, which is no error
    await dialog(page).locator(".note.warn", { hasText: /may have (succeeded|been)/ }).waitFor()
    t.is(await footer.allTextContents(), ["Close", repeat ? action : "Repeat anyway"], `${what}: the button says whether a repeat is safe`)
    await t.shot(page, what.replace(/\W+/g, "-"))
    if (repeat || isDelete) await footer.last().click()
    if (repeat === "fails") await dialog(page).getByText("The earlier request may have succeeded.").waitFor()
    if (repeat !== "works" && !isDelete) await footer.first().click()
  }
  if (hasSecret) {
    t.is(await dialog(page).getByLabel("Signing secret", { exact: true }).inputValue(), change.requests[0].postDataJSON().signingSecret, `${what}: the secret is shown`)
    await inDialog(page, "I have saved it").click()
  }
  await page.locator("dialog").waitFor({ state: "detached" })
  t.is(await effect(change.requests), 1, `${what}: it happened once`)
}

export async function dialogs(t) {
  const cases = { ...queueCases(t), ...logCases(t), ...topicCases(t) }
  t.is([...Object.keys(cases), ...WITHOUT_REQUEST].sort(), callersOf("askIn", "confirmIn", "confirmByName", "confirmBulk", "confirmMove", "editIn"),
    "this story covers every dialog")
  const page = await t.inside()
  for (const [name, prepare] of Object.entries(cases)) {
    for (const response of ["slow", "lost"]) await attempt(t, page, `${name}, ${response}`, response === "lost", await prepare(`${name}-${response}`))
  }
}
