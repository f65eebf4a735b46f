// What the dashboard says before a loss, about an error, and in views that could mislead.

import { createHmac } from "node:crypto"

import { dialog, eventually, inDialog, within } from "./browser.mjs"
import { holdChange } from "./dialogs.mjs"
import { DESKTOP, PHONE, send, settle } from "./problems.mjs"
import { press, visible } from "./triage.mjs"

async function open(t, page, route, button, scope = page) {
  await t.visit(page, route)
  await page.reload()
  await press(scope, button)
  await dialog(page).waitFor()
}

export async function checkWidths(t, page, what) {
  for (const viewport of [PHONE, DESKTOP]) {
    await page.setViewportSize(viewport)
    await t.check(page, viewport.width, what)
  }
}

const input = (page, label) => dialog(page).getByLabel(label, { exact: true })
const push = (t, queue, length) => t.queen("POST", "/push", { items: Array.from({ length }, (_, payload) => ({ queue, payload })) })

export async function losses(t) {
  const page = await t.inside()
  const question = page.getByRole("dialog", { name: "Shorten the retention" })
  const log = () => t.queen("GET", "/resources/queues/kept?limit=1")
  const topic = () => t.pubsub("GET", "/topics/kept")

  await t.queen("POST", "/configure", { queue: "kept", options: { retentionEnabled: true } })
  await push(t, "kept", 2)
  await t.pubsub("PUT", "/topics/kept", { messageRetentionDuration: "7200s" })
  for (const [route, button, read, label, value, loss] of [
    ["#/logs/kept", "Edit options", log, "Max wait time (seconds)", "1", "All consumed and unconsumed messages older than 1 s"],
    ["#/logs/kept", "Edit options", log, "Retention (seconds)", "1h", "All consumed and unconsumed messages older than 1 h"],
    ["#/logs/kept", "Edit options", log, "Completed retention (seconds)", "1h", "All consumed messages older than 1 h"],
    ["#/topics/kept", "Edit settings", topic, "Message retention (seconds)", "", "All messages that the topic keeps for replay are deleted"],
    ["#/topics/kept", "Edit settings", topic, "Message retention (seconds)", "1h", "keeps for replay older than 1 h"],
  ]) {
    const before = await read()
    await open(t, page, route, button)
    await input(page, label).fill(value)
    await inDialog(page, "Save").click()
    await question.getByText(loss).waitFor()
    if (value === "1") await checkWidths(t, page, "question")
    await press(question, "Cancel")
    await dialog(page).getByText("Nothing was saved.").waitFor()
    t.is([await input(page, label).getAttribute("aria-invalid"), await read()], ["true", before], `${label} = "${value}" needs a confirmation`)
  }

  await t.queen("GET", "/pop/queue/kept?consumerGroup=late&autoAck=true&batch=1")
  await open(t, page, "#/logs/kept", "Seek…")
  await input(page, "Partition").press("Enter")
  await dialog(page).getByText("Choose where to seek.").waitFor()
  await checkWidths(t, page, "seek")
  t.is((await t.queen("GET", "/consumer-groups?queue=kept"))[0].totalLag, 1, "Enter does not skip a group's backlog")

  const name = (id) => `projects/${t.project}/topics/${id}`
  await t.pubsub("PUT", "/topics/dead", {})
  await t.pubsub("PUT", "/subscriptions/billing", { topic: name("kept"), deadLetterPolicy: { deadLetterTopic: name("dead") } })
  await open(t, page, "#/subs/billing", "Pull and release")
  t.ok(await dialog(page).getByText("is dropped, because its dead-letter topic dead has no subscription").isVisible(), "a pull warns of a drop")
  await checkWidths(t, page, "pull")
  await t.pubsub("PUT", "/subscriptions/letters", { topic: name("dead") })
  await open(t, page, "#/subs/billing", "Pull and release")
  t.ok(await dialog(page).getByText("is dead-lettered to dead.").isVisible(), "unless the dead letter is kept")
}

