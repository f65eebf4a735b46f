// Pub/Sub: dead-letter topics that loop or are deleted, pasted names, and a page that is scrolled down.

import { VIEWS, dialog, eventually, inDialog, within } from "./browser.mjs"

const DESK_AND_PHONE = VIEWS.filter(([name]) => name !== "dark")

const topicName = (t, id) => `projects/${t.project}/topics/${id}`
const heading = (page, name) => page.getByRole("heading", { level: 1, name, exact: true })
const policyOf = async (t, id) => (await t.pubsub("GET", `/subscriptions/${id}`)).deadLetterPolicy

const subscribe = (t, id, topic, deadLetterTopic) => t.pubsub("PUT", `/subscriptions/${id}`,
  { topic: topicName(t, topic), deadLetterPolicy: deadLetterTopic && { deadLetterTopic: topicName(t, deadLetterTopic) } })

async function rejectsAt(t, page, label, text, button, error) {
  const input = dialog(page).getByLabel(label, { exact: true })
  await input.fill(text)
  await inDialog(page, button).click()
  await dialog(page).locator(".error", { hasText: error }).waitFor()
  t.is(await input.getAttribute("aria-invalid"), "true", `${label} rejects ${text}`)
}

async function loops(t, page) {
  await subscribe(t, "stored", "orders", "orders")
  await t.visit(page, "#/subs/stored")
  await within(page, "Health").getByRole("heading", { name: "Dead-letter loop" }).waitFor()
  await page.getByRole("button", { name: "Edit settings" }).click()
  await dialog(page).getByLabel("Max delivery attempts").fill("9")
  await inDialog(page, "Save").click()
  await t.said(page, /Settings saved/)
  t.is(await policyOf(t, "stored"), { deadLetterTopic: topicName(t, "orders"), maxDeliveryAttempts: 9 }, "a stored loop allows other changes")

  await t.visit(page, "#/subs/billing")
  await within(page, "Health").getByText("No problems found.").waitFor()
  await page.getByRole("button", { name: "Edit settings" }).click()
  await rejectsAt(t, page, "Dead-letter topic", topicName(t, "orders"), "Save", "own topic")
  t.is(await dialog(page).locator("datalist option").evaluateAll((options) => options.map(({ value }) => value)), ["failed"], "its own topic is not suggested")
  t.is((await policyOf(t, "billing")).deadLetterTopic, topicName(t, "failed"), "nothing is saved")
  await page.keyboard.press("Escape")
}

async function deletion(t, page) {
  await t.visit(page, "#/topics/failed")
  await heading(page, "failed").waitFor()
  const list = /\/subscriptions\?pageSize=1000/
  await page.route(list, (route) => route.fulfill({ status: 403, json: { error: { code: 403, status: "PERMISSION_DENIED", message: "No." } } }))
  await page.getByRole("button", { name: "Delete…" }).click()
  await dialog(page).getByText("Could not check whether this is a subscription's dead-letter topic.").waitFor()
  await page.keyboard.press("Escape")
  await page.unroute(list)

  for (let i = 10; i < 21; i++) await subscribe(t, `source-${i}`, "orders", "failed")
  await page.route(list, (route) => route.continue({ url: route.request().url().replace("=1000", "=5") }))
  await page.getByRole("button", { name: "Delete…" }).click()
  await dialog(page).getByText(/of 12 subscriptions: billing, source-10, .*, source-18 and 2 more\./).waitFor()
  await dialog(page).getByLabel("Type failed to confirm").fill("failed")
  await inDialog(page, "Delete topic").click()
  await heading(page, "Topics").waitFor()
  await page.getByRole("link", { name: "orders" }).waitFor()

  await t.visit(page, "#/")
  const row = within(page, "Needs attention").getByRole("row", { name: /^billing/ })
  await t.until(page, row.getByText("Dead-letter topic is deleted"))
  await t.shot(page, "attention")
  await t.pubsub("PUT", "/topics/failed", {})
  await page.getByRole("button", { name: "Show all" }).click()
  t.ok(await t.until(page, row.getByText("Dead letters are not kept")), "a recreated topic has no subscriptions")
}

