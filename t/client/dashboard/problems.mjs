// The first screen names a queue's problem, on its page and in the list.

import { dialog, eventually, inDialog, within } from "./browser.mjs"
import { press, visible } from "./triage.mjs"

export const DESKTOP = { width: 1366, height: 768 }
export const PHONE = { width: 390, height: 844 }

export const isOnScreen = (locator) => locator.evaluate((node) => {
  const { top, bottom, left, right } = node.getBoundingClientRect()
  return top >= 0 && left >= 0 && bottom > top && bottom <= innerHeight && right <= innerWidth
})

/** Calls check() at both widths and in both themes. axe is slow, so it sees one theme at each width. */
export async function inEveryView(t, page, what, check, { axe = true } = {}) {
  for (const [viewport, colorScheme, isAudited] of [[PHONE, "light"], [PHONE, "dark", axe], [DESKTOP, "dark"], [DESKTOP, "light", axe]]) {
    const view = `${viewport.width}-${colorScheme}`
    await page.setViewportSize(viewport)
    await page.emulateMedia({ colorScheme })
    await check(view, viewport)
    await (isAudited ? t.check(page, view, what) : t.shot(page, `${view}-${what}`))
  }
}

export const send = (t, queue, length) =>
  t.api("POST", `/queues/${queue}/messages`, { messages: Array.from({ length }, (_, i) => ({ body: `{"order": "A-${1000 + i}"}` })) })

export async function settle(t, queue, action, entry) {
  const { messages } = await t.api("POST", `/queues/${queue}/messages/receive`, { maxMessages: 10 })
  const handles = messages.map(({ receiptHandle }) => receiptHandle)
  await t.ask("POST", `/v1/receipts/${action}`, entry ? { entries: handles.map((receiptHandle) => ({ receiptHandle, ...entry })) } : { receiptHandles: handles })
}

export const fail = (t, queue) => settle(t, queue, "visibility", { visibilityTimeoutSeconds: 0, reason: "card declined" })

async function createProblems(t) {
  const create = async (name, settings) => {
    await t.api("POST", "/queues", { name, ...settings })
    await send(t, name, 10)
  }
  await create("avatars")
  await create("charges", { retryPolicy: { delaysSeconds: [3600] } })
  await fail(t, "charges")
  await create("exports")
  await t.api("POST", "/queues/exports/pause", {})
  await t.api("POST", "/queues", { name: "orders-dead" })
  await create("orders", { redrivePolicy: { deadLetterQueueId: "orders-dead", maxReceiveCount: 3 } })
  await settle(t, "orders", "dead-letter", { reason: "unknown product" })
  for (let i = 0; i < 4; i++) {
    await send(t, "orders", 10)
    await settle(t, "orders", "ack")
  }
  await send(t, "orders", 4)
  await create("videos")
  // Without a running job, these would get no_workers on a slow machine.
  for (const name of ["avatars", "videos"]) await t.api("POST", `/queues/${name}/messages/receive`, { visibilityTimeoutSeconds: 3600 })
  await create("webhooks")
  const { url } = Object.assign(await t.endpoint(), { status: 503, body: () => "no database" })
  const { subscription } = await t.api("POST", "/subscriptions", { queueId: "webhooks", target: { url }, retryPolicy: { delaysSeconds: [3600] } })
  await eventually(async () => (await t.api("GET", `/subscriptions/${subscription}`)).status.health === "failing")
}

// A later version can report a code that this dashboard does not know.

const UNKNOWN = { code: "constructor", title: "<b>Overheated", severity: "warning", rank: 1e6, message: "<b>Too hot.", advice: "<b>Cool it." }

async function addUnknownProblem(t, page) {
  const { queue } = await t.api("GET", "/queues/videos")
  await page.route(new RegExp(`/queues(\\?.*view=full|/videos|/${queue})$`), async (route) => {
    const json = await t.ask("GET", route.request().url().slice(process.env.URL.length))
    for (const found of json.queues ?? [json]) if (found.name === "videos") found.problems.push(UNKNOWN)
    await route.fulfill({ json })
  })
}

