// An outage of the application behind a declared inbox. dashboard.t has the configuration.

import { createHmac } from "node:crypto"
import { writeFileSync } from "node:fs"
import { request } from "node:http"

import { dialog, eventually, inDialog, within } from "./browser.mjs"
import { DESKTOP, inEveryView, isOnScreen } from "./problems.mjs"
import { press } from "./triage.mjs"

const MARKUP = "<img src=x onerror=window.hacked=1>"

// Unlike fetch(), this keeps the spelling of header names, repeated headers and markup in a path.

function sendWebhook(path, body, headers) {
  const signature = `sha256=${createHmac("sha256", process.env.WEBHOOK_SECRET).update(body).digest("hex")}`
  return new Promise((resolve, reject) => {
    request(process.env.URL, { method: "POST", path, headers: { "Content-Type": "application/json", "X-Hub-Signature-256": signature, ...headers } },
      (response) => response.resume().on("end", resolve)).on("error", reject).end(body)
  })
}

async function readRequests(t, page) {
  const rows = page.locator(".message")
  await rows.nth(9).waitFor()
  await inEveryView(t, page, "outage", async (view, viewport) => {
    await page.evaluate(() => scrollTo(0, 0))
    t.ok(await isOnScreen(within(page, "Health").getByRole("heading", { name: "Deliveries are failing" })), `${view}: the first screen names the outage`)
    if (viewport !== DESKTOP) return
    await within(page, "Messages").evaluate((card) => card.scrollIntoView())
    t.is([await rows.count(), await isOnScreen(rows.first()), await isOnScreen(rows.last())], [10, true, true], `${view}: ten webhooks fit on one screen`)
  })

  const row = rows.filter({ hasText: "<b>" })
  t.is(await row.locator("summary").locator("strong, .proof, .badge").allTextContents(),
    ["POST /webhooks/<b>?token=(hidden)", "Verified: hub", "http 502"], "a row has the method, path, verification and last result")
  await row.locator("summary").click()
  const lines = row.getByRole("group", { name: "Request headers" }).locator("div")
  await lines.first().waitFor()
  t.is((await lines.allTextContents()).filter((line) => /^(POST|Host|Content-Type|X-[NT])/.test(line)), [
    "POST /webhooks/<b>?token=(hidden)", `Host: ${new URL(process.env.URL).host}`, "Content-Type: application/json", `X-Note: ${MARKUP}`, "X-Note: a, b", "X-Token: (hidden)",
  ], "opened, it has the request's header lines")
  t.is(await row.getByRole("group", { name: "Body" }).textContent(), `${MARKUP}\\u202e`, "and its body")
  t.is([await page.locator("main img, main b").count(), await page.evaluate(() => window.hacked), /ezgh\.|s3cret/.test(await row.textContent())],
    [0, undefined, false], "all as text, without storage attributes or credentials")
  await inEveryView(t, page, "opened", () => {})
}

async function changeDeclared(t, page) {
  const warned = () => dialog(page).locator(".field:has(.caution):visible > label").allTextContents()
  const cancel = async () => {
    await inDialog(page, "Cancel").click()
    await dialog(page).waitFor({ state: "detached" })
  }
  await within(page, "Subscription").getByText("Original request (unwrap)").waitFor()
  await press(page, "Edit settings")
  await dialog(page).waitFor()
  t.is(await warned(), ["Retention (seconds)", "Max message size (bytes)", "Retry delays", "Rate limit"], "declared and ignored settings have warnings")
  await dialog(page).getByLabel("Retention").fill("86400")
  await t.check(page, "light", "settings")
  await press(dialog(page), "Save until the next reload")
  t.is(await t.said(page, /saved/), "Settings saved. The next reload restores: Retention. For a lasting change, edit queues_queue in nginx.conf.",
    "a change that a reload undoes is no plain success")

  await press(page, "Edit…")
  await dialog(page).waitFor()
  t.is(await warned(), ["Deliver to", "Location name", "Retry delays"], "so have the subscription's declared settings")
  await dialog(page).getByLabel("Max concurrency").fill("5")
  await press(dialog(page), "Save")
  t.is(await t.said(page, /saved/), "Subscription saved. Changes apply from the next delivery.", "a lasting change gets no warning")
  for (const name of ["Delete…", "Delete queue…"]) {
    await page.locator(".halves").getByRole("button", { name }).click()
    await dialog(page).getByText("so nginx creates it again").waitFor()
    await cancel()
  }
}

export async function inbox(t) {
  await sendWebhook("/webhooks/<b>?token=s3cret", `${MARKUP}\u202e`, { "X-Note": [MARKUP, "a, b"], "X-Token": "s3cret" })
  const counts = async () => (await t.api("GET", "/queues/inbox")).counts
  await eventually(async () => (await counts()).retrying === 1)
  for (let i = 1; i < 10; i++) {
    await sendWebhook("/webhooks/github", JSON.stringify({ action: "opened", number: i, text: "lorem ipsum ".repeat(200) }), { "X-GitHub-Event": "issues" })
  }

  const page = await t.inside("", { viewport: DESKTOP })
  const problems = within(page, "Needs attention")
  await problems.getByRole("row", { name: "inbox Deliveries are failing" }).waitFor()
  await page.getByRole("rowheader", { name: /^archive ?Archive$/ }).waitFor()
  t.is(await problems.getByRole("rowheader").allTextContents(), ["inbox"], "only the inbox needs attention")

  // The circuit breaker holds messages back until a run-now resets it.
  await eventually(async () => {
    const { visible, retrying } = await counts()
    const { messages } = await t.api("GET", "/queues/inbox/messages?state=retrying&limit=1")
    if (visible && messages.length) await t.api("POST", "/queues/inbox/messages/run-now", { messageIds: [messages[0].messageId] })
    return retrying === 10
  })
  await problems.getByRole("link", { name: "inbox" }).click()
  await within(page, "Health").getByText("Check the application behind").waitFor()
  await readRequests(t, page)

  const health = within(page, "Health")
  await press(within(page, "Subscription"), "Pause")
  await health.getByText("nginx does not retry until you resume.").waitFor()
  t.is([await health.getByRole("heading").allTextContents(), await health.getByRole("button").allTextContents()],
    [["Deliveries are failing", "Paused (subscription)"], ["Show failure reasons", "Resume deliveries"]], "a pause stops the retries")
  await press(health, "Resume deliveries")

  writeFileSync(process.env.APP_IS_UP, "")
  await press(within(page, "Health"), "Run all now…")
  await inDialog(page, "Run now").click()
  await t.until(page, within(page, "Health").getByText("Healthy"))
  await t.until(page, page.getByText("10 sent, 10 acknowledged"))
  await changeDeclared(t, page)
}
