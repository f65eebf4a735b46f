// Fair groups and their in-flight limit in a queue's settings.

import { dialog, inDialog } from "./browser.mjs"

export async function fairGroups(t) {
  const page = await t.inside()
  const fair = dialog(page).getByLabel("Fair groups")
  const limit = dialog(page).getByLabel(/^Max in flight per group/)
  const visible = async () => [await fair.isVisible(), await limit.isVisible()]
  const summary = page.getByText("on, at most 3 running per group")

  await page.getByRole("button", { name: "Create the first queue" }).click()
  await dialog(page).getByLabel("Name", { exact: true }).fill("exports")
  t.is(await visible(), [true, false], "a limit needs fair groups")
  await fair.check()
  await limit.fill("3")
  await dialog(page).getByLabel("Kind").selectOption("fifo")
  t.is(await visible(), [false, false], "a FIFO queue has neither")
  await dialog(page).getByLabel("Kind").selectOption("standard")
  await inDialog(page, "Create queue").click()
  await summary.waitFor()

  await page.getByRole("button", { name: "Edit settings" }).click()
  await fair.waitFor()
  t.is([await fair.isChecked(), await limit.inputValue()], [true, "3"], "the settings are stored")
  await fair.uncheck()
  await inDialog(page, "Save").click()
  await t.said(page, /Settings saved/)
  await summary.waitFor({ state: "detached" })
}
