// The stories of t/dashboard/failover.t. Environment: URL, CHROMIUM, MODULES, KEY, SHOTS and ONLY as in dashboard.mjs,
// PRIMARY_PID, PRIMARY_PORT, REPLICA_PIDS and SENTINEL_PORT.

import { createRequire } from "node:module"

import { Browser } from "./dashboard/browser.mjs"
import { failover, rejectedWrites } from "./dashboard/outcomes.mjs"

const require = createRequire(`${process.env.MODULES}/package.json`)
const browser = new Browser(require("playwright-core").chromium, require("axe-core").source)

await browser.start()
try {
  const only = process.env.ONLY?.split(",")
  for (const [name, play] of Object.entries({ rejectedWrites, failover })) {       // the last one kills the primary
    if (!only || only.includes(name)) await browser.play(name, play)
  }
} finally {
  await browser.stop()
}
console.log("done")
