// Problems that all queues share, and problems that must end or change once the user has acted.

import { execFileSync } from "node:child_process"

import { eventually, inDialog, VIEWS, within } from "./browser.mjs"
import { send, settle } from "./problems.mjs"

const configure = (...settings) => process.env.REDIS_SOCKETS.split(" ")
  .forEach((socket) => execFileSync("redis-cli", ["-e", "-s", socket, "config", "set", ...settings]))
const attentionRows = (page) => within(page, "Needs attention").locator("tbody tr")

async function checkViews(t, route, what, ready, options = {}) {
  for (const [view, context] of [VIEWS[0], VIEWS[2]]) {
    const page = await t.inside(route, { ...context, ...options })
    await t.until(page, ready(page))
    await t.check(page, view, what)
    await page.close()
  }
}

// Only the page's own polling runs: the banner's timer never fires, and nothing calls t.look().
async function openWithoutBannerTimer(t) {
  const page = await t.open()
  await page.addInitScript(() => {
    const { setTimeout } = window
    window.setTimeout = (run, delay) => (delay === 30000 ? 0 : setTimeout(run, delay))
  })
  await t.visit(page)
  return page
}

// As with a late spool, which only the queues of inboxes have.
export async function partlyShared(t) {
  for (const name of ["inbox", "other"]) await t.api("POST", "/queues", { name })
  const page = await openWithoutBannerTimer(t)
  const shared = { code: "sends_spooled", title: "Sends are spooled", severity: "warning", shared: true, rank: 0, message: "Late.", advice: "Wait." }
  await page.route(/\/projects\/partlyShared\/queues[/?]/, async (route) => {
    const response = await route.fetch()
    const json = await response.json()
    for (const queue of json.queues ?? [json]) if (queue.name === "inbox") queue.problems = [shared]
    await route.fulfill({ response, json })
  })
  let loads = 0
  page.on("request", (request) => { loads += Number(request.url().endsWith("/diagnostics")) })
  await t.login(page)
  await attentionRows(page).filter({ hasText: "Sends are spooled" }).waitFor()

  // A survey starts only after the previous one is drawn.
  for (let i = 0; i < 2; i++) await page.waitForRequest(/\/queues\?.*view=full/)
  t.is(loads, 2, "the diagnostics load at the login and when the problem begins, not at each refresh")
  await page.unrouteAll({ behavior: "ignoreErrors" })
}

export async function sendsRejected(t) {
  for (let i = 1; i <= 8; i++) await t.api("POST", "/queues", { name: `q${i}` })
  await t.api("POST", "/queues/q8/pause", {})
  await t.pubsub("PUT", "/topics/events", {})
  await t.pubsub("PUT", "/subscriptions/billing", { topic: `projects/${t.project}/topics/events` })
  const asTenant = { as: "qk_tenant" }
  const tenant = await t.inside("#/queues/q1", asTenant)
  await within(tenant, "Health").getByText("Healthy").waitFor()

  const admin = await openWithoutBannerTimer(t)
  await Promise.all([admin.waitForResponse(/diagnostics$/), t.login(admin)])
  await attentionRows(admin).waitFor()
  const finding = within(admin, "Server diagnostics").getByText("eviction", { exact: true }).first()

  configure("maxmemory-policy", "allkeys-lru")
  try {
    await finding.waitFor()
    t.ok(true, "the banner shows the cause as soon as the list shows the problem")
    await attentionRows(admin).filter({ hasText: "q1 and 8 more" }).waitFor()
    t.is(await attentionRows(admin).locator("td.problem").allTextContents(), ["Sends are rejected", "Paused"], "all resources share one row")
    t.is(await admin.getByRole("table", { name: /^Queues with/ }).locator("th a").first().textContent(), "q8", "which buries no other problem in the list")
    await checkViews(t, "#/", "list", (page) => within(page, "Server diagnostics"))

    await t.until(tenant, within(tenant, "Health").getByRole("heading", { name: "Sends are rejected" }))
    t.is(await tenant.getByText(/Healthy|allkeys|eviction/).count(), 0, "a tenant sees the problem, but not its cause")
    await checkViews(t, "#/queues/q1", "queue", (page) => within(page, "Health").getByText("Sends are rejected"), asTenant)
    await t.visit(tenant, "#/subs/billing")
    await tenant.getByRole("heading", { level: 1, name: "billing" }).waitFor()
    await within(tenant, "Health").getByRole("heading", { name: "Sends are rejected" }).waitFor()
  } finally {
    configure("maxmemory-policy", "noeviction")
  }
  await finding.waitFor({ state: "detached" })
  await t.until(tenant, within(tenant, "Health").getByText("Healthy"))
}

export async function fewFailures(t) {
  for (const name of ["exports", "invoices"]) {
    await t.api("POST", "/queues", { name })
    await send(t, name, 2)
    await settle(t, name, "visibility", { visibilityTimeoutSeconds: 3600, reason: "no such user" })
  }
  await t.api("POST", "/queues/exports/pause", {})
  const page = await t.inside()
  await attentionRows(page).waitFor()
  t.is([await attentionRows(page).getByRole("rowheader").textContent(), await page.getByText("Failures below").innerText()],
    ["exports", "Failures below the alert threshold: invoices (2 jobs wait for a retry)."], "a warning hides no other queue's failures")
  await checkViews(t, "#/", "list", (other) => other.getByText("Failures below"))
}

export async function correctedUrl(t) {
  const [wrong, right] = [Object.assign(await t.endpoint(), { status: 404, body: () => "no such page" }), await t.endpoint()]
  await t.api("POST", "/queues", { name: "hooks" })
  const { subscription } = await t.api("POST", "/subscriptions", { queueId: "hooks", target: { url: wrong.url }, retryPolicy: { delaysSeconds: [3600] } })
  await send(t, "hooks", 1)
  await eventually(async () => (await t.api("GET", `/subscriptions/${subscription}`)).status.health === "failing")
  await t.api("PATCH", `/subscriptions/${subscription}`, { target: { url: right.url } })

  const page = await t.inside("#/queues/hooks")
  const health = within(page, "Health")
  await health.getByText(right.url).waitFor()
  t.is(await health.getByText("no such page").count(), 0, "the old error is not beside the new target")
  t.is(await within(page, "Subscription").locator(".excerpt").textContent(), "no such page", "the card keeps it")
  await within(page, "Subscription").getByText("Previous target: The endpoint returned").waitFor()
  await checkViews(t, "#/queues/hooks", "queue", (other) => within(other, "Health").getByText(right.url))
  await health.getByRole("button", { name: "Run all now…" }).click()
  await inDialog(page, "Run now").click()
  await t.until(page, health.getByText("Healthy"))
}
