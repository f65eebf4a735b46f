// Real failures: "Needs attention", the list and the page each show what the API reports. dashboard.t has the configuration.

import { createHash } from "node:crypto"

import { dialog, eventually, inDialog, within } from "./browser.mjs"
import { fail, inEveryView, send, settle } from "./problems.mjs"
import { press, visible } from "./triage.mjs"

const queue = (t, name) => ({ name, list: "#/", href: `#/queues/${name}`, read: () => t.api("GET", `/queues/${name}`) })
const gate = (t, name) => ({ name, list: "#/gates", href: "#/gates", read: () => t.api("GET", `/gates/${name}`) })
const subscription = (t, name) => ({ name, list: "#/subs", href: `#/subs/${name}`, read: () => t.pubsub("GET", `/subscriptions/${name}:counts`) })

// Ages change between two requests.
const pattern = (text) => new RegExp(text.replace(/[^\w\s]/g, "\\$&").replace(/\d+ (second|minute)s?/g, "\\d+ \\w+"))

async function agrees(t, page, { name, list, href, read }, code) {
  let problem
  await eventually(async () => {
    problem = (await read()).problems.find((found) => found.code === code)
    return problem
  })
  const row = (table) => page.getByRole("table", { name: table }).getByRole("row", { name: new RegExp(`^${name}`) }).filter({ hasText: problem.title })

  await t.visit(page, "#/")
  await t.until(page, row(/^Problems/).getByText(pattern(problem.message)))
  await t.visit(page, list)
  await row(/^(Queues|Gates|Subscriptions) with/).waitFor()
  await t.visit(page, href)
  const shown = within(page, "Health").locator(".diagnosis").filter({ hasText: pattern(problem.message) })
  t.is([(await shown.getByRole("heading").textContent()).replace(`${name}: `, ""), await shown.locator(".advice").textContent()],
    [problem.title, problem.advice], `${name} has ${code}, as in the API`)
  if (process.env.SHOTS) await inEveryView(t, page, code, () => {})
}

async function postTimes(times, path, headers) {
  for (let i = 0; i < times; i++) await (await fetch(process.env.URL + path, { method: "POST", body: "{}", headers })).text()
}

async function nackUntilDropped(t) {
  const topic = (name) => `projects/${t.project}/topics/${name}`
  for (const name of ["events", "unread"]) await t.pubsub("PUT", `/topics/${name}`, {})
  await t.pubsub("PUT", "/subscriptions/billing", { topic: topic("events"), deadLetterPolicy: { deadLetterTopic: topic("unread"), maxDeliveryAttempts: 5 } })
  await t.pubsub("POST", "/topics/events:publish", { messages: Array(10).fill({ data: "eA==" }) })
  await eventually(async () => {
    const { receivedMessages } = await t.pubsub("POST", "/subscriptions/billing:pull", { maxMessages: 10, returnImmediately: true })
    if (!receivedMessages) return true
    await t.pubsub("POST", "/subscriptions/billing:modifyAckDeadline", { ackIds: receivedMessages.map(({ ackId }) => ackId), ackDeadlineSeconds: 0 })
  })
}

export async function outages(t) {
  // A working queue: one failure in 31 attempts, and a postponed job.
  await t.api("POST", "/queues", { name: "avatars", retryPolicy: { delaysSeconds: [3600] } })
  for (const entry of [{ reason: "timeout" }, { attempted: false, visibilityTimeoutSeconds: 3600 }, null, null, null]) {
    await send(t, "avatars", entry ? 1 : 10)
    await settle(t, "avatars", entry ? "visibility" : "ack", entry)
  }
  await postTimes(10, "/outdated")
  const page = await t.inside()
  await page.getByText("Nothing needs attention").waitFor()
  t.is(await page.locator(".status .badge").evaluateAll((badges) => badges.map((badge) => [badge.textContent, ...badge.classList])),
    [["Retrying", "badge"], ["Recent rejections", "badge"]], "a few retries and unsigned requests are neutral")

  await postTimes(20, "/outdated", { "X-Hub-Signature-256": `sha256=${"0".repeat(64)}` })
  await agrees(t, page, queue(t, "inbox"), "signatures_rejected")

  await postTimes(20, "/down")
  await agrees(t, page, gate(t, "site"), "application_failing")

  await nackUntilDropped(t)
  await agrees(t, page, subscription(t, "billing"), "messages_dropped")

  await t.api("POST", "/queues", { name: "hooks" })
  const { url } = Object.assign(await t.endpoint(), { status: 500, body: () => "<b>no database" })
  await t.api("POST", "/subscriptions", { queueId: "hooks", target: { url }, retryPolicy: { delaysSeconds: [3600] } })
  await send(t, "hooks", 10)
  await agrees(t, page, queue(t, "hooks"), "deliveries_failing")

  await t.api("POST", "/queues", { name: "dead" })
  await t.api("POST", "/queues", { name: "jobs", redrivePolicy: { deadLetterQueueId: "dead", maxReceiveCount: 1 } })
  await send(t, "jobs", 10)
  await fail(t, "jobs")
  await send(t, "jobs", 1)        // without a history, only a queue with a backlog is judged
  await agrees(t, page, queue(t, "jobs"), "jobs_failing")
  await t.visit(page, "#/")
  await within(page, "Needs attention").getByRole("row", { name: /^jobs/ }).getByRole("link", { name: "Open dead letters" }).waitFor()
  await inEveryView(t, page, "list", () => {}, { axe: false })
}

