// Nothing happens twice, and no secret goes unseen: Back, redrives of jobs that fail again, and rotations.

import { createHmac } from "node:crypto"
import { createServer } from "node:http"

import { dialog, eventually, inDialog, within } from "./browser.mjs"
import { deadLetter, holdChange } from "./dialogs.mjs"
import { send, settle } from "./problems.mjs"
import { press, visible } from "./triage.mjs"

const heading = (page, name) => page.getByRole("heading", { level: 1, name, exact: true })

export async function navigation(t) {
  await t.api("POST", "/queues", { name: "jobs", deduplicationWindowSeconds: 60, contentBasedDeduplication: true })
  await t.api("POST", "/subscriptions", { queueId: "jobs", target: { name: "other" } })
  const page = await t.inside()
  const enter = async () => {
    await page.getByRole("link", { name: "jobs" }).click()
    await heading(page, "jobs").waitFor()
  }
  const leave = async () => {
    await page.goBack()
    await heading(page, "Queues").waitFor()
  }

  await enter()
  for (const outcome of [/^Message .* stored/, /is a duplicate/]) {
    await press(page, "Send message")
    await dialog(page).getByLabel("Body").fill("same")
    await inDialog(page, "Send").click()
    t.ok(await t.said(page, outcome), `an idempotency key leaves deduplication by content as it is: ${outcome}`)
  }

  const edit = await holdChange(page)
  await press(page, "Edit settings")
  await dialog(page).getByLabel("Delay (seconds)").fill("5")
  await inDialog(page, "Save").click()
  await edit.arrived()
  await edit.settle(true)
  await inDialog(page, "Close").waitFor()
  await dialog(page).getByLabel("Delay (seconds)").fill("0")
  await inDialog(page, "Save").click()
  await dialog(page).waitFor({ state: "detached" })
  t.is((await t.api("GET", "/queues/jobs")).delaySeconds, 0, "a change whose response was lost can be undone in the same form")
  await page.unrouteAll()

  await press(page, "Purge…")
  await leave()
  t.is(await page.locator("dialog[open]").count(), 0, "Back closes a dialog")

  // This form waits for its suggestions before it opens.
  for (const [what, meanwhile, dialogs] of [["is requested twice opens once", () => press(page, "Edit settings"), 1], ["is late does not open over another page", leave, 0]]) {
    const held = []
    await enter()
    await page.route(/queues\?pageSize=100$/, (route) => held.push(route))
    await press(page, "Edit settings")
    await eventually(() => held.length === 1)
    await meanwhile()
    await eventually(() => held.length === 1 + dialogs)
    for (const route of held) {
      await route.continue()
      await (await route.request().response()).finished()
    }
    await page.unrouteAll()
    await page.evaluate(() => fetch(location.pathname))        // by then, the page has handled the responses
    t.is(await page.locator("dialog[open]").count(), dialogs, `a form that ${what}`)
    if (dialogs) await leave()
  }

  await enter()
  const change = await holdChange(page)
  await press(page, "Rotate secret…")
  await inDialog(page, "Rotate secret").click()
  await change.arrived()
  await leave()
  await change.settle(false)
  await inDialog(page, "I have saved it").waitFor()
  await page.goForward()
  await heading(page, "jobs").waitFor()
  t.ok(await inDialog(page, "I have saved it").isVisible(), "Back and Forward do not hide a secret")
  await inDialog(page, "I have saved it").click()

  // The second click of a double click can come after a fast response.
  await press(page, "Rotate secret…")
  await inDialog(page, "Rotate secret").click()
  await inDialog(page, "I have saved it").hover()
  await page.mouse.down({ clickCount: 2 })
  await page.mouse.up({ clickCount: 2 })
  t.is(await page.locator("dialog[open]").count(), 1, "nor does a double click")
}