export async function deadLetterTopics(t) {
  for (const id of ["orders", "failed"]) await t.pubsub("PUT", `/topics/${id}`, {})
  await subscribe(t, "letters", "failed")
  for (const id of ["billing", "detached"]) await subscribe(t, id, "orders", "failed")
  await t.pubsub("POST", "/subscriptions/detached:detach", {})

  for (const [view, options] of DESK_AND_PHONE) {
    const page = await t.inside("#/topics/orders", options)
    await page.getByRole("button", { name: "Subscribe…" }).click()
    await dialog(page).getByLabel("Name", { exact: true }).fill("looping")
    await rejectsAt(t, page, "Dead-letter topic", "orders", "Subscribe", "own topic")
    await t.check(page, view, "own-topic")
    await page.keyboard.press("Escape")
    await page.getByRole("button", { name: "Delete…" }).click()
    await dialog(page).waitFor()
    t.is(await dialog(page).getByText("dead-letter").count(), 0, `${view}: an ordinary topic's dialog has no caution`)

    await t.visit(page, "#/topics/failed")
    await heading(page, "failed").waitFor()
    await page.getByRole("button", { name: "Delete…" }).click()
    await dialog(page).getByText("This is the dead-letter topic of 1 subscription: billing.").waitFor()
    await t.check(page, view, "delete")
    await page.context().close()
  }

  const page = await t.inside()
  await loops(t, page)
  await deletion(t, page)
}

export async function fullNames(t) {
  const long = "t".repeat(255)
  const name = (kind, id) => `projects/${t.project}/${kind}/${id}`
  await t.pubsub("PUT", "/topics/failed", {})
  const page = await t.inside("#/topics")
  const nameInput = dialog(page).getByLabel("Name", { exact: true })

  await page.getByRole("button", { name: "Create topic" }).click()
  await rejectsAt(t, page, "Name", "projects/other/topics/orders", "Create topic", "is in the project “other”")
  await rejectsAt(t, page, "Name", name("subscriptions", "orders"), "Create topic", "not a topic name")
  await nameInput.fill(topicName(t, long))
  await inDialog(page, "Create topic").click()
  await heading(page, long).waitFor()

  await page.getByRole("button", { name: "Subscribe…" }).click()
  await nameInput.fill(name("subscriptions", "billing"))
  await rejectsAt(t, page, "Dead-letter topic", "projects/other/topics/failed", "Subscribe", "is in the project “other”")
  await dialog(page).getByLabel("Dead-letter topic").fill(topicName(t, "failed"))
  await inDialog(page, "Subscribe").click()
  await page.getByRole("link", { name: "billing" }).click()
  t.is((await policyOf(t, "billing")).deadLetterTopic, topicName(t, "failed"), "a subscription and its dead-letter topic")

  await page.getByRole("button", { name: "Create a snapshot" }).click()
  await nameInput.fill(name("snapshots", "before"))
  await inDialog(page, "Create snapshot").click()
  t.is(await t.said(page, /^Snapshot/), "Snapshot before created.", "a snapshot")

  await t.visit(page, "#/topics")
  await page.getByLabel("Search by name").fill("projects/other/topics/failed")
  await page.getByText("is in the project “other”").waitFor()
  await page.getByLabel("Search by name").fill(topicName(t, "failed"))
  await page.getByRole("link", { name: "failed" }).waitFor()
  t.is(await page.locator("tbody tr").count(), 1, "a search")

  const limited = await t.inside("#/subs", { as: process.env.LIMITED })
  const input = limited.getByLabel("Open a subscription by name")
  await input.fill("projects/other/subscriptions/billing")
  await input.press("Enter")
  await limited.getByText("is in the project “other”").waitFor()
  await input.fill(name("subscriptions", "billing"))
  await input.press("Enter")
  await limited.waitForURL(/#\/subs\/billing$/)
  t.ok(true, "opening by name")
}

export async function scrolledSubscription(t) {
  const endpoint = Object.assign(await t.endpoint(), { status: 500 })
  await t.pubsub("PUT", "/topics/orders", {})
  await t.pubsub("PUT", "/subscriptions/hook", { topic: topicName(t, "orders"), pushConfig: { pushEndpoint: endpoint.url },
    retryPolicy: { minimumBackoff: "1s", maximumBackoff: "1s" } })
  await t.pubsub("POST", "/topics/orders:publish", { messages: [{ data: "eA==" }] })
  await eventually(async () => (await t.pubsub("GET", "/subscriptions/hook:counts")).pushStatus.health === "failing")

  const page = await t.inside("#/subs/hook", VIEWS.find(([name]) => name === "phone")[1])
  const card = within(page, "Push delivery")
  await card.getByText("Failing", { exact: true }).waitFor()
  await page.locator(".delivery").evaluate((node) => node.scrollIntoView())
  t.ok(await within(page, "Counts").evaluate((node) => node.getBoundingClientRect().bottom < -100), "the summary is off the screen")
  await page.evaluate(() => new Promise((done) => { requestAnimationFrame(() => requestAnimationFrame(done)) }))

  endpoint.status = 200
  t.ok(await t.until(page, card.getByText("Healthy", { exact: true })), "the card shows the recovery")
  await t.pubsub("PATCH", "/subscriptions/hook", { subscription: { ackDeadlineSeconds: 120 }, updateMask: "ackDeadlineSeconds" })
  t.ok(await t.until(page, within(page, "Settings").getByText("2 min")), "the settings refresh too")
  await t.check(page, "phone", "recovered")
}
