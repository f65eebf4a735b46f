// A new user creates a queue, subscribes an endpoint, watches it fail and recover, and
// redrives dead letters, by the dashboard alone.

import { createHmac } from "node:crypto"
import { dialog, eventually, inDialog, submitRejected, within } from "./browser.mjs"

export async function story(t) {
  const endpoint = await t.endpoint()
  const page = await t.open()
  const heading = (name) => page.getByRole("heading", { level: 1, name, exact: true })

  // log in

  await t.visit(page)
  await page.getByLabel("API key").fill("qk_wrong")
  await page.getByLabel("Organization").fill("o")
  await page.getByLabel("Project").fill("story")
  await page.getByRole("button", { name: "Log in" }).click()
  await page.getByText("This API key or token is invalid").waitFor()
  t.is(await page.getByLabel("API key").getAttribute("aria-invalid"), "true", "a wrong key is told at its field")
  t.is(await page.evaluate(() => sessionStorage.length), 0, "and not kept")
  await page.getByLabel("Project").fill("a b")
  await page.getByRole("button", { name: "Log in" }).click()
  t.is(await page.getByLabel("Project").getAttribute("aria-invalid"), "true", "so is a project that can be none")
  await t.login(page)
  await page.getByRole("heading", { name: "No queues yet" }).waitFor()
  t.ok(true, "logged in, and told what to do first")

  // two queues

  await page.getByRole("button", { name: "Create the first queue" }).click()
  await dialog(page).getByLabel("Name", { exact: true }).fill("orders-dead")
  await inDialog(page, "Create queue").click()
  await heading("orders-dead").waitFor()
  await page.getByRole("link", { name: "← Queues" }).click()
  await page.getByRole("button", { name: "Create queue" }).click()
  await dialog(page).getByLabel("Name", { exact: true }).fill("orders-dead")
  await submitRejected(page, "Create queue")
  t.ok(true, "a name that is taken is told")
  await dialog(page).getByLabel("Name", { exact: true }).fill("orders")
  await dialog(page).getByLabel("Visibility timeout").fill("x")
  await inDialog(page, "Create queue").click()
  await dialog(page).getByText("Enter whole seconds, or a duration").waitFor()
  await dialog(page).getByLabel("Visibility timeout").fill("1")
  await dialog(page).getByLabel("Dead-letter queue").fill("no-such")
  await inDialog(page, "Create queue").click()
  await page.waitForFunction(() => document.activeElement.getAttribute("aria-invalid") === "true")
  t.is(await page.evaluate(() => document.activeElement.labels[0].textContent), "Dead-letter queue", "the API's error is at its field, and has the focus")
  await dialog(page).getByLabel("Dead-letter queue").fill("orders-dead")
  await dialog(page).getByLabel("Max receive count").fill("2")
  await inDialog(page, "Create queue").click()
  await heading("orders").waitFor()
  await page.getByText("orders-dead", { exact: true }).waitFor()
  t.ok(true, "created, with its dead-letter queue")
  await page.getByText("dead-letter", { exact: true }).waitFor()
  t.ok(true, "which also gets its expired messages")

  // an endpoint that fails

  endpoint.status = 500
  await page.getByRole("button", { name: "Subscribe an endpoint" }).click()
  await dialog(page).getByLabel("Endpoint").fill("http://hooks.example.com/")
  await inDialog(page, "Subscribe").click()
  await page.waitForFunction(() => document.activeElement.getAttribute("aria-invalid") === "true")
  t.is(await page.evaluate(() => document.activeElement.labels[0].textContent), "Endpoint", "an address that is not allowed is told at its field")
  await dialog(page).getByLabel("Endpoint").fill(endpoint.url)
  await inDialog(page, "Subscribe").click()
  await inDialog(page, "I have saved it").waitFor()
  const secret = await dialog(page).getByLabel("Signing secret").inputValue()
  t.ok(/^whsec_/.test(secret), "the secret is shown", secret)
  t.is(await dialog(page).getByLabel("Standard Webhooks secret").inputValue(), `${secret}=`, "with its padded form")
  await page.keyboard.press("Escape")
  await page.keyboard.press("Escape")
  t.ok(await dialog(page).isVisible(), "and not lost by a key")
  await inDialog(page, "I have saved it").click()
  await page.getByText("Active", { exact: true }).waitFor()

  await page.getByRole("button", { name: "Send message" }).click()
  await dialog(page).getByLabel("Body").fill('{"order": 12345678901234567890}')
  await inDialog(page, "Add attribute").click()
  await dialog(page).getByLabel("Attribute name").fill("source")
  await dialog(page).getByLabel("Attribute value").fill("checkout")
  await inDialog(page, "Send").click()
  await t.said(page, /Message .* stored/)
  await t.until(page, page.getByText("Failing", { exact: true }))
  t.ok(await t.until(page, within(page, "Health").getByText("returned 500")), "it is seen to fail, and how")
  await t.shot(page, "failing")

  // its dead letter

  const dead = page.getByRole("link", { name: "orders-dead" })
  await dead.click()
  await heading("orders-dead").waitFor()
  await t.until(page, page.locator(".tiles dd").first().getByText("1", { exact: true }))
  t.ok(/^[1-9][\d.,]* (bytes|KiB)$/.test(await page.locator(".tiles div", { hasText: "Memory" }).locator("dd").textContent()), "its memory is shown")
  await page.locator("section", { hasText: "Messages" }).getByRole("button", { name: "Refresh" }).last().click()
  await page.getByText("Failed in orders after").waitFor()
  t.is(await page.locator("pre.text").textContent(), '{"order": 12345678901234567890}', "the dead letter is as it was sent")
  t.is(await page.locator(".attributes").innerText().then((text) => /source\s*:?\s*checkout/.test(text)), true, "with its attributes")
  t.ok(await page.getByText("Dead-letter queue for").isVisible(), "and knows where it comes from")
  await t.shot(page, "dead")

  // it recovers, and the dead letter goes back

  endpoint.status = 200
  await within(page, "Health").getByRole("button", { name: "Redrive…" }).click()
  await inDialog(page, "Redrive").click()
  await t.said(page, /^1 message moved\.$/)
  await page.getByRole("region", { name: "Settings" }).getByRole("link", { name: "orders", exact: true }).click()
  await heading("orders").waitFor()
  await t.until(page, within(page, "Subscription").getByText("Healthy", { exact: true }))
  t.ok(await page.getByText("Last failure (recovered)").isVisible(), "it has recovered")
  const last = endpoint.got.find((got) => got.status === 200)
  t.is(JSON.parse(last.text).messages.map((m) => m.body), ['{"order": 12345678901234567890}'], "it was delivered")
  const stamp = last.headers["ezgh-signature"].match(/^t=(\d+),v1=(\w+)$/)
  t.is(createHmac("sha256", Buffer.from(secret.slice(6), "base64url")).update(`${stamp[1]}.${last.text}`).digest("hex"), stamp[2],
    "signed with the secret that was shown")

  // pause, resume, change, rotate

  const before = endpoint.got.length
  await page.getByRole("button", { name: "Pause", exact: true }).click()
  await within(page, "Health").getByText("until you resume the subscription").waitFor()
  t.is(await page.evaluate(() => document.activeElement.textContent), "Resume", "the focus stays")
  await page.getByRole("button", { name: "Send message" }).click()
  await dialog(page).getByLabel("Body").fill("while it is paused")
  await inDialog(page, "Send").click()
  await page.locator("pre.text", { hasText: "while it is paused" }).waitFor()
  t.is(endpoint.got.length, before, "paused: nothing is delivered")
  await page.getByRole("button", { name: "Resume deliveries" }).click()
  await eventually(() => endpoint.got.length > before)
  await t.until(page, page.locator(".tiles dd").first().getByText("0", { exact: true }))
  await page.getByRole("button", { name: "Edit…" }).click()
  await dialog(page).getByLabel("Batch size").fill("11")
  await inDialog(page, "Save").click()
  await dialog(page).locator(".error", { hasText: /10/ }).waitFor()
  await dialog(page).getByLabel("Batch size").fill("3")
  await inDialog(page, "Save").click()
  await page.getByText("up to 3").waitFor()
  await page.getByRole("button", { name: "Edit…" }).click()
  await dialog(page).getByLabel("Format").selectOption("raw")
  t.ok(await dialog(page).getByLabel("Batch size").isHidden(), "the raw format has no batch size")
  await inDialog(page, "Save").click()
  await page.locator("dd").getByText("Raw", { exact: true }).waitFor()
  await page.getByRole("button", { name: "Edit…" }).click()
  await dialog(page).getByLabel("Format").selectOption("batch")
  await dialog(page).getByLabel("Batch size").fill("3")
  await inDialog(page, "Save").click()
  await page.getByText("up to 3").waitFor()
  await page.getByRole("button", { name: "Rotate secret…" }).click()
  await inDialog(page, "Rotate secret").click()
  await inDialog(page, "I have saved it").waitFor()
  const next = await dialog(page).getByLabel("Signing secret").inputValue()
  t.is(await dialog(page).getByLabel("Standard Webhooks secret").inputValue(), `${next}=`, "a rotation shows the padded form")
  t.ok(/^whsec_/.test(next) && next !== secret, "another secret")
  await inDialog(page, "I have saved it").click()

  // settings

  await page.getByRole("button", { name: "Edit settings" }).click()
  t.is(await dialog(page).getByLabel("Dead-letter queue").inputValue(), "orders-dead", "settings are those of now")
  await dialog(page).getByLabel("Retention").fill("120")
  await dialog(page).getByLabel("Dead-letter queue").fill("")
  await inDialog(page, "Save").click()
  await page.getByText("off (messages are retried until they expire)").waitFor()
  t.is(await page.locator("dd", { hasText: /^2 min$/ }).count(), 1, "changed")
  await page.getByRole("button", { name: "Edit settings" }).click()
  await dialog(page).getByLabel("Dead-letter queue").fill("orders-dead")
  await inDialog(page, "Save").click()
  await page.getByRole("link", { name: "orders-dead" }).waitFor()

  // the end of all that

  await page.getByRole("button", { name: "Delete…" }).click()
  await inDialog(page, "Delete subscription").click()
  await page.getByRole("button", { name: "Subscribe an endpoint" }).waitFor()
  await t.api("POST", "/queues/orders/messages", { body: "to be purged" })
  await page.getByRole("button", { name: "Purge…" }).click()
  t.ok(await inDialog(page, "Purge queue").isDisabled(), "no purge without the name")
  await dialog(page).getByLabel("Type orders to confirm").fill("orders")
  await inDialog(page, "Purge queue").click()
  await t.said(page, /Queue orders purged\./)
  t.is((await t.api("GET", "/queues/orders")).counts.visible, 0, "purged")
  await page.getByRole("link", { name: "orders-dead" }).click()
  await heading("orders-dead").waitFor()
  await page.getByRole("button", { name: "Delete queue…" }).click()
  await dialog(page).getByLabel("Type orders-dead to confirm").fill("orders-dead")
  await inDialog(page, "Delete queue").click()
  await dialog(page).getByText("This is the dead-letter queue of orders.").waitFor()
  t.ok(true, "what is needed is not deleted, and why")
  await inDialog(page, "Cancel").click()
  await page.getByRole("link", { name: "orders", exact: true }).click()
  await heading("orders").waitFor()
  await page.getByRole("button", { name: "Delete queue…" }).click()
  await dialog(page).getByLabel("Type orders to confirm").fill("orders")
  await inDialog(page, "Delete queue").click()
  await heading("Queues").waitFor()
  await page.getByRole("link", { name: "orders-dead" }).waitFor()
  t.is(await page.getByRole("link", { name: "orders", exact: true }).count(), 0, "deleted")

  // out

  await page.reload()
  await page.getByRole("link", { name: "orders-dead" }).waitFor()
  t.ok(true, "a reload keeps the session")
  await page.getByRole("button", { name: "Log out" }).click()
  await page.getByText("You are logged out.").waitFor()
  t.is(await page.evaluate(() => [sessionStorage.length, localStorage.length, document.cookie]), [0, 0, ""], "nothing is kept")
  await page.goto("about:blank")
  await page.goBack()
  t.ok(await page.getByLabel("API key").isVisible(), "and no way back")
}

