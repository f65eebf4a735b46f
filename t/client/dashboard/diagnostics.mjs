// The banner of server diagnostics, while Redis's settings change.

import { execFileSync } from "node:child_process"

import { VIEWS, within } from "./browser.mjs"

const { REDIS_SOCKET: socket, REDIS_PID: pids, LIMITED: limited } = process.env
const ROUTE = "/v1/organizations/-/diagnostics"

const configure = (...settings) => execFileSync("redis-cli", ["-e", "-s", socket, "config", "set", ...settings])
const permit = (...rules) => execFileSync("redis-cli", ["-e", "-s", socket, "acl", "setuser", "default", ...rules])
const banner = (page) => within(page, "Server diagnostics")

async function responseTo(page, action) {
  const [response] = await Promise.all([page.waitForResponse((r) => r.url().endsWith(ROUTE)), action()])
  await response.finished()
  await page.getByRole("heading", { level: 1, name: "Queues" }).waitFor()
  return response
}

export async function diagnostics(t) {
  await t.api("POST", "/queues", { name: "orders" })

  const page = await t.open()
  await t.visit(page)
  permit("-scan")
  const { findings: harmless } = await (await responseTo(page, () => t.login(page))).json()
  permit("+scan")
  t.ok(harmless.length > 0 && !await banner(page).isVisible(), "findings of the level unknown get no banner", JSON.stringify(harmless))

  configure("maxmemory-policy", "allkeys-lru")
  permit("-memory|usage")
  try {
    await t.until(page, banner(page).getByText("2 problems"))
    const { findings } = await t.ask("GET", ROUTE)
    const text = await banner(page).textContent()
    t.is(findings.filter(({ message, fix }) => text.includes(message) && text.includes(`Fix: ${fix}`)).map(({ check }) => check),
      ["eviction", "no_memory_usage"], "each finding is shown with its fix")

    for (const [view, options] of [...VIEWS, ["phone-light", { ...VIEWS[2][1], colorScheme: "light" }]]) {
      const other = await t.inside("", options)
      await banner(other).getByText("2 problems").waitFor()
      await t.check(other, view, "warnings")
      await other.close()
    }

    await banner(page).getByText("2 problems").click()
    await page.getByRole("table", { name: /^Queues with/ }).getByRole("link", { name: "orders" }).click()
    await page.getByRole("heading", { level: 1, name: "orders" }).waitFor()
    t.is([await banner(page).isVisible(), await banner(page).getByRole("list").isVisible()], [true, false], "it stays collapsed on the next page")
    await banner(page).getByText("2 problems").click()

    await page.getByRole("button", { name: "Log out" }).click()
    t.ok(!await banner(page).isVisible(), "logging out removes it")
    await t.visit(page, "#/")
    t.is((await responseTo(page, () => t.login(page, { as: limited }))).status(), 403, "a key without the permission")
    t.ok(!await banner(page).isVisible(), "sees no banner")
    t.is(await page.getByText("queues.diagnostics").count(), 0, "and no error about it")
    await page.getByRole("button", { name: "Log out" }).click()
    await t.login(page)
    await banner(page).waitFor()
  } finally {
    configure("maxmemory-policy", "noeviction")
    permit("+memory|usage")
  }

  await t.look(page)
  await banner(page).waitFor({ state: "hidden" })
  t.ok(await page.getByRole("button", { name: "Log out" }).isVisible(), "it disappears after the fix")

  const pid = Number(pids.split(" ")[0])
  process.kill(pid, "SIGSTOP")
  try {
    await t.until(page, banner(page).getByText("Error", { exact: true }))
    await t.check(page, "light", "error")
  } finally {
    process.kill(pid, "SIGCONT")
  }
  await t.until(page, page.getByText("live", { exact: true }))
}
