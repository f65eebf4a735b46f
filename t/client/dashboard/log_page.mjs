// A log's page against the API: statuses, paging, a group's partitions, dead letters and rates.

import { VIEWS, dialog, inDialog, within } from "./browser.mjs"

const DEFAULT_GROUP = "__QUEUE_MODE__"
const BEGINNING = { timestamp: "1970-01-01T00:00:00Z" }

const range = (length) => Array.from({ length }, (_, i) => i)
const groupRow = (page, name) => within(page, "Consumer groups").getByRole("row", { name })
const seek = (t, queue, group, body) => t.queen("POST", `/consumer-groups/${group}/queues/${queue}/seek`, body)

/** Pushes messages whose transaction ids are m0, m1 and so on. */
const push = (t, queue, length, partitionOf = () => "p", payload = 1) =>
  t.queen("POST", "/push", { items: range(length).map((i) => ({ queue, partition: partitionOf(i), transactionId: `m${i}`, payload })) })

const pop = (t, queue, partition, query) => t.queen("GET", `/pop/queue/${queue}/partition/${partition}?${new URLSearchParams(query)}`)

async function bury(t, queue, consumerGroup, error) {
  const { messages: [{ transactionId, partitionId, leaseId }] } = await pop(t, queue, "p", { consumerGroup })
  await t.queen("POST", "/ack", { transactionId, partitionId, leaseId, consumerGroup, status: "dlq", error })
}

async function showLog(t, page, name) {
  await t.visit(page, `#/logs/${name}`)
  await page.getByRole("heading", { level: 1, name, exact: true }).waitFor()
}

/** Returns the Messages card, and waits until it has loaded. */
async function loaded(page) {
  const card = within(page, "Messages")
  await card.locator("[aria-busy]").waitFor({ state: "detached" })
  return card
}

const shownIds = async (page) => (await loaded(page)).locator(".message header code").allTextContents()

/** Returns the ids of this page and all older ones. */
async function allIds(page) {
  const older = within(page, "Messages").getByRole("button", { name: "Older" })
  const ids = await shownIds(page)
  while (await older.count()) {
    await older.click()
    ids.push(...await shownIds(page))
  }
  return ids
}

async function filterByPartition(page, name) {
  const input = within(page, "Messages").getByLabel("Partition")
  await input.fill(name)
  await input.press("Enter")
}

/** Returns the dialog's summary, and each partition as [name, lag, whether it is leased]. */
async function partitionsOf(t, page, group, view) {
  await groupRow(page, group).getByRole("button", { name: "Partitions" }).click()
  await dialog(page).locator("tbody tr").first().waitFor()
  const summary = await dialog(page).getByText(/^Lag .* leased\.$/).textContent()
  const rows = await dialog(page).locator("tbody tr").evaluateAll((all) =>
    all.map(({ cells }) => [cells[0].textContent, Number(cells[1].textContent), cells[4].textContent === "leased"]))
  if (view) await t.check(page, view, "partitions")
  await inDialog(page, "Close").click()
  return { summary, rows: rows.sort() }
}

const depthOf = (t, queue, group) => t.queen("GET", `/resources/queues/${queue}/depth?group=${group}`)
const lagging = (rows) => rows.filter(([, lag]) => lag > 0)
const asRows = ({ partitions }) => partitions.map((p) => [p.partition, p.pending, p.processing > 0]).sort()

