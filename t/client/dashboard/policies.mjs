// A subscription's retry policy and rate limit, and a queue's rate limit: set, shown, kept and removed.

import { dialog, inDialog, rejection, within } from "./browser.mjs"

export async function policies(t) {
  await t.api("POST", "/queues", { name: "paced", retentionSeconds: 3600 })
  await t.api("POST", "/subscriptions", { queueId: "paced", target: { name: "jobs" } })
  const page = await t.inside("#/queues/paced")
  const card = within(page, "Subscription")
  const input = (label) => dialog(page).getByLabel(label, { exact: true })
  const edit = () => card.getByRole("button", { name: "Edit…" }).click()
  const save = async () => {
    await inDialog(page, "Save").click()
    await dialog(page).waitFor({ state: "detached" })
    const { retryPolicy, rateLimit } = (await t.api("GET", "/subscriptions")).subscriptions[0]
    return [retryPolicy?.delaysSeconds, retryPolicy?.pauseOn, retryPolicy?.pauseAfterSeconds, retryPolicy?.acknowledgeOn, rateLimit && Object.values(rateLimit)].map((value) => value ?? null)
  }

  await edit()
  await input("Retry delays").fill("5s, soon")
  await inDialog(page, "Save").click()
  await dialog(page).getByText("Enter 1 to 20 delays, such as").waitFor()
  await input("Retry delays").fill("5, 90s 2h")
  await input("Pause on").fill("410, 200")
  await dialog(page).getByText(await rejection(page, () => inDialog(page, "Save").click())).waitFor()
  t.is(await input("Pause on").getAttribute("aria-invalid"), "true", "an error about a list item is shown at its field")
  await input("Pause on").fill("410")
  await input("Pause after (seconds)").fill("432000")
  await input("Acknowledge on").fill("302 303")
  await input("Rate limit").fill("1")
  await input("Rate period (seconds)").fill("86400")
  const wanted = [[5, 90, 7200], [410], 432000, [302, 303], [1, 86400, 1]]
  t.is(await save(), wanted, "both settings are stored")

  await t.api("POST", "/queues/paced/messages", { body: "takes the token" })
  for (const text of ["5s, 90s, 2h", "5d of failures", "302, 303", "1 request per 1 d, burst 1", "The retries take 7295 seconds", "Next attempt"]) {
    await card.getByText(text).waitFor()
  }

  for (const [view, width] of [["phone", 390], ["desktop", 1280]]) {
    await page.setViewportSize({ width, height: 1000 })
    await t.check(page, view, "card")
    await edit()
    await input("Burst").scrollIntoViewIfNeeded()
    await t.check(page, view, "form")
    t.is(await save(), wanted, `${view}: an unchanged form keeps them`)
  }

  await edit()
  for (const label of ["Retry delays", "Pause on", "Pause after (seconds)", "Acknowledge on", "Rate limit"]) await input(label).fill("")
  t.is(await save(), [null, null, null, null, null], "empty fields remove them")

  const existing = `whsec_${"a+b/".repeat(8)}`
  await card.getByRole("button", { name: "Pause" }).click()
  await card.getByText("A request").waitFor()
  await card.getByRole("button", { name: "Rotate secret…" }).click()
  await input("Existing signing secret").fill(existing)
  await inDialog(page, "Rotate secret").click()
  t.is(await input("Standard Webhooks secret").inputValue(), existing, "a rotation imports a secret")
}

export async function policyWarning(t) {
  await t.api("POST", "/queues", { name: "pushed", retentionSeconds: 60, retryPolicy: { delaysSeconds: [3600] }, rateLimit: { messages: 1 } })
  await t.api("POST", "/subscriptions", { queueId: "pushed", target: { name: "jobs" } })
  const page = await t.inside("#/queues/pushed")
  await within(page, "Subscription").getByText("Active").waitFor()
  t.is((await page.locator("main").innerText()).match(/Push deliveries \w+|The retries take/g), ["Push deliveries ignore", "The retries take"], "each warning is shown once")
}

export async function queueRate(t) {
  await t.api("POST", "/queues", { name: "metered" })
  await t.api("POST", "/queues/metered/messages", { messages: [{ body: "first" }, { body: "held back" }] })
  const page = await t.inside("#/queues/metered")
  const input = (label) => dialog(page).getByLabel(label, { exact: true })
  const save = async (values) => {
    await page.getByRole("button", { name: "Edit settings" }).click()
    for (const [label, value] of Object.entries(values)) await input(label).fill(value)
    await inDialog(page, "Save").click()
    await dialog(page).waitFor({ state: "detached" })
    return (await t.api("GET", "/queues/metered")).rateLimit
  }

  t.is(await save({ "Rate limit": "1", "Rate period (seconds)": "86400" }), { messages: 1, periodSeconds: 86400, burst: 1 }, "a queue's limit is stored")
  await within(page, "Settings").getByText("1 message per 1 d, burst 1").waitFor()
  await t.api("POST", "/queues/metered/messages/receive", {})
  await t.api("POST", "/queues/metered/messages/receive", {})
  await page.getByRole("heading", { name: "Rate limited" }).waitFor()
  t.is(await save({ "Rate limit": "" }), null, "an empty field removes it")
}
