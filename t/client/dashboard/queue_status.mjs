// A queue's retry policy, pause and schedules.

import { dialog, inDialog, within } from "./browser.mjs"
import { press } from "./triage.mjs"

export async function queuePolicy(t) {
  const page = await t.inside()
  const delays = dialog(page).getByLabel("Retry delays")
  const settings = within(page, "Settings")
  const stored = () => t.api("GET", "/queues/jobs")
  const save = async () => {
    await inDialog(page, "Save").click()
    await dialog(page).waitFor({ state: "detached" })
    return (await stored()).retryPolicy
  }

  await press(page, "Create queue")
  await dialog(page).getByLabel("Name", { exact: true }).fill("jobs")
  await dialog(page).getByLabel("Retention").fill("3600")
  await delays.fill("5s, 2d")
  await inDialog(page, "Create queue").click()
  await dialog(page).getByText("Each delay must be from 1s to 24h.").waitFor()
  t.is(await delays.getAttribute("aria-invalid"), "true", "an invalid delay is reported at its field")
  await delays.fill("5, 90s 2h")
  await inDialog(page, "Create queue").click()
  await settings.getByText("5s, 90s, 2h").waitFor()
  const { retryPolicy, warning } = await stored()
  t.is(retryPolicy, { delaysSeconds: [5, 90, 7200] }, "a queue is created with a retry policy")
  t.is(await settings.locator(".note").textContent(), warning, "its warning is shown")

  await press(settings, "Edit settings")
  await delays.waitFor()

  // As if the change came in the second of the creation.
  await page.route(/\/queues\/[-\w]+$/, async (route) => {
    const queue = await (await route.fetch()).json()
    await route.fulfill({ json: { ...queue, updatedAt: queue.createdAt } })
  })
  await t.api("PATCH", "/queues/jobs", { retryPolicy: { delaysSeconds: [7] } })
  t.is(await save(), { delaysSeconds: [7] }, "an unchanged field does not overwrite a concurrent change")
  await settings.getByText("7s", { exact: true }).waitFor()
  await page.unrouteAll({ behavior: "wait" })
  await press(settings, "Edit settings")
  await delays.fill("")
  t.is(await save(), null, "an empty field removes the policy")
}

export async function pause(t) {
  await t.api("POST", "/queues", { name: "jobs" })
  const page = await t.inside("#/queues/jobs")
  const state = async () => (await t.api("GET", "/queues/jobs")).state
  const problems = within(page, "Needs attention")
  const notice = within(page, "Health").getByRole("heading", { name: "Paused" })

  await press(page, "Pause queue")
  await notice.waitFor()
  await page.locator("button:focus", { hasText: "Resume queue" }).waitFor()
  t.is(await state(), "paused", "a queue is paused, and its button keeps the focus")
  await page.getByRole("link", { name: "← Queues" }).click()
  await page.getByRole("rowheader", { name: /jobs ?Paused/ }).waitFor()
  await problems.getByRole("row", { name: /jobs Paused/ }).getByRole("link").click()
  await press(page, "Resume queue")
  await notice.waitFor({ state: "detached" })
  t.is(await state(), "active", "and resumed")
}

// dashboard.t declares the queue and its schedules.

export async function schedules(t) {
  const page = await t.inside("#/queues/reports", { viewport: { width: 360, height: 740 }, timezoneId: "UTC" })
  const times = (name) => within(page, "Schedules").getByRole("row", { name }).locator("td.n")
    .evaluateAll((cells) => cells.map((cell) => cell.querySelector("time")?.dateTime ?? cell.textContent))
  await t.until(page, within(page, "Schedules").getByRole("row", { name: "tick" }).locator("[data-label='Last run'] time"))
  const [next, last] = await times("tick")
  t.ok(Date.parse(last) < Date.parse(next), "a schedule shows its next and last run", [next, last])
  const { nextRunAt } = (await t.api("GET", "/queues/reports")).schedules.find(({ name }) => name === "leap-day")
  t.is(await times("leap-day"), [nextRunAt, "never"], "a schedule that has not run")
  t.is(await within(page, "Schedules").locator("td.rule, td .muted").allTextContents(), ["every 1s", "0 9 29 2 * in Europe/Berlin", "09:00 in Europe/Berlin"],
    "a schedule shows its expression, and its next run in its own time zone")
  await t.check(page, "phone", "schedules")
}
