// Filtering dead letters, acting on all matches, links, and scheduled messages.

import { readFileSync } from "node:fs"

import { dialog, eventually, inDialog, previews, within } from "./browser.mjs"
import { checkViews, press, search, visible } from "./triage.mjs"

const read = (path) => readFileSync(new URL(path, import.meta.url), "utf8")
const bodies = (page) => previews(page).allTextContents()
const range = (prefix, length) => Array.from({ length }, (_, i) => `${prefix}-${i}`)

export async function peekAll(t, queue, state = "visible") {
  const messages = []
  for (let token = ""; token !== null;) {
    const page = await t.api("GET", `/queues/${queue}/messages?limit=100&state=${state}${token && `&pageToken=${token}`}`)
    messages.push(...page.messages)
    token = page.nextPageToken
  }
  return messages
}

// queuectl is tested with the same vectors.

export async function vectors(t) {
  const { reasons, messages, search: searches } = JSON.parse(read("../../data/triage.json"))
  const { reasonKey, reasonGroup, messageMatches } = new Function(`${read("../../../src/dashboard/63_message_match.js")}; return { reasonKey, reasonGroup, messageMatches }`)()
  for (const [reason, key] of reasons) t.is(reasonKey(reason), key, `the group of ${JSON.stringify(reason)}`)
  for (const { name, message, group } of messages) t.is(reasonGroup(message), group, `the group of ${name}`)
  for (const { name, message, found, missed } of searches) {
    t.is([...found, ...missed].filter((text) => messageMatches(message, text)), found, `search: ${name}`)
  }
}

// Two outages, in different seconds. The subscription stays paused, so retried messages remain in the source queue.

async function failTwice(t) {
  const endpoint = Object.assign(await t.endpoint(), { status: 500 })
  await t.api("POST", "/queues", { name: "jobs-dead", kind: "fifo", retentionSeconds: 7200 })
  await t.api("POST", "/queues", { name: "jobs", kind: "fifo", contentBasedDeduplication: true, redrivePolicy: { deadLetterQueueId: "jobs-dead", maxReceiveCount: 1 } })
  const { subscription } = await t.api("POST", "/subscriptions", { queueId: "jobs", target: { url: endpoint.url } })
  let total = 0
  let boundary
  for (const [cause, texts] of [["no database", range("old", 120)], ["disk full", [...range("new", 249), '{"name":"M\\u00fcller"}']]]) {
    boundary = Math.ceil(Date.now() / 1000 + 0.001) * 1000
    await eventually(() => Date.now() > boundary)
    endpoint.body = () => cause
    total += texts.length
    while (texts.length) await t.api("POST", "/queues/jobs/messages", { messages: texts.splice(0, 10).map((body) => ({ body, groupId: "g" })) })
    await eventually(async () => await visible(t, "jobs-dead") === total)
  }
  await t.api("POST", `/subscriptions/${subscription}/pause`, {})
  return boundary
}

async function findAndShare(t, page, boundary) {
  await within(page, "Needs attention").getByRole("link", { name: "Open dead letters" }).waitFor()
  await t.visit(page, "#/queues/jobs")
  await page.getByText(/The dead-letter queue jobs-dead has 370 messages\.\s*The oldest expires in (2 h|1 h 5\d min)\./).waitFor()
  await search(page, "Müller")
  await page.getByText("No message in this queue matches").waitFor()
  await checkViews(t, page, "source")
  await page.getByRole("link", { name: "Look for it in the dead letters" }).click()
  await page.getByText("Searched 370 of 370 messages: 1 match.").waitFor()
  await page.getByText("Dead letters are deleted 2 h after they arrive.").waitFor()
  await page.getByText(/370 messages waiting\. The oldest expires in (2 hours|11\d minutes)\./).waitFor()
  await page.locator(".failure").waitFor()
  const [failed, expires] = await page.locator(".failure time").evaluateAll((times) => times.map((time) => Date.parse(time.dateTime)))
  t.is(expires - failed, 7200_000, "a dead letter shows when it expires")

  await page.getByRole("link", { name: "Link", exact: true }).click()
  await page.getByText("State: Visible.").waitFor()
  const link = page.url()
  await page.reload()
  await within(page, "Message").getByRole("group", { name: "Body" }).getByText("ller").waitFor()
  await checkViews(t, page, "message")
  await page.getByRole("link", { name: "Show all messages" }).click()

  await page.getByText("Time and order").click()
  await page.getByLabel("Order").selectOption("newest")
  await page.getByLabel("Before").fill(new Date(boundary + 9 * 3600_000).toISOString().slice(0, 19).replace(/:00$/, ""))
  await page.getByText("Searched 370 of 370 messages: 120 matches.").waitFor()
  t.is(await bodies(page), range("old", 120).reverse().slice(0, 10), "a local time ends the list, which starts with the newest")
  await page.getByLabel("Since").fill(await page.getByLabel("Before").inputValue())
  await page.getByLabel("Before").fill("")
  await search(page, "new-")
  await press(within(page, "Failure reasons"), "http 500: The endpoint returned 500. disk full")
  await page.getByText("Searched 370 of 370 messages: 249 matches.").waitFor()
  await checkViews(t, page, "filtered")

  await press(page, "Log out")
  await page.reload()
  t.is([await page.getByLabel("Organization").inputValue(), await page.getByLabel("Project").inputValue()], ["o", t.project], "a link names its project")
  await t.login(page)
  await page.getByText("Searched 370 of 370 messages: 249 matches.").waitFor()
  await page.getByText("Reason: http 500").waitFor()
  t.is([(await bodies(page))[0], await page.getByLabel("Search messages").inputValue(), Date.parse(`${await page.getByLabel("Since").inputValue()}+09:00`)],
    ["new-248", "new-", boundary], "the URL keeps the filter through a reload and a login")
  return link
}

