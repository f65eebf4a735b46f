// Finding failed messages, reading their reasons, and retrying or deleting them.

import { dialog, eventually, inDialog, previews, reaches, within } from "./browser.mjs"

export const press = (scope, name) => scope.getByRole("button", { name, exact: true }).click()
export const visible = async (t, queue) => (await t.api("GET", `/queues/${queue}`)).counts.visible

export async function search(page, text) {
  await page.getByLabel("Search messages").fill(text)
  await press(page, "Search")
}

// Every delivery returns 200 and lists its messages as failed, for one of three causes. Two causes quote a number that varies.

const CAUSES = [(n) => `customer ${n} not found`, () => "card declined", (n) => `timed out after ${n} ms`]

async function failOrders(t, total, kind) {
  const endpoint = await t.endpoint()
  endpoint.failed = CAUSES.map(() => [])
  endpoint.body = (request) => {
    const { messages } = JSON.parse(request)
    const { length } = endpoint.got
    endpoint.failed[length % 3].push(...messages.map((m) => m.body))
    return JSON.stringify({ error: `<b>shop</b> ${CAUSES[length % 3](length)}`, failed: messages.map((m) => m.messageId) })
  }
  await t.api("POST", "/queues", { name: "orders-dead", kind })
  await t.api("POST", "/queues", { name: "orders", kind, redrivePolicy: { deadLetterQueueId: "orders-dead", maxReceiveCount: 1 } })
  const orders = Array.from({ length: total }, (_, i) => ({
    body: `{"order":"A-${i}","total":"49.90"}`, attributes: { customer: `c${i % 1000}` },
    ...(kind === "fifo" && { groupId: `g${i}`, deduplicationId: `d${i}` }),
  }))
  await Promise.all(Array.from({ length: 8 }, async () => {
    while (orders.length) await t.api("POST", "/queues/orders/messages", { messages: orders.splice(0, 10) })
  }))
  await t.api("POST", "/subscriptions", { queueId: "orders", target: { url: endpoint.url } })
  await reaches(total, () => visible(t, "orders-dead"))
  endpoint.body = undefined
  endpoint.got.length = 0
  return endpoint
}

const delivered = (endpoint) => endpoint.got.flatMap(({ text }) => JSON.parse(text).messages.map((m) => m.body))

export async function checkViews(t, page, what) {
  for (const [view, colorScheme, width] of [["phone", "dark", 360], ["light", "light", 1280]]) {
    await page.emulateMedia({ colorScheme })
    await page.setViewportSize({ width, height: 900 })
    await t.check(page, view, what)
  }
}

export async function triage(t) {
  const endpoint = await failOrders(t, 10000, "standard")
  const page = await t.open()
  page.setDefaultTimeout(240000)            // a scan makes 100 requests
  await t.visit(page)
  await page.getByLabel("API key").fill(process.env.KEY)
  await page.getByRole("button", { name: "o / triage" }).waitFor()
  await t.check(page, "light", "login")
  await press(page, "o / triage")

  const problems = within(page, "Needs attention")
  await problems.getByRole("row", { name: /orders Deliveries are failing .*<b>shop/ }).waitFor()
  await problems.getByRole("row", { name: /orders-dead Dead letters 10,?000 messages/ }).waitFor()
  await page.getByRole("rowheader", { name: /orders ?Deliveries are failing/ }).waitFor()
  await problems.getByRole("link", { name: "orders-dead" }).click()
  await page.getByText("Showing 1–10.", { exact: true }).waitFor()
  const reasons = within(page, "Failure reasons")
  const sizes = async () => (await reasons.locator("[data-label=Messages]").allTextContents()).map((text) => Number(text.replace(",", "")))
  t.is(await sizes(), endpoint.failed.map(({ length }) => length).sort((a, b) => b - a), "three causes make three groups")

  const [wanted, ...others] = endpoint.failed
  const left = others.flat().length
  await press(reasons.getByRole("row", { name: /customer \* not found/ }), "Redrive…")
  await dialog(page).getByRole("heading", { name: `Redrive ${wanted.length.toLocaleString("en")} messages?` }).waitFor()
  await inDialog(page, "Redrive").click()
  await dialog(page).waitFor({ state: "detached" })
  await eventually(() => delivered(endpoint).length >= wanted.length)
  t.is(delivered(endpoint).sort(), wanted.sort(), "of 10,000 dead letters, exactly those of one cause are retried")
  t.is([await visible(t, "orders-dead"), (await sizes()).length], [left, 2], "the other causes stay")
  endpoint.got.length = 0

  const total = left.toLocaleString("en")
  const order = others[0].at(-1)
  const held = []
  await within(page, "Counts").scrollIntoViewIfNeeded()
  await within(page, "Counts").getByText(total, { exact: true }).waitFor()
  await page.route(/pageToken/, (route) => held.push(route), { times: 1 })
  await search(page, `${JSON.parse(order).order.toLowerCase()}"`)
  await page.getByText(`Searched 100 of ${total} messages: 0 matches.`).waitFor()
  t.is(await page.getByLabel("Search progress").evaluate((bar) => bar.position), 100 / left, "the search shows its progress")
  await press(page, "Stop")
  await t.shot(page, "stopped")
  await eventually(() => held.length)
  await held[0].continue()
  await press(page, "Continue")
  await page.getByText(`Searched ${total} of ${total} messages: 1 match.`).waitFor()

  await page.getByText("Failed in orders after 1 attempt").waitFor()
  const text = await page.locator(".message").textContent()
  t.ok(/http 200 .*<b>shop<\/b>/.test(text) && !/que_|never received/.test(text), "the reason is shown as text", text)
  await checkViews(t, page, "found")
  await press(page, "Redrive")
  await inDialog(page, "Redrive").click()
  await eventually(() => endpoint.got.length)
  t.is(delivered(endpoint), [order], "only that order is delivered")
  await within(page, "Counts").scrollIntoViewIfNeeded()
  await within(page, "Counts").getByText((left - 1).toLocaleString("en"), { exact: true }).waitFor()
  await t.api("POST", "/queues/orders-dead/purge", {})
}

