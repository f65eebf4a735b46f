// Disk use, messages in files, and a message whose file is lost.

import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"

import { dialog, eventually, inDialog, VIEWS } from "./browser.mjs"
import { press, search, visible } from "./triage.mjs"

const PADDING = " and more".repeat(100)

/** Returns the path of the project's only file. */
function onlyFile() {
  const project = `${process.env.BACKLOG}/o/backlog`
  const [folder] = readdirSync(project)
  return `${project}/${folder}/${readdirSync(`${project}/${folder}`)[0]}`
}

export async function backlog(t) {
  const failed = await t.api("POST", "/queues", { name: "failed" })
  await t.api("POST", "/queues", { name: "small" })
  await t.api("POST", "/queues", { name: "orders", redrivePolicy: { deadLetterQueueId: failed.queueId, maxReceiveCount: 5 } })

  // A worker writes files once it has read the directory's id.
  await eventually(async () => {
    await t.api("POST", "/queues/orders/purge", {})
    await t.api("POST", "/queues/orders/messages", { body: `order A-1${PADDING}` })
    return (await t.api("GET", "/queues/orders")).counts.approximateDiskBytes > 0
  })
  const file = onlyFile()
  const content = readFileSync(file)
  rmSync(file)
  await t.api("POST", "/queues/orders/messages", { body: `order A-2${PADDING}`, attributes: { customer: "42" } })

  const [[desktop], , [phone, phoneOptions]] = VIEWS
  const list = await t.inside("#/queues")
  await list.getByRole("row", { name: /^orders/ }).getByText("8 KiB on disk").waitFor()
  t.is(await list.getByText("on disk").count(), 1, "only the queue with files shows disk use in the list")
  await t.check(list, desktop, "list")

  const page = await t.inside("#/queues/orders")
  const [lost, intact] = [page.locator(".message").first(), page.locator(".message").last()]
  await lost.getByText("Body lost").waitFor()
  await press(page, "Open all")
  await intact.getByRole("group", { name: "Body" }).waitFor()
  t.is(await page.locator(".tiles > div").last().innerText(), "Disk\n8 KiB", "the queue's page shows it too")
  t.is(await lost.getByRole("button").allInnerTexts(), ["Delete"], "a lost body cannot be copied")
  t.is(await intact.getByRole("group", { name: "Body" }).innerText(), `order A-2${PADDING}`, "a message in a file is shown as it was sent")
  await t.check(page, desktop, "queue")

  await search(page, "order A-")
  await page.getByText("1 match. The content of 1 message is lost, and could not be searched.").waitFor()

  await t.api("POST", "/queues/orders/messages/receive", { maxMessages: 10, visibilityTimeoutSeconds: 3600 })
  await eventually(async () => await visible(t, "failed") === 1)

  const small = await t.inside("#/queues/failed", phoneOptions)
  await small.getByRole("button", { name: /^body_lost/ }).waitFor()
  await small.getByText("Body lost").waitFor()
  await t.check(small, phone, "dead-letter")

  writeFileSync(file, content)
  await press(small, "Redrive")
  await inDialog(small, "Redrive").click()
  await dialog(small).waitFor({ state: "detached" })
  const { messages } = await t.api("POST", "/queues/orders/messages/receive", {})
  t.is(messages.map(({ body }) => body), [`order A-1${PADDING}`], "after its file is restored, a retry delivers the message")

  await t.visit(page, "#/queues/small")
  await page.getByRole("heading", { name: "small" }).waitFor()
  t.is(await page.locator(".tiles dt").last().innerText(), "Memory", "a queue without files has no Disk figure")
}
