// The browser's part of t/dashboard/screenshot. Arguments: the picture's path, and Redis's time in milliseconds.

import { createRequire } from "node:module"

import { Browser, VIEWS, within } from "./dashboard/browser.mjs"

const [path, now] = process.argv.slice(2)
const require = createRequire(`${process.env.MODULES}/package.json`)
const browser = new Browser(require("playwright-core").chromium, require("axe-core").source)

await browser.start()
await browser.play("shop", async (t) => {
  const { queue } = await t.api("GET", "/queues/orders")

  for (const [view, options] of VIEWS) {
    const page = await t.open({ viewport: { width: 1200, height: 950 }, ...options })
    await page.clock.setFixedTime(Number(now))
    await t.visit(page, `#/queues/${queue}`)
    await t.login(page)
    await page.getByText("The backlog is shrinking").waitFor()
    await page.getByRole("button", { name: "Copy body" }).first().waitFor()
    if (view === "light") {
      await page.getByRole("button", { name: "Subscribe an endpoint" }).waitFor()
      await page.screenshot({ path })
    }
    await t.check(page, view, "3h")
    await within(page, "Charts").getByText("7 days", { exact: true }).click()
    await t.check(page, view, "7d")
  }
})
await browser.stop()
