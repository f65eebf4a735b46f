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
    const page = await t.open({ viewport: { width: 1280, height: 1700 }, ...options })
    await page.clock.setFixedTime(Number(now))
    await t.visit(page, `#/queues/${queue}`)
    await t.login(page)
    await page.getByText("The backlog is shrinking").waitFor()
    await page.getByText("For example:").waitFor()
    await page.getByRole("link", { name: "Open dead letters" }).waitFor()
    await page.getByText("Running (4)").click()
    await page.getByText("Showing 1–4").waitFor()
    await page.getByText("app-2:3890").waitFor()
    if (view === "light") {
      const chart = page.getByRole("slider", { name: "Backlog" })
      await chart.hover({ position: { x: (await chart.boundingBox()).width * 0.6, y: 60 } })
      const { y, height } = await page.locator(".workers").boundingBox()
      await page.screenshot({ path, clip: { x: 0, y: 0, width: page.viewportSize().width, height: y + height + 8 } })
    }
    await t.check(page, view, "3h")
    await within(page, "Charts").getByText("7 days", { exact: true }).click()
    await t.check(page, view, "7d")
  }
})
await browser.stop()