export async function logStatuses(t) {
  const queue = "statuses"
  await push(t, queue, 6, (i) => (i < 4 ? "p" : "q"))
  await pop(t, queue, "p", { batch: 4, autoAck: true })
  await pop(t, queue, "q", { batch: 1 })
  await pop(t, queue, "p", { consumerGroup: "billing", batch: 1, autoAck: true })
  await pop(t, queue, "p", { consumerGroup: "w", batch: 1, autoAck: true })
  await pop(t, queue, "p", { consumerGroup: "w", batch: 2 })

  const groups = [["billing", "billing"], ["w", /^w /], [DEFAULT_GROUP, "no group"]]
  const depths = await Promise.all(groups.map(([group]) => depthOf(t, queue, group)))

  // A group's lag is its newest messages of a partition, and its lease the oldest of those.
  const expected = [["p", ["m3", "m2", "m1", "m0"]], ["q", ["m5", "m4"]]].flatMap(([partition, ids]) => ids.map((id, newer) => {
    const backlogs = depths.map(({ partitions }) => partitions.find((p) => p.partition === partition))
    const consumedBy = backlogs.filter(({ pending }) => newer >= pending).length
    const isLeased = backlogs.some(({ pending, ready }) => newer < pending && newer >= ready)
    return [id, isLeased ? "Leased" : consumedBy === 3 ? "Completed" : "Pending", `consumed by ${consumedBy} of 3 groups`]
  }))
  t.is(expected.map(([, status]) => status), ["Pending", "Leased", "Leased", "Completed", "Pending", "Leased"], "the API's lags and leases give every status")

  for (const [view, options] of [VIEWS[0], VIEWS[2]]) {
    const page = await t.inside(`#/logs/${queue}`, options)
    await page.locator(".message").first().waitFor()
    const card = await loaded(page)
    const shown = await card.locator(".message header").evaluateAll((all) => all.map((header) =>
      [header.querySelector("code").textContent, header.querySelector(".badge").textContent, header.querySelector(".badge + span").textContent]))
    t.is(shown, expected, `${view}: each message has that status`)
    await groupRow(page, "no group").waitFor()
    await t.check(page, view, "page")

    for (const [index, [group, name]] of groups.entries()) {
      const { rows } = await partitionsOf(t, page, name, index === 1 && view)
      t.is(lagging(rows), lagging(asRows(depths[index])), `${view}: the partitions of ${group}`)
    }
    if (view === "phone") continue

    for (const label of ["Pending", "Leased", "Completed"]) {
      await card.getByLabel("Status").selectOption({ label })
      t.is(await shownIds(page), expected.filter(([, status]) => status === label).map(([id]) => id), `the filter ${label}`)
    }
  }
}

export async function logListing(t) {
  const large = "x".repeat(300000)
  const newestFirst = (length) => range(length).map((i) => `m${i}`).reverse()
  await push(t, "large", 30, () => "p", large)
  await push(t, "large-spread", 30, (i) => `p${i % 2}`, large)
  await push(t, "small", 1500)
  await push(t, "wide", 150, (i) => `p${i}`)
  await pop(t, "small", "p", { consumerGroup: "g", batch: 3 })

  const page = await t.inside()
  const open = async (name) => {
    await showLog(t, page, name)
    await (await loaded(page)).getByLabel("Number of messages").selectOption("100")
    return loaded(page)
  }

  await open("large")
  t.is(await shownIds(page), newestFirst(30), "30 messages of 300 KB are on one page")

  let card = await open("small")
  t.is(await allIds(page), newestFirst(1500), "Older reaches all of 1,500 messages")
  await card.getByRole("button", { name: "Newer" }).click()
  t.is((await shownIds(page))[0], "m199", "and Newer goes back")
  await card.getByLabel("Status").selectOption({ label: "Leased" })
  await card.getByText("Searched messages 1–1,000: 0 matches.").waitFor()
  t.is(await allIds(page), ["m2", "m1", "m0"], "so does a status filter")

  await open("wide")
  t.is((await allIds(page)).sort(), newestFirst(150).sort(), "and the messages of 150 partitions")
  t.is(await page.getByText("Enter a partition above").count(), 0, "a complete list has no warning")

  await push(t, "widest", 1001, (i) => `p${i}`)
  card = await open("widest")
  t.ok(await card.getByText("possibly the newest ones. Enter a partition").isVisible(), "the first page warns of partitions that are left out")

  card = await open("large-spread")
  const { length } = await allIds(page)
  t.ok(await card.getByText(`Only ${length} of the log's 30 messages can be listed together. Enter a partition`).isVisible(), "a list that ends early says so")
  await t.shot(page, "cut")
  await filterByPartition(page, "p1")
  t.is((await allIds(page)).length, 15, "and a partition has the rest")
}