export async function fullProject(t) {
  await t.api("POST", "/queues", { name: "uploads" })
  // A repeated character would be compressed, and fill nothing.
  const body = createHash("shake256", { outputLength: 187500 }).digest("base64")
  const isRejected = () => t.api("POST", "/queues/uploads/messages", { body }).then(() => false, ({ message }) => message.includes(": 429 "))
  for (let i = 0; i < 10; i++) await eventually(isRejected)
  await agrees(t, await t.inside(), queue(t, "uploads"), "project_full")
  await t.api("DELETE", "/queues/uploads")
}

export async function stoppedWorker(t) {
  for (const [name, retentionSeconds] of [["reports", 86400], ["renamed", 86400], ["brief", 60]]) {
    await t.api("POST", "/queues", { name, retentionSeconds })
    await send(t, name, 10)
  }
  t.advance(1230)
  await t.api("POST", "/queues/brief/messages/receive", {})
  const page = await t.inside()
  await agrees(t, page, queue(t, "brief"), "expired")
  await agrees(t, page, queue(t, "reports"), "no_workers")
  await t.api("POST", "/queues/reports/messages/receive", { visibilityTimeoutSeconds: 3600 })
  await agrees(t, page, queue(t, "reports"), "old_backlog")
  await settle(t, "reports", "ack")
  await t.until(page, within(page, "Health").getByText("Healthy"))

  await settle(t, "renamed", "visibility", { attempted: false, visibilityTimeoutSeconds: 3600, reason: "this worker has no handler for invoice" })
  await agrees(t, page, queue(t, "renamed"), "no_handler")
  await press(page.locator(".diagnosis.warn"), "Show failure reasons")
  await within(page, "Failure reasons").getByText("no handler for invoice").waitFor()
}

export async function retention(t) {
  await t.api("POST", "/queues", { name: "jobs" })
  await send(t, "jobs", 10)
  await t.pubsub("PUT", "/topics/events", {})
  await t.pubsub("PUT", "/subscriptions/billing", { topic: `projects/${t.project}/topics/events` })
  await t.pubsub("POST", "/topics/events:publish", { messages: [{ data: "eA==" }] })
  t.advance(700)

  const page = await t.inside()
  const question = page.getByRole("dialog", { name: "Shorten the retention" })
  const closed = () => dialog(page).first().waitFor({ state: "detached" })
  const enter = async (text) => {
    await press(page, "Edit settings")
    await dialog(page).getByLabel("Retention").fill(text)
    await inDialog(page, "Save").click()
  }

  for (const [{ name, href }, stored] of [
    [queue(t, "jobs"), async () => (await t.api("GET", "/queues/jobs")).retentionSeconds],
    [subscription(t, "billing"), async () => parseInt((await t.pubsub("GET", "/subscriptions/billing")).messageRetentionDuration)],
  ]) {
    await t.visit(page, href)
    await page.getByRole("heading", { level: 1, name }).waitFor()
    await enter("2d")
    await closed()
    await enter("600")
    await question.getByText("All messages older than 10 min expire immediately.").waitFor()
    await t.shot(page, name)
    await press(question, "Cancel")
    await dialog(page).getByText("Nothing was saved.").waitFor()
    t.is(await stored(), 172800, `${name}: 2d is saved without a question, and a cancelled change is not`)
    await inDialog(page, "Save").click()
    await question.getByLabel(`Type ${name}`).fill(name)
    await press(question, "Shorten retention")
    await closed()
    t.is(await stored(), 600, `${name}: a confirmed change is saved`)
  }
  const { receivedMessages = [] } = await t.pubsub("POST", "/subscriptions/billing:pull", { maxMessages: 1, returnImmediately: true })
  t.is([await visible(t, "jobs"), receivedMessages], [0, []], "the messages have expired, as announced")

  for (const [name, delaySeconds, waited, retention, warning] of [
    ["scheduled", 3000, 3010, "600", "The oldest is 50 min"],
    ["delayed", 900, 0, "60", "Delayed messages may expire before they are due."],
  ]) {
    await t.api("POST", "/queues", { name, retentionSeconds: 7200 })
    await t.api("POST", `/queues/${name}/messages`, { body: "a", delaySeconds })
    t.advance(waited)
    await t.visit(page, queue(t, name).href)
    await page.getByRole("heading", { level: 1, name }).waitFor()
    if (waited) await page.getByText(/The oldest expires in 1 h 9 min/).waitFor()
    await enter(retention)
    await question.getByText(warning).waitFor()
    await press(question, "Cancel")
    await dialog(page).getByText("Nothing was saved.").waitFor()
    t.is((await t.api("GET", `/queues/${name}`)).retentionSeconds, 7200, `a ${name} message needs the question too`)
    await press(dialog(page), "Cancel")
    await closed()
  }
}
