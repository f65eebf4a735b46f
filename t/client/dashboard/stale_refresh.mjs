// A refresh that was read before an action, and arrives after it, must not undo the action's result.

import { dialog, eventually, inDialog, within } from "./browser.mjs"
import { press } from "./triage.mjs"

// Runs the action while the response to a refresh of this URL is held back.

export async function overtakeRefresh(t, page, url, action, result, what) {
  const holdRefresh = async (before) => {
    let held
    await page.route(url, (route) => {
      if (held) return route.continue()
      held = route
    })
    await before()
    await eventually(async () => {
      await page.evaluate(() => scrollTo(0, 0))     // only visible parts are refreshed
      return held
    })
    return held
  }

  const stale = await holdRefresh(() => t.look(page))
  const response = await stale.fetch()
  await action()
  await result.waitFor()

  // The next refresh shows that the page has handled the stale one.
  const next = await holdRefresh(() => stale.fulfill({ response }))
  t.ok(await result.isVisible(), `a stale refresh does not undo ${what}`)
  await next.continue()
}

export async function staleRefresh(t) {
  const { queue } = await t.api("POST", "/queues", { name: "jobs" })
  await t.api("POST", "/subscriptions", { queueId: "jobs", target: { url: (await t.endpoint()).url } })
  await t.pubsub("PUT", "/topics/orders", {})
  await t.pubsub("PUT", "/subscriptions/billing", { topic: `projects/${t.project}/topics/orders`, expirationPolicy: { ttl: "864000s" } })

  const page = await t.inside("#/queues/jobs")
  const subscription = within(page, "Subscription")
  await subscription.getByText("Active").waitFor()
  await overtakeRefresh(t, page, /\/subscriptions\?queue=/, () => press(subscription, "Pause"),
    subscription.getByRole("button", { name: "Resume" }), "a subscription's pause")
  await overtakeRefresh(t, page, `**/queues/${queue}`, () => press(page, "Pause queue"),
    page.getByRole("button", { name: "Resume queue" }), "a queue's pause")

  await t.visit(page, "#/subs/billing")
  await page.getByRole("heading", { level: 1, name: "billing" }).waitFor()
  await overtakeRefresh(t, page, "**/subscriptions/billing", async () => {
    await press(page, "Edit settings")
    await dialog(page).getByLabel("Expires after").fill("")
    await inDialog(page, "Save").click()
  }, within(page, "Settings").getByText("never", { exact: true }), "a Pub/Sub setting")
}
