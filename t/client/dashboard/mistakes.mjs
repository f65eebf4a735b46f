// What the forms say about a user's mistakes.

import { dialog, inDialog, within } from "./browser.mjs"
import { checkWidths } from "./explanations.mjs"
import { PHONE } from "./problems.mjs"
import { press } from "./triage.mjs"

const input = (page, label) => dialog(page).getByLabel(label, { exact: true })
const inSeconds = (seconds) => new Date(Date.now() + seconds * 1000).toISOString().slice(0, 16)

async function errorAfter(page, action) {
  await inDialog(page, action).click()
  return dialog(page).locator(".field:has(.error:not([hidden]))").evaluate((node) => `${node.field.label}: ${node.querySelector(".error").textContent}`)
}

function isRejected(t, queue, values) {
  const number = (label) => values[label] && Number(values[label])
  return t.ask("POST", `/v1/organizations/o/projects/${t.project}/queues/${queue}/messages`, {
    body: values.Body ?? "x", attributes: values.attributes, groupId: values["Group ID"], deduplicationId: values["Deduplication ID"], key: values["Job key"],
    priority: number("Priority"), delaySeconds: number("Delay (seconds)"), deliverAt: values["Deliver at"] && `${values["Deliver at"]}:00Z`,
  }, { "Idempotency-Key": crypto.randomUUID() }).then(() => false, (error) => error.message.includes(": 400 "))
}

export async function sendMistakes(t) {
  await t.api("POST", "/queues", { name: "jobs", retentionSeconds: 7200, maxMessageBytes: 1024, deduplicationWindowSeconds: 60, fairGroups: true, priorities: true })
  await t.api("POST", "/queues", { name: "jobs.fifo", kind: "fifo" })
  const page = await t.inside("", { timezoneId: "UTC", viewport: PHONE })
  const requests = []
  page.on("request", (request) => { if (request.method() === "POST") requests.push(request.postData()) })
  const eleven = Object.fromEntries(Array.from({ length: 11 }, (_, i) => [`a${i}`, "x"]))

  async function fill(queue, { attributes = {}, ...values }) {
    await t.visit(page, `#/queues/${queue}`)
    await page.reload()
    await press(page, "Send message")
    for (const [label, value] of Object.entries({ Body: "x", ...values })) await input(page, label).fill(value)
    for (const [name, value] of Object.entries(attributes)) {
      await inDialog(page, "Add attribute").click()
      await input(page, "Attribute name").last().fill(name)
      await input(page, "Attribute value").last().fill(value)
    }
  }

  for (const [queue, values, wanted] of [
    ["jobs", { Body: "" }, /^Body: Enter/],
    ["jobs", { Body: "é".repeat(513) }, /^Body: This has 1,026 bytes/],
    ["jobs", { "Delay (seconds)": "5", "Deliver at": inSeconds(600) }, /^Deliver at: Enter either/],
    ["jobs", { "Deliver at": inSeconds(-600) }, /^Deliver at: .* past/],
    ["jobs", { "Deliver at": inSeconds(63222707) }, /^Deliver at: This is 731 d 17 h from now, but the queue's “Retention” is 2 h/],
    ["jobs", { "Delay (seconds)": "7141" }, /^Delay: .* at least 1 min before/],
    ["jobs", { attributes: { "a b": "x" } }, /^Attributes: “a b”/],
    ["jobs", { attributes: { "EZGH.key": "x" } }, /^Attributes: “EZGH.key”/],
    ["jobs", { attributes: { a: "é".repeat(513) } }, /^Attributes: The value/],
    ["jobs", { attributes: eleven }, /^Attributes: Use at most 10/],
    ["jobs", { "Job key": "é" }, /^Job key: .* ASCII/],
    ["jobs", { "Job key": "a", "Deduplication ID": "b" }, /^Job key: Enter either/],
    ["jobs", { Priority: "10" }, /^Priority: .* 0 to 9/],
    ["jobs", { Priority: "1", "Group ID": "a" }, /^Priority: .* group/],
    ["jobs.fifo", { "Deduplication ID": "a" }, /^Group ID: /],
  ]) {
    await fill(queue, values)
    const error = await errorAfter(page, "Send")
    t.ok(wanted.test(error), `the form rejects it: ${wanted}`, error)
    if (!error.includes("past")) t.ok(await isRejected(t, queue, values), "and so does the server")
    if (error.includes("731 d")) await t.check(page, "phone", "send")
  }
  t.is(requests, [], "no mistake reaches the server")

  await fill("jobs", { Body: "é".repeat(512), "Delay (seconds)": "7140", "Job key": "~ a", Priority: "9", attributes: { "a_.-": "é".repeat(512) } })
  await inDialog(page, "Send").click()
  await t.said(page, /stored/)
  t.is((await t.api("GET", "/queues/jobs")).counts.delayed, 1, "a message at the limits is stored")

  await fill("jobs.fifo", { "Group ID": "a" })
  await inDialog(page, "Send").click()
  t.ok(await t.said(page, /stored/), "a FIFO message needs no deduplication ID")
}

export async function words(t) {
  await t.api("POST", "/queues", { name: "hooks" })
  await t.api("POST", "/subscriptions", { queueId: "hooks", target: { name: "other", format: "raw", signature: { name: "acme", secret: "hush" } } })
  const page = await t.inside("#/queues/hooks")

  await press(page, "Rotate secret…")
  t.ok(await dialog(page).getByText("The secret of the signature acme is not rotated.").isVisible(), "a rotation names the secret that stays")
  await checkWidths(t, page, "rotate")
  await inDialog(page, "Cancel").click()

  for (const [label, value, wanted] of [
    ["Pause on", "410", "Retry delays: “Pause on” needs retry delays. Enter some, or empty that too."],
    ["Retry delays", "1 ".repeat(21), "Retry delays: Enter 1 to 20 delays, such as 5s, 5m, 2h."],
    ["Retry delays", ",", "Retry delays: Enter 1 to 20 delays, such as 5s, 5m, 2h."],
    ["Retry delays", "5s, 25h", "Retry delays: Each delay must be from 1s to 24h."],
    ["Format", "batch", 'Format: The field “Format” must be "raw" while the subscription has “Signature”. Remove that setting too.'],
  ]) {
    await press(within(page, "Subscription"), "Edit…")
    await (label === "Format" ? input(page, label).selectOption(value) : input(page, label).fill(value))
    t.is(await errorAfter(page, "Save"), wanted, `${label} = ${value}`)
    await inDialog(page, "Cancel").click()
  }

  // A larger font has the same effect as a narrower window. These are the narrowest of the table's two layouts.
  await t.visit(page, "#/gates")
  await t.api("POST", "/gates/app/pause", { durationSeconds: 600 })
  await t.until(page, page.getByRole("cell", { name: "until" }))
  for (const width of [737, 993]) {
    await page.setViewportSize({ width, height: 740 })
    t.is(await page.locator(".gates").evaluate((node) => node.scrollWidth - node.clientWidth), 0, `the gates table fits ${width} px`)
    await t.check(page, width, "gates")
  }

  await press(page, "Log out")
  await page.route(/\/projects\?/, (route) => route.fulfill({ json: { projects: [], nextPageToken: null } }))      // the other stories have projects
  await page.getByLabel("API key").fill(process.env.KEY)
  await press(page, "Log in")
  await page.getByRole("heading", { name: "No projects yet" }).waitFor()
  t.is(await page.locator(".error:not([hidden])").textContent(), "Enter a name.", "the first login asks for a name")
  await checkWidths(t, page, "first-login")
}