// the store is silent for a while

export async function away(t) {
  const redis = process.env.REDIS_PID.split(" ").map(Number)
  await t.api("POST", "/queues", { name: "here" })
  const page = await t.inside()
  await page.getByRole("link", { name: "here" }).waitFor()
  await page.getByText("live", { exact: true }).waitFor()
  for (const pid of redis) process.kill(pid, "SIGSTOP")
  try {
    await t.until(page, page.getByText(/unavailable, retrying in \d+ s/))
    t.ok(true, "the store is away: told, and when it is asked again")
    t.is(await page.getByText("Live updates are temporarily unavailable.").count(), 1, "and read aloud")
    await page.getByRole("button", { name: "Refresh" }).click()
    await page.getByText("Service unavailable.").waitFor()
    t.ok(true, "in words, where it belongs")
    // Once Redis is back, the list reloads by itself and removes this button.
    const tryAgain = await page.getByRole("button", { name: "Try again" }).elementHandle()
    await tryAgain.click()
    await tryAgain.waitForElementState("hidden")
    t.is(await page.getByText("Service unavailable.").count(), 1, "a retry shows its own error")
  } finally {
    for (const pid of redis) process.kill(pid, "SIGCONT")
  }
  await t.until(page, page.getByRole("link", { name: "here" }), 120000)
  await page.locator("td", { hasText: /^0$/ }).first().waitFor()
  await page.getByText("live", { exact: true }).waitFor()
  t.ok(true, "and back")
}
