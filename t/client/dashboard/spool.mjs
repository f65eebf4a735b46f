// A push while Redis hangs, and the banner's findings about the spool.

import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs"

import { dialog, inDialog, within } from "./browser.mjs"

const { REDIS_PID: pids, SPOOL: directory } = process.env

const signalRedis = (signal) => pids.split(" ").forEach((pid) => process.kill(Number(pid), signal))

export async function spool(t) {
  const folder = `${directory}/o.logs`
  const page = await t.inside("#/logs", { project: "logs" })
  const banner = within(page, "Server diagnostics")

  await page.getByRole("button", { name: "Push a message" }).click()
  await dialog(page).getByLabel("Log", { exact: true }).fill("buffered")
  await dialog(page).getByLabel("Payload").fill("1")

  signalRedis("SIGSTOP")
  try {
    await inDialog(page, "Push").click()
    t.ok(/waits in the node's spool/.test(await t.said(page, /^Message /)), "a spooled message is not called stored")

    // A rejected file, and a folder that cannot be listed
    const [name] = readdirSync(folder)
    mkdirSync(`${folder}/rejected`)
    writeFileSync(`${folder}/rejected/${name}`, "damaged")
    writeFileSync(`${directory}/o.unusable`, "")
    mkdirSync(`${directory}/.o.unusable`)

    for (const check of ["spool_waiting", "spool_rejected", "spool_failing"]) {
      t.ok(await t.until(page, banner.getByText(check)), `the banner has ${check}`)
    }
  } finally {
    signalRedis("SIGCONT")
  }

  for (const path of [`${folder}/rejected`, `${directory}/o.unusable`]) rmSync(path, { recursive: true })
  t.ok(await t.until(page, page.getByRole("link", { name: "buffered" })), "the replay creates the log")
}
