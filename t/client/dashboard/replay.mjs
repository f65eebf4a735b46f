// Replaying an archive's messages by search, time or selection. dashboard.t declares the queues.

import { dialog, inDialog, submitRejected, VIEWS } from "./browser.mjs"
import { press, search, visible } from "./triage.mjs"

export async function replay(t) {
  for (const type of ["invoice.paid", "invoice.paid", "customer.created", "customer.deleted"]) {
    await t.api("POST", "/queues/archive/messages", { body: JSON.stringify({ type }) })
  }

  const [[desktop], , [phone, phoneOptions]] = VIEWS
  const page = await t.inside("#/queues/archive")
  await search(page, "invoice.paid")
  await page.getByText("2 matches.").waitFor()
  await t.shot(page, `${desktop}-matches`)
  await press(page, "Replay all matches…")
  await inDialog(page, "Replay").click()
  await dialog(page).getByText("Enter the name of a queue.").waitFor()
  await t.shot(page, `${desktop}-dialog`)
  await dialog(page).getByLabel("Destination").fill("misspelled")
  await submitRejected(page, "Replay")
  await dialog(page).getByLabel("Destination").fill("inbox")
  await inDialog(page, "Replay").click()
  await dialog(page).waitFor({ state: "detached" })
  t.is([await visible(t, "inbox"), await visible(t, "archive")], [2, 2], "the matches move from the archive to the destination")

  const small = await t.inside("#/queues/archive?since=2020-01-01T00:00:00Z", phoneOptions)
  await small.getByRole("button", { name: "Replay all matches…" }).waitFor()
  await small.locator(".message").first().getByRole("checkbox").check()
  await t.check(small, phone, "selection")
  await press(small, "Replay selected")
  await dialog(small).getByLabel("Destination").fill("inbox")
  await t.shot(small, `${phone}-dialog`)
  await inDialog(small, "Replay").click()
  await dialog(small).waitFor({ state: "detached" })
  t.is([await visible(t, "inbox"), await visible(t, "archive")], [3, 1], "only the selected message is replayed")
}