export async function selection(t) {
  const endpoint = await failOrders(t, 25, "fifo")
  const page = await t.inside("#/queues/orders-dead", { colorScheme: "dark" })
  const rows = page.locator(".message")
  const bodies = () => previews(page).allTextContents()
  const seen = []
  for (const range of ["1–10", "11–20", "21–25"]) {
    if (seen.length) await press(page, "Next")
    await page.getByText(`Showing ${range}.`).waitFor()
    seen.push(...await bodies())
  }
  t.is(new Set(seen).size, 25, "the pages cover every message")

  await search(page, "customer=c2")
  await page.getByText("Searched 25 of 25 messages: 1 match.").waitFor()
  await page.getByLabel("Search messages").fill("")
  for (const i of [1, 3]) await rows.nth(i).getByRole("checkbox").check()
  await t.shot(page, "selected")
  await press(page, "Redrive selected")
  await inDialog(page, "Redrive").click()
  await eventually(() => delivered(endpoint).length >= 2)
  t.is(delivered(endpoint).sort(), [seen[1], seen[3]].sort(), "the selected messages are retried")

  await rows.getByText(seen[11]).waitFor()
  await rows.first().locator("summary").click()
  await t.api("DELETE", `/queues/orders-dead/messages/${await rows.locator("header code").first().textContent()}`)
  await page.getByLabel("Select page").check()
  await press(page, "Delete selected")
  await inDialog(page, "Delete").click()
  t.is(await t.said(page, /deleted/), "9 messages deleted. 1 no longer in this queue.", "a missing message does not stop a delete")
  await rows.nth(9).waitFor()
  t.is([await bodies(), await visible(t, "orders-dead")], [seen.slice(12, 22), 13], "later messages fill the page")

  await t.api("DELETE", "/queues/orders")
  await t.api("POST", "/queues", { name: "other", kind: "fifo" })
  await rows.first().locator("summary").click()
  await press(rows.first(), "Redrive")
  await inDialog(page, "Redrive").click()
  await dialog(page).getByText("1 not moved: no source queue.").waitFor()
  await dialog(page).getByLabel("Destination").fill("other")
  await inDialog(page, "Redrive").click()
  await dialog(page).waitFor({ state: "detached" })
  t.is(await visible(t, "other"), 1, "a message without a source moves to a destination")
}

export async function binary(t) {
  await t.api("POST", "/queues", { name: "inbox" })
  for (const order of ["A-77", "A-78"]) await t.ask("POST", "/in?a=1&token=s3cret", `\0${order}`, { "X-Gitlab-Token": "s3cret" })
  const page = await t.inside("#/queues/inbox")
  await search(page, "a-77")
  await page.getByText("Searched 2 of 2 messages: 1 match.").waitFor()
  await page.getByRole("group", { name: "Body" }).waitFor()
  const text = await page.locator(".message").textContent()
  t.ok(text.includes("shown as base64") && text.includes(btoa("\0A-77")), "the search decodes an enqueued binary body", text)
  t.ok(text.includes("X-Gitlab-Token: (hidden)") && text.includes("/in?a=1&token=(hidden)") && !text.includes("s3cret"), "credentials are hidden", text)
}

export async function attention(t) {
  await t.api("POST", "/queues", { name: "reports" })
  await t.api("POST", "/queues/reports/messages", { body: "x" })
  const page = await t.inside()
  await page.getByText("Nothing needs attention").waitFor()

  const endpoint = Object.assign(await t.endpoint(), { status: 500, body: () => "no database" })
  await t.pubsub("PUT", "/topics/events", {})
  await t.pubsub("PUT", "/subscriptions/billing", { topic: "projects/attention/topics/events", pushConfig: { pushEndpoint: endpoint.url } })
  await t.pubsub("POST", "/topics/events:publish", { messages: [{ data: "eA==" }] })

  await t.api("POST", "/queues/reports/pause", {})
  const problems = within(page, "Needs attention")
  await t.until(page, problems.getByText("no database"))
  await t.until(page, problems.getByText("Paused"))
  t.is(await problems.getByRole("link").allTextContents(), ["billing", "reports"], "failures come before pauses")
  await checkViews(t, page, "problems")

  for (const name of "abcde") {
    await t.api("POST", "/queues", { name })
    await t.api("POST", `/queues/${name}/pause`, {})
  }
  await t.until(page, page.getByText("Showing 6 of 7."))
  t.is(await problems.getByRole("link").allTextContents(), ["billing", ..."abcde"], "warnings do not push an error out, and sort by name")
  await press(page, "Show all")
  await problems.getByRole("link").nth(6).waitFor()
  await problems.getByRole("link", { name: "billing" }).click()
  await within(page, "Push delivery").getByText("no database").waitFor()
  await t.shot(page, "push")
  await t.pubsub("DELETE", "/subscriptions/billing")
}