export async function redriveOnce(t) {
  const total = 1100        // more than the API moves in one request
  const sent = async (name) => (await t.api("GET", `/queues/${name}`)).totals.sent
  const create = async (name, kind) => {
    await t.api("POST", "/queues", { name: `${name}-dead`, kind })
    await t.api("POST", "/queues", { name, kind, redrivePolicy: { deadLetterQueueId: `${name}-dead`, maxReceiveCount: 1 } })
  }
  const start = async (name) => {
    await t.visit(page, `#/queues/${name}-dead`)
    await page.getByRole("heading", { level: 1, name: `${name}-dead` }).waitFor()
    await press(within(page, "Health"), "Redrive…")
    await inDialog(page, "Redrive").click()
  }
  const failingAgain = (name, respond) => async (route) => {
    const response = await route.fetch()
    await settle(t, name, "dead-letter", { reason: "still broken" })
    await respond(route, response)
  }
  const page = await t.inside()

  await create("few")
  await deadLetter(t, "few", 15)
  await create("many")
  await deadLetter(t, "many", total)
  await page.route(/redrive$/, failingAgain("many", (route, response) => route.fulfill({ response })))
  await start("many")
  await dialog(page).getByText(/^1,100 messages moved\. \d+ not moved: they arrived meanwhile/).waitFor()
  t.is(await sent("many"), 2 * total, "a job that fails again is not moved again")
  await inDialog(page, "Close").click()
  await page.unrouteAll()

  await page.route(/redrive$/, failingAgain("few", (route) => route.abort()), { times: 1 })
  await start("few")
  await dialog(page).getByText("A repeat can also move the messages that have failed again since.").waitFor()
  t.is(await dialog(page).getByRole("status").textContent(), "15 visible messages at the last refresh.", "a lost response is not reported as 0 messages")
  await inDialog(page, "Repeat anyway").click()
  t.is(await t.said(page, /moved/), "At least 10 messages moved. None are left.", "nor does a repeat claim the whole count")

  await create("done")
  await deadLetter(t, "done", 2)
  await page.route(/redrive$/, (route) => route.fetch().then(() => route.abort()), { times: 1 })
  await start("done")
  await inDialog(page, "Repeat anyway").click()
  t.is(await t.said(page, /further/), "The repeat moved no further messages. None are left.", "a repeat that finds nothing says so")

  await create("some")
  await deadLetter(t, "some", 15)
  const failedAt = Date.now()
  await eventually(() => Date.now() > failedAt + 1000)       // timestamps have whole seconds
  await t.visit(page, "#/queues/some-dead")
  await page.route(/redrive$/, failingAgain("some", (route) => route.abort()), { times: 1 })
  await press(within(page, "Failure reasons"), "Redrive…")
  await inDialog(page, "Redrive").click()
  await dialog(page).getByText("15 may have been moved: the request failed.", { exact: true }).waitFor()
  await inDialog(page, "Redrive").click()
  t.is([await t.said(page, /moved/), await sent("some"), await visible(t, "some-dead")], ["15 messages moved.", 30, 10], "chosen messages move once, even after a lost response")

  await create("ordered", "fifo")
  for (const id of ["a", "b"]) {
    await t.api("POST", "/queues/ordered/messages", { body: id, groupId: "g", deduplicationId: id })
    await settle(t, "ordered", "dead-letter", { reason: "broken" })
  }
  await t.api("POST", "/queues/ordered-dead/messages/receive", { maxMessages: 1, visibilityTimeoutSeconds: 3600 })
  await start("ordered")
  await inDialog(page, "Close").waitFor()
  t.is(await dialog(page).getByRole("status").textContent(),
    "0 messages moved. 1 not moved: a message of their group is in flight. Try again later.", "a group in flight is named as the cause")
}

