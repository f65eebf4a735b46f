// Charts of the stored history, and the forecast. The history's responses are fixtures, so that no minutes need to pass.

import { VIEWS, eventually, within } from "./browser.mjs"

const HISTORY = /\/history\?range=/

/** Points that end now, but for the steps in "missing". The backlog shrinks by 6 messages a step, to 60. */
function fixture(stepSeconds, missing) {
  const points = [10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 0].filter((age) => !missing.includes(age)).map((age) => ({ age, visible: 60 + 6 * age }))
  const end = Date.now() - 1000
  return { stepSeconds, points: points.map(({ age, visible }) => ({
    at: new Date(end - age * stepSeconds * 1000).toISOString(), sent: 6, acknowledged: 12, deadLettered: 0, visible, inFlight: 0, delayed: 0,
    ...(age === 8 && { inFlight: 150, retrying: 100, failedAttempts: stepSeconds / 2 }),
  })) }
}

const backlogChart = (page, range) => page.getByRole("img", { name: `Backlog, last ${range};` })
const segments = async (chart) => (await chart.locator("path.in").getAttribute("d")).split("M").length - 1

export async function history(t) {
  const dead = await t.api("POST", "/queues", { name: "failed" })
  const { queue } = await t.api("POST", "/queues", { name: "jobs", redrivePolicy: { deadLetterQueueId: dead.queueId, maxReceiveCount: 3 } })
  for (let i = 0; i < 6; i++) await t.api("POST", "/queues/jobs/messages", { messages: Array(10).fill({ body: "job" }) })

  const page = await t.open(VIEWS[2][1])
  let respond = (range) => ({ json: range === "3h" ? fixture(60, [5, 6]) : fixture(3600, [3, 7]) })
  await page.route(HISTORY, (route) => route.fulfill(respond(new URL(route.request().url()).searchParams.get("range"))))
  await page.clock.setFixedTime(Date.now())
  await t.visit(page, `#/queues/${queue}`)
  const start = Date.now()
  await page.clock.setFixedTime(start + 30000)
  await t.login(page)

  const forecast = page.locator(".forecast")
  await forecast.getByText("shrinking").waitFor()
  t.is(await forecast.textContent(), "The backlog is shrinking by 0.1/s. At this rate, it will be empty in about 10 min.", "the forecast on opening")
  t.is(await segments(backlogChart(page, "3 hours")), 2, "the chart opens filled, and keeps its gap")
  const peak = async (chart, kind) => 100 - Math.min(...(await chart.locator(`path.${kind}`).getAttribute("d")).match(/(?<= )[\d.]+/g))
  const [backlog, rates] = [backlogChart(page, "3 hours"), page.getByRole("img", { name: "Rates, last 3 hours;" })]
  t.is([await peak(backlog, "out"), await peak(backlog, "failed"), await peak(rates, "failed")], [25, 50, 50],
    "50 running and 100 retrying messages on a scale of 200, and 0.5 failed attempts per second on a scale of 1")
  await t.check(page, "phone", "history")

  await within(page, "Charts").getByText("7 days", { exact: true }).click()
  await eventually(async () => await segments(backlogChart(page, "7 days")) === 3)

  await page.clock.setFixedTime(start + 50000)
  await t.api("POST", "/queues/jobs/messages", { messages: [{ body: "more" }] })
  await t.until(page, page.getByRole("img", { name: "Backlog, last 7 days; now visible 61," }))
  t.is(await forecast.textContent(), "", "it continues live, and a growing backlog has no forecast")

  const { messages } = await t.api("POST", "/queues/jobs/messages/receive", { maxMessages: 10 })
  await t.ask("POST", "/v1/receipts/ack", { receiptHandles: messages.map((message) => message.receiptHandle) })
  await page.clock.setFixedTime(start + 60000)
  await t.until(page, forecast.getByText("shrinking by 0.3/s. At this rate, it will be empty in about 3 min."))

  respond = () => ({ json: { stepSeconds: 60, points: [] } })
  await page.reload()
  await backlogChart(page, "5 minutes").waitFor()
  await within(page, "Charts").getByText("3 hours", { exact: true }).click()
  await page.getByText("No stored history in this range.").waitFor()

  respond = () => ({ status: 404, json: { error: "not_found", message: "No such route." } })
  await page.reload()
  await backlogChart(page, "5 minutes").waitFor()
  t.is([await page.getByRole("radiogroup", { name: "Chart range" }).count(), await page.getByRole("alert").count()], [0, 0],
    "a node without the route gives live charts and no error")

  const mainActions = () => page.getByRole("group", { name: "Actions" }).locator("button.first:visible").allTextContents()
  t.is(await mainActions(), ["Send message"], "a queue's main action")
  await t.visit(page, `#/queues/${dead.queue}`)
  await page.getByRole("button", { name: "Triage" }).click()
  t.is(await mainActions(), ["Triage"], "a dead-letter queue's main action")
  t.is(await page.evaluate(() => document.activeElement.textContent), "Messages", "leads to its messages")
}
