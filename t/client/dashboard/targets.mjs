// A subscription with a location and custom headers, changed to a URL.

import { dialog, inDialog, rejection, within } from "./browser.mjs"

export async function targets(t) {
  await t.api("POST", "/queues", { name: "jobs" })
  const page = await t.inside("#/queues/jobs")
  const input = (label) => dialog(page).getByLabel(label, { exact: true })
  const stored = async () => (await t.api("GET", "/subscriptions")).subscriptions[0].target
  const edit = () => within(page, "Subscription").getByRole("button", { name: "Edit…" }).click()
  const save = async () => {
    await inDialog(page, "Save").click()
    await dialog(page).waitFor({ state: "detached" })
  }
  const rejected = async (action, pattern, what) => {
    await rejection(page, () => inDialog(page, action).click())
    const text = await dialog(page).locator(".error:not([hidden]), .note.bad").textContent()
    t.ok(pattern.test(text), what, text)
  }

  await page.getByRole("button", { name: "Subscribe an endpoint" }).click()
  await input("Deliver to").selectOption("location")
  t.is(await input("Endpoint").isVisible(), false, "a location has no URL")
  await input("Location name").fill("unknown")
  await rejected("Subscribe", /queues_push_target/, "an unknown location is explained")
  await input("Location name").fill("jobs")
  await inDialog(page, "Add header").click()
  await input("Header name").fill("Host")
  await input("Header value").fill("hush")
  await rejected("Subscribe", /Host.*reserved/, "a reserved header is explained")
  await input("Header name").fill("Authorization")
  await t.axe(page, "the subscription form")
  await inDialog(page, "Subscribe").click()
  await inDialog(page, "I have saved it").click()
  await within(page, "Subscription").getByText("Authorization").waitFor()

  await edit()
  await input("Timeout (seconds)").fill("5")
  await save()
  t.is(await stored(), { kind: "location", name: "jobs", timeoutSeconds: 5, headerNames: ["Authorization"] }, "an edit keeps the headers")

  const url = "https://hooks.example.com/jobs"
  await edit()
  await input("Deliver to").selectOption("https")
  await input("Endpoint").fill(url)
  await rejected("Save", /stored headers cannot go/, "the headers do not follow a new destination")
  await input("Keep the stored headers").uncheck()
  await save()
  t.is(await stored(), { kind: "https", url, timeoutSeconds: 5 }, "a URL without headers")

  const reports = await t.api("POST", "/queues", { name: "attempts" })
  const path = `/subscriptions/${(await t.api("GET", "/subscriptions")).subscriptions[0].subscription}`
  const attributeHeaders = { "X-Acme-Event": "type", "webhook-id": "eventId" }
  const row = (term) => within(page, "Subscription").locator(`dt:text-is("${term}") + dd`)
  await t.api("PATCH", path, { reportQueueId: "attempts", target: { format: "raw", attributeHeaders, signature: { name: "acme", secret: "hush" } } })
  await page.reload()
  await row("Report queue").getByRole("link", { name: "attempts" }).waitFor()
  t.is(await row("Attribute headers").innerText(), "X-Acme-Event from type\nwebhook-id from eventId", "the attribute headers are shown")
  t.is(await row("Signature").innerText(), "acme", "so is the signature's name")
  await t.shot(page, "sender")

  await edit()
  await input("Format").selectOption("batch")
  await rejected("Save", /raw/, "they need the raw format")
  await input("Format").selectOption("raw")
  await save()
  const { target, reportQueueId } = await t.api("GET", path)
  t.is([target.attributeHeaders, target.signature, reportQueueId], [attributeHeaders, { name: "acme" }, reports.queueId], "an edit keeps them")
}