export async function secrets(t) {
  const deliveries = []
  const hook = createServer((request, response) => {
    let body = ""
    request.on("data", (data) => { body += data }).on("end", () => {
      deliveries.push({ body, signature: request.headers["ezgh-signature"] })
      response.end()
    })
  })
  await new Promise((done) => { hook.listen(Number(process.env.HOOK_PORT), "127.0.0.1", done) })
  t.servers.push(hook)
  await t.api("POST", "/queues", { name: "jobs" })
  const page = await t.inside("#/queues/jobs")
  const shown = []

  // The indexes of the shown secrets that sign a delivery, newest first; -1 is one that was never shown.
  async function signers() {
    deliveries.length = 0
    await send(t, "jobs", 1)
    await eventually(() => deliveries.length)
    const [time, ...signatures] = deliveries[0].signature.split(",").map((part) => part.split("=")[1])
    const expected = shown.map((secret) => createHmac("sha256", Buffer.from(secret.slice(6), "base64url")).update(`${time}.${deliveries[0].body}`).digest("hex"))
    return signatures.map((signature) => expected.indexOf(signature))
  }

  async function loseResponse(action, then) {
    const change = await holdChange(page)
    await inDialog(page, action).click()
    await change.arrived()
    await change.settle(true)
    await inDialog(page, "Close").waitFor()
    await inDialog(page, then).click()
    shown.push(await dialog(page).getByLabel("Signing secret", { exact: true }).inputValue())
    await t.shot(page, `after-${then}`)
    await inDialog(page, "I have saved it").click()
  }

  await press(page, "Subscribe an endpoint")
  await dialog(page).getByLabel("Deliver to").selectOption("location")
  await dialog(page).getByLabel("Location name").fill("hook")
  await loseResponse("Subscribe", "Subscribe")
  t.is(await signers(), [0], "a repeated subscribe shows the secret that signs")

  for (const [then, wanted, what] of [
    ["Rotate secret", [1, 0], "a repeated rotation rotates once"], ["Close", [2, 1, 0], "an abandoned one still shows its secret"],
    ["Close", [3, 2, 1, 0], "four secrets are active"], ["Close", [4, 3, 2, 1], "the fourth rotation ends the first, as the dialog says"],
  ]) {
    await press(page, "Rotate secret…")
    await dialog(page).getByText("If this is the fourth rotation within 24 hours, the oldest stops immediately.").waitFor()
    await loseResponse("Rotate secret", then)
    await eventually(async () => (await signers())[0] === wanted[0])
    t.is(await signers(), wanted, what)
  }
}

// A bulk action repeats a failed request by itself.

export async function lateRepeats(t) {
  await t.api("POST", "/queues", { name: "jobs", deduplicationWindowSeconds: 1 })
  const page = await t.inside("#/queues/jobs")
  const blocksReload = () => page.evaluate(() => !window.dispatchEvent(new Event("beforeunload", { cancelable: true })))
  const change = await holdChange(page)

  await press(page, "Send message")
  await dialog(page).getByLabel("Body", { exact: true }).fill("x")
  t.is(await blocksReload(), false, "an idle dialog allows a reload")
  await inDialog(page, "Send").click()
  await change.arrived()
  t.is(await blocksReload(), true, "one that waits for a response asks first")
  await change.settle(true)
  await inDialog(page, "Repeat anyway").waitFor()
  t.is(await visible(t, "jobs"), 1, "after the deduplication window, a repeat is not offered as safe")
}

export async function automaticRepeats(t) {
  const fail = () => settle(t, "jobs", "visibility", { visibilityTimeoutSeconds: 3600, reason: "still broken" })
  await t.api("POST", "/queues", { name: "jobs" })
  await send(t, "jobs", 1)
  await fail()
  const page = await t.inside("#/queues/jobs?state=retrying")

  for (const open of ["Run now", "Run all now…"]) {
    await page.route(/run-now$/, async (route) => {
      await route.fetch()
      await fail()
      await route.fulfill({ status: 504 })
    }, { times: 1 })
    await within(page, "Messages").getByRole("button", { name: open, exact: true }).first().click()
    await inDialog(page, "Run now").click()
    await inDialog(page, "Repeat anyway").waitFor()
    t.is(await visible(t, "jobs"), 0, `${open} does not run a job again after a gateway timeout`)
    await inDialog(page, "Close").click()
  }

  await page.route(/run-now$/, (route) =>
    route.fulfill({ status: 429, headers: { "Retry-After": "3600" }, json: { error: "rate_limited", message: "Slow down." } }), { times: 1 })
  await press(within(page, "Messages"), "Run all now…")
  await Promise.all([page.waitForResponse(/run-now$/).then((response) => response.finished()), inDialog(page, "Run now").click()])
  await inDialog(page, "Stop").click()
  await dialog(page).getByText("Too many requests.").waitFor()
  t.is(await visible(t, "jobs"), 0, "Stop ends the wait for a rate limit, and sends nothing more")
}
