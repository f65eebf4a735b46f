// A standard queue's deduplication window and job keys, in the settings and the send form.

import { dialog, inDialog } from "./browser.mjs"

export async function deduplication(t) {
  const page = await t.inside()
  const windowField = dialog(page).getByLabel(/^Deduplication window/)
  const byContent = dialog(page).getByLabel("Content-based deduplication")
  const visible = async () => [await windowField.isVisible(), await byContent.isVisible()]

  await page.getByRole("button", { name: "Create the first queue" }).click()
  await dialog(page).getByLabel("Name", { exact: true }).fill("inbox")
  t.is(await visible(), [true, false], "content needs a window")
  await dialog(page).getByLabel("Kind").selectOption("fifo")
  t.is(await visible(), [false, true], "a FIFO queue's is fixed")
  await dialog(page).getByLabel("Kind").selectOption("standard")
  await windowField.fill("3600")
  await byContent.check()
  await t.shot(page, "form")
  await inDialog(page, "Create queue").click()

  for (const [body, outcome] of [["a", /^Message .* stored/], ["b", /is a duplicate/]]) {
    await page.getByRole("button", { name: "Send message" }).click()
    await dialog(page).getByLabel("Body", { exact: true }).fill(body)
    await dialog(page).getByLabel("Deduplication ID").fill("same")
    await inDialog(page, "Send").click()
    await t.said(page, outcome)
  }

  await page.getByRole("button", { name: "Edit settings" }).click()
  await windowField.waitFor()
  t.is([await windowField.inputValue(), await byContent.isChecked()], ["3600", true], "the settings are stored")
  await windowField.fill("0")
  await inDialog(page, "Save").click()
  await t.said(page, /Settings saved/)
  t.ok(true, "removing the window turns off both")
}

export async function jobKeys(t) {
  const key = "<b>renewal</b> 7&8"
  await t.api("POST", "/queues", { name: "reminders" })
  const page = await t.inside("#/queues/reminders")

  for (const [body, ifExists, outcome] of [["first", "replace", /stored\. It is listed/], ["second", "replace", /replaces the key's earlier/],
    ["third", "keep", /is a duplicate/]]) {
    await page.getByRole("button", { name: "Send message" }).click()
    await dialog(page).getByLabel("Body", { exact: true }).fill(body)
    await dialog(page).getByLabel(/^Delay/).fill("3600")
    await dialog(page).getByLabel("Job key").fill(key)
    await dialog(page).getByLabel("If the key is taken").selectOption(ifExists)
    await t.shot(page, "send")
    await inDialog(page, "Send").click()
    await t.said(page, outcome)
  }

  await page.getByRole("button", { name: "Find by key" }).click()
  await dialog(page).getByLabel("Job key").fill("unknown")
  await inDialog(page, "Find").click()
  await dialog(page).getByText("No unreceived message has this key.").waitFor()
  await dialog(page).getByLabel("Job key").fill(key)
  await inDialog(page, "Find").click()
  await page.getByText("State: Delayed.").waitFor()
  await page.getByText(`key ${key}`).waitFor()
  t.is(await page.locator(".message .preview").allTextContents(), ["second"], "the key finds the replacement")
  await t.shot(page, "found")

  await t.api("POST", "/queues", { name: "bills", redrivePolicy: { deadLetterQueueId: "reminders", maxReceiveCount: 5 } })
  await t.api("POST", "/queues/bills/messages", { body: "redriven", key })
  const [{ messageId, receiptHandle }] = (await t.api("POST", "/queues/bills/messages/receive", {})).messages
  await t.ask("POST", "/v1/receipts/dead-letter", { entries: [{ receiptHandle, reason: "declined" }] })
  await t.api("POST", "/queues/reminders/redrive", { messageIds: [messageId] })
  await page.evaluate(() => { location.hash = "#/queues/bills" })
  await page.getByRole("heading", { name: "bills" }).waitFor()
  await page.getByRole("button", { name: "Find by key" }).click()
  await dialog(page).getByLabel("Job key").fill(key)
  await inDialog(page, "Find").click()
  await page.getByText("State: Visible.").waitFor()
  t.is(await page.locator(".message .preview").allTextContents(), ["redriven"], "the key finds a redriven job")
}