export async function bulk(t) {
  const boundary = await failTwice(t)
  const page = await t.inside("", { timezoneId: "Asia/Tokyo" })
  const link = await findAndShare(t, page, boundary)

  const held = []
  await page.route(/redrive$/, (route) => held.push(route), { times: 1 })
  await press(page, "Redrive all matches…")
  await dialog(page).getByRole("heading", { name: "Redrive 249 messages?" }).waitFor()
  await inDialog(page, "Redrive").click()
  await eventually(() => held.length)
  await inDialog(page, "Stop").click()
  await held[0].continue()
  await dialog(page).getByText("100 messages moved. 149 left.").waitFor()
  await inDialog(page, "Close").waitFor()
  t.is(await visible(t, "jobs"), 100, "Stop ends the action after the current batch")

  await page.route(/redrive$/, (route) => route.abort(), { times: 1 })
  await inDialog(page, "Redrive").click()
  await dialog(page).getByText("100 messages moved. 100 may have been moved: the request failed. 49 left.").waitFor()
  await dialog(page).getByText("The server cannot be reached.").waitFor()
  await checkViews(t, page, "interrupted")
  const gone = (await peekAll(t, "jobs-dead")).find(({ body }) => body === "new-248")
  await t.api("DELETE", `/queues/jobs-dead/messages/${gone.messageId}`)
  await inDialog(page, "Redrive").click()
  t.is(await t.said(page, /moved/), "248 messages moved. 1 no longer in this queue.", "the action continues, and accounts for every message")
  t.is((await peekAll(t, "jobs")).map(({ body }) => body), range("new", 248), "a FIFO group keeps its order, although the list is newest first")

  await t.visit(page, "#/queues/jobs-dead?since=yesterday")
  await page.getByText("This link has an invalid filter: since=yesterday.").waitFor()
  await t.visit(page, "#/queues/jobs-dead?search=a&search=b")
  await page.getByText("This link has an invalid filter: search=b.").waitFor()
  await t.visit(page, "#/queues/jobs-dead?search=old&project=o/other")
  await page.getByText("This link is for the project o/other.").waitFor()
  await t.visit(page, "#/queues/jobs-dead")
  await press(page.getByRole("row", { name: /no database/ }), "Delete…")
  await inDialog(page, "Delete").click()
  t.is(await t.said(page, /deleted/), "120 messages deleted.", "a group is deleted")
  t.is((await peekAll(t, "jobs-dead")).map(({ body }) => body), ['{"name":"M\\u00fcller"}'], "and no other message")

  await page.goto(link)
  await page.getByText("State: Visible.").waitFor()
  await press(page, "Delete")
  await inDialog(page, "Delete").click()
  await page.getByText(/Message \S+ is not in this queue/).waitFor()
  t.is(await visible(t, "jobs-dead"), 0, "a message is deleted from its own link")
}

