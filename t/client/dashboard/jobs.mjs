// Priorities, unique jobs, progress, finished jobs, and the project's schedules.

import { dialog, inDialog, previews, within } from "./browser.mjs"
import { inEveryView } from "./problems.mjs"
import { press, search } from "./triage.mjs"

const receive = async (t) => (await t.api("POST", "/queues/jobs/messages/receive", { visibilityTimeoutSeconds: 3600 })).messages[0]

export async function jobOptions(t) {
  const page = await t.inside()
  const input = (label) => dialog(page).getByLabel(label)
  const submit = async (name) => {
    const [request] = await Promise.all([page.waitForRequest((sent) => sent.method() !== "GET"), inDialog(page, name).click()])
    await dialog(page).first().waitFor({ state: "detached" })
    return Object.entries(request.postDataJSON()).filter(([field]) => /finishedRetention|priorities/.test(field)).map(([, value]) => value)
  }

  await press(page, "Create queue")
  await input("Kind").selectOption("fifo")
  t.is([await input("Priorities").isVisible(), await input("Keep finished jobs").isVisible()], [false, false], "a FIFO queue has neither setting")
  await input("Kind").selectOption("standard")
  await input(/^Name/).fill("jobs")
  t.is(await submit("Create queue"), [0, false], "both settings are off by default")
  await press(page, "Edit settings")
  await input("Priorities").check()
  await input("Keep finished jobs").fill("7d")
  await t.shot(page, "settings")
  t.is(await submit("Save"), [604800, true], "both are turned on")
  await within(page, "Settings").getByText("7 d", { exact: true }).waitFor()
  await page.getByRole("radio", { name: "Finished" }).waitFor()

  const compose = async (priority) => {
    await press(page, "Send message")
    for (const [label, text] of [["Body", "urgent"], ["Job key", "sync-7"], ["Priority", priority]]) await input(label).fill(text)
    await input("If the key is taken").selectOption("keepUnfinished")
  }
  await t.api("POST", "/queues/jobs/messages", { body: "ordinary" })
  await compose("10")
  await inDialog(page, "Send").click()
  t.is(await input("Priority").getAttribute("aria-invalid"), "true", "an invalid priority is reported at its field")
  await input("Priority").fill("5")
  await t.shot(page, "send")
  await submit("Send")
  await page.locator(".message", { hasText: "urgent" }).getByText("Priority 5").waitFor()
  t.is((await receive(t)).body, "urgent", "the message has its priority")
  await compose("")
  await submit("Send")
  await t.said(page, /is a duplicate/)

  await press(page, "Edit settings")
  await input("Priorities").uncheck()
  await input("Keep finished jobs").fill("0")
  await inDialog(page, "Save").click()
  await page.getByRole("dialog", { name: "Shorten the retention" }).getByRole("textbox").fill("jobs")
  t.is(await submit("Shorten retention"), [0, false], "both are turned off")
  await page.getByRole("radio", { name: "Finished" }).waitFor({ state: "detached" })
}

export async function unfinished(t) {
  await t.api("POST", "/queues", { name: "jobs" })
  await t.api("POST", "/queues/jobs/messages", { body: "export" })
  const report = ({ receiptHandle }, entry) => t.ask("POST", "/v1/receipts/visibility", { entries: [{ receiptHandle, visibilityTimeoutSeconds: 3600, ...entry }] })
  const first = await receive(t)
  const page = await t.inside("#/queues/jobs?state=running")
  const result = page.locator(".message summary .result")
  const resultAfter = async (seconds) => {
    await page.clock.setFixedTime(Date.parse(first.firstReceivedAt) + seconds * 1000)
    await page.reload()
    return result.textContent()
  }
  const isWhole = async (view) => t.ok(await result.evaluate((node) => node.scrollWidth <= node.clientWidth), `${view}: the result is not cut`)

  t.is(await resultAfter(-90), "Running for 0 s", "a clock that is behind gives no negative time")
  t.is(await resultAfter(450), "Running for 7 min", "the first attempt shows its running time")
  await report(first, { visibilityTimeoutSeconds: 0 })
  const second = await receive(t)
  await report(second, { progress: 40 })
  t.is(await resultAfter(13_500), "First started 3 h 45 min ago40%", "a retry shows its first start, also beside its progress")
  await inEveryView(t, page, "running", isWhole)

  await report(second, { attempted: false })
  await page.evaluate(() => { location.hash = "#/queues/jobs?state=retrying" })
  t.is(await resultAfter(0), "Postponed, or released without a reason", "a postponed job says so")
  t.is(await page.locator(".reasons tbody th").textContent(), "(postponed, or released without a reason)", "also in the failure reasons")
  await inEveryView(t, page, "postponed", isWhole)
}