export async function errorLabels(t) {
  await t.api("POST", "/queues", { name: "dead" })
  await t.api("POST", "/queues", {
    name: "orders", retentionSeconds: 7200, redrivePolicy: { deadLetterQueueId: "dead", maxReceiveCount: 1 }, schedules: [{ name: "leap", cron: "0 9 29 2 *" }],
  })
  await t.api("POST", "/queues/orders/messages", { body: "x", delaySeconds: 3600 })
  await t.api("POST", "/subscriptions", { queueId: "orders", target: { url: "https://a.example.com/", headers: { Authorization: "x" } } })
  await t.pubsub("PUT", "/topics/events", {})
  const page = await t.inside()

  for (const [route, button, values, action, wanted] of [
    ["#/queues/orders", "Edit…", { Endpoint: "https://b.example.com/" }, "Save", /^The stored headers cannot go to another host/],
    ["#/queues/orders", "Edit…", { "Pause on": "410" }, "Save", /^“Pause on” needs retry delays/],
    ["#/queues/orders", "Edit settings", { "Dead-letter queue": "no-such" }, "Save", /“Dead-letter queue”/],
    ["#/queues/orders", "Edit settings", { "Retention (seconds)": "1000" }, "Save", /“Retention”/],
    ["#/queues/orders", "Send message", { Body: "x", "Delay (seconds)": "7199" }, "Send", /the queue's “Retention”/],
    ["#/queues/dead", "Delete queue…", { "Type dead to confirm": "dead" }, "Delete queue", /dead-letter queue of orders\./],
    ["#/topics/events", "Subscribe…", { Name: "pushed", Endpoint: "https://a.example.com/", "OIDC audience": "a" }, "Subscribe", /“OIDC service account”/],
    ["#/logs", "Create log", { Name: ".." }, "Create log", /^Browsers cannot send this name/],
    ["#/logs", "Push a message", { Log: "..", Payload: "1" }, "Push", /^Browsers cannot send this name/],
  ]) {
    await open(t, page, route, button)
    for (const [label, value] of Object.entries(values)) await input(page, label).fill(value)
    await inDialog(page, action).click()
    const error = await dialog(page).locator(".error:not([hidden]), .note.bad").textContent()
    t.ok(wanted.test(error) && !/[a-z][A-Z]|[a-z]\.[a-z]/.test(error), `${button} ${Object.keys(values)}: the error uses the form's words`, error)
    await page.setViewportSize(PHONE)
    await t.shot(page, Object.keys(values).at(-1).replace(/\W/g, ""))
  }
  t.is((await t.queen("GET", "/resources/queues")).queues.filter(({ name }) => name === ".."), [], "no log is named ..")

  await open(t, page, "#/queues/orders", "Delete queue…")
  t.ok(await dialog(page).getByText("its 1 schedule").isVisible(), "deleting a queue mentions its schedules")
}

export async function views(t) {
  await t.api("POST", "/queues", { name: "jobs" })
  await send(t, "jobs", 1)
  await settle(t, "jobs", "visibility", { visibilityTimeoutSeconds: 3600, reason: "no such user" })
  const page = await t.inside()
  await page.getByText("Nothing needs attention.").waitFor()
  t.is(await page.getByText("Failures below").textContent(), "Failures below the alert threshold: jobs (1 job waits for a retry).", "a queue whose only job has failed is listed")
  await checkWidths(t, page, "attention")

  const messages = within(page, "Messages")
  await send(t, "jobs", 10)
  await t.visit(page, "#/queues/jobs")
  await messages.getByText("Showing 1–10").waitFor()
  t.is(await messages.getByText("Outdated").isVisible(), false, "fresh rows are not marked")
  await settle(t, "jobs", "ack")
  await t.until(page, messages.getByText("Visible (0)"))
  t.ok(await messages.getByText("Outdated").isVisible(), "rows that the counts have overtaken are")
  await checkWidths(t, page, "outdated")
  await press(messages, "Reload them")
  await messages.getByText("No visible messages.").waitFor()
  t.is(await messages.getByText("Outdated").isVisible(), false, "until they are reloaded")

  await push(t, "long", 250)
  await t.queen("GET", "/pop/queue/long?consumerGroup=reader&autoAck=true&batch=12")
  await t.visit(page, "#/logs/long")
  await messages.getByLabel("Status").selectOption("completed")
  await messages.getByText("Searched messages 1–248: 10 matches.").waitFor()
  await press(messages, "Older")
  await messages.getByRole("button", { name: "Newer" }).waitFor()
  t.is(await messages.locator("pre.text").allTextContents(), ["1", "0"], "a log's status filter finds and pages the oldest messages")
  t.is(await within(page, "Partitions").locator("thead th").allTextContents(), ["Partition", "Messages", "Newest"], "partitions have no count that contradicts the lag")
  await checkWidths(t, page, "log")

  await page.setViewportSize(PHONE)
  await within(page, "Options").evaluate((node) => node.scrollIntoView())
  await page.evaluate(() => new Promise((done) => { requestAnimationFrame(() => requestAnimationFrame(done)) }))
  await t.queen("POST", "/configure", { queue: "long", options: { leaseTime: 420 } })
  t.ok(await t.until(page, within(page, "Options").getByText("7 min")), "a log's options are refreshed while its counts are off the screen")

  await t.pubsub("PUT", "/topics/events", {})
  await t.visit(page, "#/topics/events")
  await within(page, "Settings").waitFor()
  await t.pubsub("PATCH", "/topics/events", { topic: { labels: { team: "sales" } }, updateMask: "labels" })
  t.ok(await t.until(page, within(page, "Settings").getByText("team: sales")), "a topic's settings are refreshed")
}

function token(expiry) {
  const text = [{ alg: "HS256" }, { sub: "ann", exp: expiry, roles: ["queues.*@o/*"] }].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".")
  return `${text}.${createHmac("sha256", process.env.JWT_SECRET).update(text).digest("base64url")}`
}

// nginx's clock cannot be moved, so expire() makes the page's requests carry the same token with a past expiry.

