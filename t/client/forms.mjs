// The stories of t/dashboard/forms.t. Environment: URL, CHROMIUM, MODULES, KEY, SHOTS and ONLY as in dashboard.mjs,
// JWT_SECRET, and HOOK_PORT (the upstream of the push target "hook").

import { createRequire } from "node:module"

import { Browser } from "./dashboard/browser.mjs"
import { dialogs } from "./dashboard/dialogs.mjs"
import { conflicts, defaults, editForms, neighbours } from "./dashboard/edit_forms.mjs"
import { errorLabels, expiredToken, failingProxy, losses, views } from "./dashboard/explanations.mjs"
import { sendMistakes, words } from "./dashboard/mistakes.mjs"
import { automaticRepeats, lateRepeats, navigation, redriveOnce, secrets } from "./dashboard/once.mjs"

const require = createRequire(`${process.env.MODULES}/package.json`)
const browser = new Browser(require("playwright-core").chromium, require("axe-core").source)

await browser.start()
try {
  const only = process.env.ONLY?.split(",")
  const wanted = Object.entries({
    conflicts, editForms, dialogs, neighbours, sendMistakes, words, defaults, navigation, redriveOnce, automaticRepeats, lateRepeats, secrets,
    losses, errorLabels, views, expiredToken, failingProxy,
  }).filter(([name]) => !only || only.includes(name))
  await Promise.all([1, 2].map(async () => {
    while (wanted.length) await browser.play(...wanted.shift())
  }))
} finally {
  await browser.stop()
}
console.log("done")