export async function logPartitions(t) {
  await push(t, "rewound", 11, (i) => `p${i % 5}`)
  await t.queen("GET", "/pop/queue/rewound?consumerGroup=g&autoAck=true&batch=99&partitions=9")
  await seek(t, "rewound", "g", BEGINNING)
  await push(t, "begun", 150, (i) => `p${i}`)
  for (const i of range(3)) await pop(t, "begun", `p${i}`, { consumerGroup: "g", autoAck: true })

  const page = await t.inside()
  for (const [queue, lag, partitions, listed] of [["rewound", 11, 5, 5], ["begun", 147, 147, 150]]) {
    await showLog(t, page, queue)
    const { summary, rows } = await partitionsOf(t, page, /^g /)
    const cells = await groupRow(page, /^g /).getByRole("cell").allTextContents()
    t.is([cells[0], cells[2], summary], [`${lag}`, `${partitions}`, `Lag ${lag} in ${partitions} partitions, 0 leased.`], `${queue}: the row and the dialog agree`)
    t.is([rows.length, rows], [listed, asRows(await depthOf(t, queue, "g"))], `${queue}: the dialog has every partition`)
  }

  await groupRow(page, /^g /).getByRole("button", { name: "Seek…" }).click()
  await dialog(page).getByLabel("Seek to").selectOption("start")
  await t.queen("DELETE", "/consumer-groups/g/queues/begun")
  await inDialog(page, "Seek group").click()
  await dialog(page).getByText("It may have been deleted. Nothing was changed.").waitFor()
  await t.shot(page, "deleted")
  t.is(await t.queen("GET", "/consumer-groups?queue=begun"), [], "a seek does not create a deleted group again")
}

export async function logDeadLetters(t) {
  const queue = "twice"
  await push(t, queue, 1)
  await bury(t, queue, "audit", "first")
  await bury(t, queue, "billing", "second")
  await seek(t, queue, "audit", BEGINNING)
  await bury(t, queue, "audit", "third")
  await bury(t, queue, DEFAULT_GROUP, "fourth")

  const page = await t.inside(`#/logs/${queue}`)
  const dead = within(page, "Dead letters")
  for (const [error, button, action, left] of [
    ["first", "Redrive…", "Redrive", ["fourth", "third", "second"]], ["third", "Delete…", "Delete dead letter", ["fourth", "second"]],
  ]) {
    await dead.locator(".message", { hasText: error }).getByRole("button", { name: button }).click()
    await inDialog(page, action).click()
    await dead.getByText(`${left.length} dead letters`).waitFor()
    t.is(await dead.locator(".message .note").allTextContents(), left, `${action} removes the chosen row`)
  }

  // the default group

  const texts = []
  for (const name of ["Partitions", "Seek…", "Delete…"]) {
    await groupRow(page, "no group").getByRole("button", { name }).click()
    await dialog(page).getByRole("heading", { name: "consumers without a group" }).waitFor()
    texts.push(await page.locator("body").innerText())
    if (name === "Seek…") {
      await dialog(page).getByLabel("Seek to").selectOption("end")
      await inDialog(page, "Seek group").click()
      texts.push(await t.said(page, /Moved the offset/))
    } else if (name === "Delete…") {
      await dialog(page).getByLabel("Type no group to confirm").fill("no group")
      await inDialog(page, "Delete group").click()
      texts.push(await t.said(page, /Offsets of .* deleted/))
    } else {
      await inDialog(page, "Close").click()
    }
  }
  t.is(texts.filter((text) => text.includes(DEFAULT_GROUP)).length, 0, "the API's name of the default group is never shown")
}

export async function logRates(t) {
  const queue = "rates"
  await t.queen("POST", "/configure", { queue, options: { leaseTime: 0 } })
  await push(t, queue, 20)
  for (const consumerGroup of ["skipper", "worker"]) await pop(t, queue, "p", { consumerGroup, autoAck: true })

  const page = await t.inside(`#/logs/${queue}`)
  const cell = (group, label) => groupRow(page, group).locator(`[data-label="${label}"]`)
  await cell("worker", "Lag").getByText("19").waitFor()
  t.is(await within(page, "Options").locator("dt:text-is('Lease time') + dd").textContent(), "1 min", "a lease time of 0 is 60 seconds")

  await seek(t, queue, "skipper", { toEnd: true })
  await pop(t, queue, "p", { consumerGroup: "worker", batch: 19, autoAck: true })
  await t.until(page, cell("worker", "Lag").getByText("0", { exact: true }))
  const rates = await Promise.all(["skipper", "worker"].map(async (group) => parseFloat(await cell(group, "Consume rate").textContent())))
  t.ok(rates[0] === 0 && rates[1] > 0, "skipped messages are not in the consume rate", rates)
}
