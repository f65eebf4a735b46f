// A project that has only gates: pause, "Needs attention", limits and resume.

import { dialog, eventually, inDialog, submitRejected, within } from "./browser.mjs"

export async function gates(t) {
  const page = await t.open({ viewport: { width: 1366, height: 768 } })
  const row = page.getByRole("row", { name: /^app / })
  const gate = () => t.api("GET", "/gates/app")
  const checkViews = async (what) => {
    for (const [width, colorScheme] of [[390, "dark"], [390, "light"], [1366, "dark"], [1366, "light"]]) {
      await page.setViewportSize({ width, height: 768 })
      await page.emulateMedia({ colorScheme })
      await t.check(page, `${width}-${colorScheme}`, what)
    }
  }

  await t.visit(page)
  await page.getByLabel("API key").fill(process.env.KEY)
  await page.getByRole("button", { name: "o / gates" }).click()
  await page.getByText("Nothing needs attention").waitFor()
  await page.getByRole("link", { name: "Gates" }).click()
  await row.getByRole("button", { name: "Pause…" }).click()
  await t.shot(page, "pause")
  await inDialog(page, "Pause gate").click()
  await row.getByText("until").waitFor()
  t.ok((await gate()).pausedUntil, "a pause ends by itself unless the user chooses otherwise")

  const response = fetch(`${process.env.URL}/gated`)
  await eventually(async () => (await gate()).counts.waiting === 1)
  await page.getByRole("link", { name: "Queues", exact: true }).last().click()
  const problem = within(page, "Needs attention").getByRole("row", { name: `Paused ${(await gate()).problems[0].message}` })
  await problem.waitFor()
  await t.shot(page, "attention")
  await problem.getByRole("link", { name: "app" }).click()

  await row.getByRole("button", { name: "Edit limits…" }).click()
  await dialog(page).getByLabel("Max concurrency").fill("0")
  await submitRejected(page, "Save")
  await t.shot(page, "limits")
  await t.api("PATCH", "/gates/app", { maxWaiting: 1 })
  await dialog(page).getByLabel("Max concurrency").fill("3")
  await inDialog(page, "Save").click()
  await t.said(page, /Limits saved/)
  await row.getByRole("cell", { name: "3", exact: true }).waitFor()
  t.is(await row.locator("td.n").allTextContents(), ["0", "1", "3", "no limit", "1"], "only the changed limit is saved")
  await row.getByText("Full").waitFor()
  await checkViews("table")

  await row.getByRole("button", { name: "Resume" }).click()
  await row.getByRole("button", { name: "Pause…" }).waitFor()
  t.is((await response).status, 200, "a resume lets the waiting request run")
}