export async function finished(t) {
  await t.api("POST", "/queues", { name: "dead" })
  await t.api("POST", "/queues", { name: "jobs", finishedRetentionSeconds: 3600, priorities: true, redrivePolicy: { deadLetterQueueId: "dead", maxReceiveCount: 5 } })
  const start = async (name, priority) => {
    await t.api("POST", "/queues/jobs/messages", { body: `{"job": "${name}"}`, attributes: { "job.name": name }, priority })
    return receive(t)
  }
  await t.api("DELETE", `/queues/jobs/messages/${(await start("cleanup")).messageId}`)
  await t.ask("POST", "/v1/receipts/dead-letter", { entries: [{ receiptHandle: (await start("charge")).receiptHandle, reason: "<b>card declined" }] })
  const { receiptHandle, messageId } = await start("report", 5)
  const report = (progress) => t.ask("POST", "/v1/receipts/visibility", { entries: [{ receiptHandle, visibilityTimeoutSeconds: 3600, progress }] })
  await report(0)

  const page = await t.inside("#/queues/jobs?state=running")
  const rows = page.locator(".message")
  const position = () => page.getByLabel("Job progress").evaluate((bar) => bar.position)
  t.is(await position(), 0, "a running job has a progress bar")
  await report(40)
  await t.until(page, rows.getByText("40%"))
  t.is(await position(), 0.4, "which follows the job")
  await inEveryView(t, page, "running", () => {})
  await t.ask("POST", "/v1/receipts/reply", { entries: [{ receiptHandle, status: 200, headers: { "Content-Type": "text/html", "Set-Cookie": "s3cret" }, body: "<b>42 rows" }] })
  await t.until(page, rows.getByText("Acknowledged"))

  await search(page, "report")
  await page.getByRole("link", { name: "Look for it in the finished jobs" }).click()
  await page.getByText("Searched 3 finished jobs: 1 match.").waitFor()
  t.is(await rows.getByRole("group", { name: "Result" }).textContent(), "<b>42 rows", "a finished job shows its result, as text")
  t.is(await rows.locator(".reply dd").allTextContents(), ["text/html", "(hidden)"], "with its headers, but no credentials")
  await search(page, "e")
  await page.getByText("Searched 3 finished jobs: 3 matches.").waitFor()
  t.is(await rows.locator(".result").allTextContents(), ["Acknowledged ", "Dead-lettered worker: <b>card declined", "Deleted "], "each outcome is listed, newest first")
  t.is(await within(page, "Messages").getByRole("button", { name: /^(Delete|Run|Redrive)/ }).count(), 0, "a record has no actions")
  await press(page, "Open all")
  await inEveryView(t, page, "list", () => {})
  await page.getByRole("link", { name: "Open the dead letter" }).click()
  await previews(page).getByText('{"job": "charge"}').waitFor()

  await t.visit(page, `#/queues/jobs?message=${messageId}`)
  await page.getByText("State: Finished.").waitFor()
  await rows.getByText("<b>42 rows").waitFor()
}

export async function projectSchedules(t) {
  const page = await t.inside()
  await page.getByRole("link", { name: "Schedules" }).click()
  await page.getByRole("heading", { name: "No schedules" }).waitFor()

  await t.api("POST", "/queues", { name: "audits", schedules: Array.from({ length: 100 }, (_, i) => ({ name: `leap-${i}`, cron: "0 9 29 2 *" })) })
  await t.api("POST", "/queues", { name: "reports", schedules: [
    { name: "often", cron: "1-59/2 * * * *", timeZone: "Asia/Tokyo", body: "<b>x", attributes: { "job.name": "report" }, overlap: "skip", catchUpSeconds: 600 },
  ] })
  const names = page.getByRole("rowheader")
  await t.until(page, page.getByText("Showing 100 of 101."))
  t.is((await names.allTextContents()).slice(0, 2), ["reports / often", "audits / leap-0"], "the list covers all queues, by the next run")
  t.is(await page.locator("[data-label='Next run'] time").nth(1).getAttribute("datetime"), (await t.api("GET", "/queues/audits")).schedules[0].nextRunAt, "which it shows")
  await press(page, "Show more")
  await names.nth(100).waitFor()
  await page.getByLabel("Search schedules").fill("OFTEN")
  await names.getByRole("link").click()
  const options = within(page, "Schedules").locator(".facts span, dd")
  await options.first().waitFor()
  t.is(await options.allTextContents(), ["<b>x", "skips overlapping runs", "catches up for 10 min", "report"], "the queue's page has a schedule's options")
  await t.shot(page, "queue")

  // These states need a reload, a missing file or a long wait, so the response is edited.
  const json = await t.api("GET", "/queues?view=schedules")
  const [audits] = json.queues
  audits.schedules = [{ declared: true }, { overridden: true, nextRunAt: null }, { name: "zone", nextRunAt: null }, { name: "late", overdueSince: "2026-01-01T00:00:00Z" }]
    .map((change) => ({ ...audits.schedules[0], ...change }))
  await page.route(/view=schedules/, (route) => route.fulfill({ json }))
  await t.visit(page, "#/schedules")
  await names.nth(4).waitFor()
  t.is(await page.locator("tbody :is(.badge, .source)").allTextContents(), ["Ignored", "Unknown", "Overdue", "nginx.conf"], "schedules that do not run come first")
  await inEveryView(t, page, "list", () => {})
  await t.api("DELETE", "/queues/reports")
}