export async function workers(t) {
  const trace = `Traceback <b>\u202e\n${'  File "/srv/app/worker.py", in handle\n'.repeat(20)}KeyError`
  const reasons = [trace, trace, ...["red", "green", "blue", "black", "white"].map((color) => `no ${color} ink`)]
  await t.api("POST", "/queues", { name: "prints-dead" })
  await t.api("POST", "/queues", { name: "prints", redrivePolicy: { deadLetterQueueId: "prints-dead", maxReceiveCount: 5 } })
  for (const reason of reasons) {
    await t.api("POST", "/queues/prints/messages", { body: "x" })
    const [{ receiptHandle }] = (await t.api("POST", "/queues/prints/messages/receive", {})).messages
    await t.ask("POST", "/v1/receipts/dead-letter", { entries: [{ receiptHandle, reason }] })
  }
  const page = await t.inside("#/queues/prints-dead")
  const groups = within(page, "Failure reasons")
  await press(groups, "Show more (1 other reason)")
  await groups.getByText("worker: no white ink").waitFor()
  await groups.getByRole("button", { name: "worker: Traceback <b>\\u202e File" }).click()
  await page.getByText("Searched 7 of 7 messages: 2 matches.").waitFor()
  t.is(await page.locator("main b").count(), 0, "a worker's reason is text")
  await checkViews(t, page, "reasons")

  // While the page stays open, one of the two is retried and fails for another reason.
  await t.api("POST", "/queues/prints-dead/redrive", { messageIds: [(await peekAll(t, "prints-dead"))[0].messageId] })
  const [{ receiptHandle }] = (await t.api("POST", "/queues/prints/messages/receive", {})).messages
  await t.ask("POST", "/v1/receipts/dead-letter", { entries: [{ receiptHandle, reason: "no paper" }] })
  await page.evaluate(() => {
    const { now } = Date
    Date.now = () => now() + 120_000
  })
  await press(page, "Delete all matches…")
  await inDialog(page, "Delete").click()
  t.is(await t.said(page, /deleted/), "1 message deleted.", "an old scan is repeated before an action")
}

export async function large(t) {
  await t.api("POST", "/queues", { name: "large", maxMessageBytes: 2 ** 20 })
  for (const name of range("body", 18)) await t.api("POST", "/queues/large/messages", { body: name.padEnd(2 ** 20, ".") })
  const page = await t.open()
  const fetched = []
  page.on("request", (request) => /messages\/[\da-f-]+$/.test(request.url()) && fetched.push(request))
  await t.visit(page, "#/queues/large?order=newest")
  await t.login(page)
  await previews(page).nth(9).waitFor()
  t.is([(await bodies(page)).map((body) => body.split(".")[0]), fetched.length], [range("body", 18).reverse().slice(0, 10), 2],
    "bodies beyond 16 MiB are not kept, and are fetched when they are shown")
  await t.api("POST", "/queues/large/purge", {})

  // Oversized pages reach the limit in two requests.
  const sentAt = new Date().toISOString()
  await page.route(/messages\?.*state=visible/, (route) => {
    const first = Number(new URL(route.request().url()).searchParams.get("pageToken"))
    const messages = range(first, first < 2 ? 10000 : 1).map((id) => ({ messageId: id, sentAt, body: "hit" }))
    return route.fulfill({ json: { messages, nextPageToken: first < 2 ? String(first + 1) : null } })
  })
  await search(page, "hit")
  await page.getByRole("button", { name: "Continue" }).waitFor()
  const all = page.getByRole("button", { name: "Delete all matches…" })
  t.is([await page.getByText("20,000 matches.").count(), await all.count()], [1, 0], "a long scan pauses, and offers no action on part of the matches")
  await press(page, "Continue")
  await all.click()
  await dialog(page).getByText("Delete 20,001 messages from large?").waitFor()
}

export async function scheduled(t) {
  await t.api("POST", "/queues", { name: "reminders", retentionSeconds: 4 * 86400 })
  const page = await t.inside("#/queues/reminders?state=delayed", { timezoneId: "Asia/Tokyo" })
  const due = Math.floor(Date.now() / 60_000) * 60_000 + 2 * 86400_000
  const local = (time) => new Date(time + 9 * 3600_000).toISOString().slice(0, 16)

  await press(page, "Send message")
  await dialog(page).getByLabel("Body").fill("renew")
  await dialog(page).getByLabel("Deliver at").pressSequentially("01")
  await inDialog(page, "Send").click()
  await dialog(page).getByText("Enter a complete date and time.").waitFor()
  await dialog(page).getByLabel("Deliver at").fill(local(due + 3 * 86400_000))
  await inDialog(page, "Send").click()
  await dialog(page).getByText("“Retention”").waitFor()
  await checkViews(t, page, "send")
  await dialog(page).getByLabel("Deliver at").fill(local(due))
  await inDialog(page, "Send").click()
  t.is(Date.parse(await page.getByText("scheduled for").locator("time").getAttribute("datetime")), due, "a message is scheduled in local time")
  await checkViews(t, page, "listed")

  await press(page, "Cancel delivery")
  await inDialog(page, "Cancel delivery").click()
  await page.getByText("No delayed messages.").waitFor()
  t.is((await t.api("GET", "/queues/reminders")).counts.delayed, 0, "and cancelled")
}