export async function expiredToken(t) {
  const now = Math.floor(Date.now() / 1000)
  const as = token(now + 3600)
  await t.api("POST", "/queues", { name: "jobs" })
  await t.api("POST", "/subscriptions", { queueId: "jobs", target: { name: "other" } })
  const page = await t.inside("#/queues/jobs", { as })
  const expire = (isAffected) => page.route(/\/v1\//, (route) =>
    route.continue(isAffected(route.request()) ? { headers: { ...route.request().headers(), authorization: `Bearer ${token(now - 1)}` } } : {}))
  const loggedOut = page.getByText("Your API key or token is no longer valid. Log in again.")

  await press(page, "Send message")
  await input(page, "Body").fill("x")
  await expire((request) => request.method() === "POST")
  await inDialog(page, "Send").click()
  await loggedOut.waitFor()
  await dialog(page).waitFor({ state: "detached" })
  t.is([await page.evaluate(() => sessionStorage.length), (await t.api("GET", "/queues/jobs")).totals.sent], [0, 0], "a dialog's request leads to the login page")

  await page.unrouteAll()
  await t.login(page, { as })
  await press(page, "Rotate secret…")
  await inDialog(page, "Rotate secret").click()
  await inDialog(page, "I have saved it").waitFor()
  await expire(() => true)
  await t.until(page, loggedOut)
  t.ok(await inDialog(page, "I have saved it").isVisible(), "so does a refresh, which leaves a new secret on the screen")
  await inDialog(page, "I have saved it").click()
  await page.unrouteAll()

  const total = 250
  await t.api("POST", "/queues", { name: "many" })
  await t.api("POST", "/queues", { name: "other" })
  for (let sent = 0; sent < total; sent += 10) await send(t, "many", 10)
  const read = () => t.api("GET", "/queues/many")
  const enter = async (route) => {
    await page.unrouteAll()
    await t.visit(page, route)
    await t.login(page, { as })
  }
  const isClosable = async () => await inDialog(page, "Close").isEnabled() && await dialog(page).locator("button[type=submit]").isDisabled()

  await enter("#/queues/many")
  await press(page, "Edit settings")
  await input(page, "Delay (seconds)").fill("5")
  await page.evaluate(() => { window.said.length = 0 })
  await expire(() => true)
  await t.until(page, loggedOut)
  await dialog(page).waitFor({ state: "detached" })
  t.is([await page.evaluate(() => window.said), (await read()).delaySeconds], [[], 0], "an open form closes, and neither saves nor says so")

  await enter("#/queues/other")
  const change = await holdChange(page)
  await press(page, "Send message")
  await input(page, "Body").fill("x")
  await inDialog(page, "Send").click()
  await change.arrived()
  await change.settle(true)
  await inDialog(page, "Close").waitFor()
  await expire((request) => request.method() === "POST")
  await inDialog(page, "Send").click()
  await dialog(page).getByText("The earlier request may have succeeded.").waitFor()
  t.is([await isClosable(), await visible(t, "other")], [true, 1], "a repeat that gets 401 does not hide that the first send may be stored")
  await inDialog(page, "Close").click()

  // The token expires after a bulk action's first batch. Either its next batch or a refresh notices that first.
  for (const [noticedBy, left] of [["a batch", total - 100], ["a refresh", total - 200]]) {
    await enter("#/queues/many?search=order")
    await press(page, "Delete all matches…")
    const batch = await holdChange(page)
    await inDialog(page, "Delete").click()
    await batch.arrived()
    await expire((request) => noticedBy === "a refresh" || request.method() === "POST")
    if (noticedBy === "a refresh") await t.until(page, loggedOut)
    await batch.settle(false)
    await inDialog(page, "Close").waitFor()
    t.is([await dialog(page).locator("p[role=status]").textContent(), await isClosable(), await visible(t, "many")], [`100 messages deleted. ${left} left.`, true, left],
      `if ${noticedBy} gets 401, a bulk action reports how far it has come`)
    if (noticedBy === "a refresh") await checkWidths(t, page, "bulk")
    await inDialog(page, "Close").click()
    await loggedOut.waitFor()
  }
}

export async function failingProxy(t) {
  await t.api("POST", "/queues", { name: "hooks" })
  await t.api("POST", "/subscriptions", { queueId: "hooks", target: { url: "https://hooks.example.com/in" } })
  await send(t, "hooks", 1)
  await eventually(async () => (await t.api("GET", "/queues/hooks")).problems.some(({ code }) => code === "deliveries_failing"))
  const page = await t.inside("#/queues/hooks")
  await within(page, "Health").getByText("The sender's proxy is unreachable.").waitFor()
  const advice = await within(page, "Health").locator(".advice").first().textContent()
  t.ok(advice.includes('Check that the proxy of "queues_push_proxy" in nginx.conf is running.') && !advice.includes("subscription's endpoint"),
    "the advice names the proxy instead of the endpoint", advice)
  await checkWidths(t, page, "health")
}