export async function problems(t) {
  await createProblems(t)
  const page = await t.open()
  await addUnknownProblem(t, page)
  await t.visit(page)
  await t.login(page)

  const expected = [["webhooks", "Deliveries are failing"], ["charges", "Jobs are failing"], ["exports", "Paused"],
    ["orders-dead", "Dead letters"], ["videos", UNKNOWN.title]]
  const rows = within(page, "Needs attention").locator("tbody tr")
  await rows.first().waitFor()
  // A refresh replaces the badges, so their cells are measured.
  await inEveryView(t, page, "list", async (view) => t.is(await Promise.all((await rows.all()).map(async (row) =>
    [await row.getByRole("rowheader").textContent(), await row.locator(".badge").textContent(), await isOnScreen(row.locator("td.problem"))])),
  expected.map((names) => [...names, true]), `${view}: the first screen names each problem`))
  t.is(await page.getByRole("table", { name: /^Queues with/ }).locator("th a").allTextContents(),
    [...expected.map(([name]) => name), "avatars", "orders"], "the list starts with the unhealthy queues")

  const headings = within(page, "Health").getByRole("heading")
  for (const [name, problem] of [["avatars", "Healthy"], ...expected, ["orders", "Dead letters"]]) {
    await t.visit(page, `#/queues/${name}`)
    await page.getByRole("heading", { level: 1, name, exact: true }).waitFor()
    await headings.getByText(problem).waitFor()
    if (name === "charges") await within(page, "Health").getByText("worker: card declined").waitFor()
    await inEveryView(t, page, name, async (view) => t.is([await headings.allTextContents(), await isOnScreen(within(page, "Health"))],
      [[problem], true], `${view}: the first screen of ${name} says "${problem}"`), { axe: name === "charges" })
  }

  t.is(await page.getByRole("group", { name: "Actions" }).getByRole("button").allTextContents(), ["Send message", "Pause queue"], "no main action destroys messages")
  await press(page, "Redrive dead letters…")
  await dialog(page).getByRole("heading", { name: "Redrive orders-dead?" }).waitFor()
  await inDialog(page, "Redrive").click()
  await t.said(page, /^10 messages moved/)
  t.is([await visible(t, "orders"), await visible(t, "orders-dead")], [14, 0], "a redrive on the source queue returns its dead letters")
  await headings.getByText("Dead letters").waitFor({ state: "detached" })
  await press(page, "Move messages…")
  await dialog(page).getByText("orders is not a dead-letter queue.").getByText("Its dead letters are in orders-dead.").waitFor()
}

export async function noRetryDelay(t) {
  await t.api("POST", "/queues", { name: "jobs" })
  await send(t, "jobs", 10)
  await fail(t, "jobs")

  const page = await t.inside()
  const attention = within(page, "Needs attention")
  await attention.getByRole("link", { name: "jobs" }).click()
  const health = within(page, "Health")
  await t.until(page, health.getByText("worker: card declined"))
  t.is([await health.getByRole("heading").allTextContents(), await page.locator(".message .result").first().textContent()],
    [["Jobs are failing"], "worker card declined"], "jobs that fail without a retry delay are named")
  await press(health, "Show failure reasons")
  await page.locator("h2:focus", { hasText: "Failure reasons" }).waitFor()
  t.is(await within(page, "Failure reasons").getByRole("button").allTextContents(), ["worker: card declined", "Delete…"], "they are grouped, and can only be deleted")
  await t.shot(page, "page")
  await settle(t, "jobs", "ack")
  await t.until(page, health.getByText("Healthy"))
}

export async function unreachable(t) {
  await t.api("POST", "/queues", { name: "dead" })
  await t.api("POST", "/queues", { name: "hooks", redrivePolicy: { deadLetterQueueId: "dead", maxReceiveCount: 100 } })
  const { url } = await t.endpoint()
  t.servers[0].removeAllListeners("connection").on("connection", (socket) => socket.destroy())
  const { subscription } = await t.api("POST", "/subscriptions", { queueId: "hooks", target: { url } })
  await send(t, "hooks", 1)
  await eventually(async () => (await t.api("GET", `/subscriptions/${subscription}`)).status.health === "failing")
  await t.api("POST", "/queues/hooks/purge", {})

  const page = await t.inside()
  const links = within(page, "Needs attention").getByRole("link")
  await links.first().waitFor()
  t.is(await links.allTextContents(), ["hooks"], "an outage does not link to an empty dead-letter queue")
  await links.first().click()
  await press(within(page, "Health"), "Run all now…")
  await inDialog(page, "Run now").click()
  t.is(await t.said(page, /nginx|due/), "nginx now tries the visible messages without waiting.", "Run now does not report that it did nothing")
}

export async function full(t) {
  for (const [name, maxBacklog] of [["at-limit", 3], ["below", 4]]) {
    await t.api("POST", "/queues", { name, maxBacklog })
    await send(t, name, 2)
    await t.api("POST", `/queues/${name}/messages`, { body: "later", delaySeconds: 3600 })
  }
  const page = await t.inside()
  const rows = within(page, "Needs attention").getByRole("rowheader")
  await rows.first().waitFor()
  t.is(await rows.allTextContents(), ["at-limit"], "a queue that rejects sends needs attention")
  await rows.getByRole("link").click()
  await within(page, "Health").getByRole("heading", { name: "Full" }).waitFor()
}

export async function manyQueues(t) {
  for (let i = 100; i <= 200; i++) await t.api("POST", "/queues", { name: `q-${i}` })
  await t.api("POST", "/queues/q-200/pause", {})
  const page = await t.inside()
  await within(page, "Needs attention").getByRole("link", { name: "q-200" }).waitFor()
  const names = await page.getByRole("table", { name: /^Queues with/ }).locator("th a").allTextContents()
  t.is([names.slice(0, 3), names.length], [["q-200", "q-100", "q-101"], 25], "an unhealthy queue from the API's second page comes first")
}
