// No page claims a result that did not happen. Each claim is compared with what the API has afterwards.

import { execFileSync } from "node:child_process"

import { dialog, eventually, inDialog, within } from "./browser.mjs"
import { deadLetter } from "./dialogs.mjs"
import { checkWidths } from "./explanations.mjs"
import { press } from "./triage.mjs"

const { KEY, PRIMARY_PID, PRIMARY_PORT, REPLICA_PIDS, SENTINEL_PORT } = process.env

const redis = (port, ...words) => execFileSync("redis-cli", ["-h", "127.0.0.1", "-p", port, ...words], { encoding: "utf8" }).trim()
const signal = (pids, name) => pids.split(" ").forEach((pid) => process.kill(Number(pid), name))
const canSend = (t) => t.api("POST", "/queues/barrier/messages", { body: "x" }).then(() => true, () => false)

// Only sends wait for a replica, and it receives them after all earlier writes.
const replicated = (t) => eventually(() => canSend(t))

/** Waits until the page reports an outcome, and returns "done", "uncertain" or "failed". */
async function claimOf(page, success) {
  const handle = await page.waitForFunction(() => {
    const open = document.querySelector("dialog[open]")
    return open ? !open.hasAttribute("data-locked") && open.querySelector(".note.bad") && open.innerText : window.said.pop()
  }, null, { polling: 200 })
  const text = await handle.jsonValue()
  return success?.test(text) ? "done" : /may have/.test(text) ? "uncertain" : "failed"
}

export async function rejectedWrites(t) {
  await t.api("POST", "/queues", { name: "barrier", schedules: [{ name: "leap", cron: "0 9 29 2 *" }] })
  await t.pubsub("PUT", "/topics/events", {})
  await t.queen("POST", "/configure", { queue: "audit", options: {} })
  await replicated(t)
  const page = await t.inside()

  redis(PRIMARY_PORT, "CONFIG", "SET", "min-replicas-to-write", "3")
  try {
    for (const [route, button, values, action] of [
      ["#/queues/barrier", "Send message", { Body: "x" }, "Send"],
      ["#/queues/barrier", /^Run now/, {}, "Run now"],
      ["#/queues/barrier", "Edit settings", { "Delay (seconds)": "5" }, "Save"],
      ["#/topics/events", /^Publish/, { Data: "x" }, "Publish"],
      ["#/logs", "Push a message", { Log: "audit", Payload: "1" }, "Push"],
    ]) {
      await t.visit(page, route)
      await page.getByRole("button", { name: button }).first().click()
      for (const [label, value] of Object.entries(values)) await dialog(page).getByLabel(label, { exact: true }).fill(value)
      await inDialog(page, action).click()
      t.is([await claimOf(page), await dialog(page).locator("footer button").allTextContents()], ["failed", ["Cancel", action]], `${action} reports only the rejection`)
      if (action === "Send") await t.shot(page, "send")
      await dialog(page).locator("footer button").first().click()
    }
  } finally {
    redis(PRIMARY_PORT, "CONFIG", "SET", "min-replicas-to-write", "0")
  }

  const { totals, delaySeconds } = await t.api("GET", "/queues/barrier")
  t.is([totals.sent, delaySeconds, (await t.queen("GET", "/messages?queue=audit")).messages], [1, 0, []], "and nothing has changed")
}

const DEAD_LETTERS = 3

// effect() is how often the action has happened.
const ACTIONS = {
  send: {
    button: "Send message", values: { Body: "x" }, success: /^Message \S+ stored|is a duplicate/,
    effect: (queue) => queue.totals.sent,
  },
  save: {
    button: "Edit settings", values: { "Delay (seconds)": "5" }, success: /^Settings saved/,
    effect: (queue) => Number(queue.delaySeconds === 5),
  },
  pause: {
    success: /^Queue \S+ paused/,
    effect: (queue) => Number(queue.state === "paused"),
  },
  redrive: {
    button: "Redrive dead letters…", values: {}, success: /^(At least )?3 messages moved\./,
    effect: (queue) => queue.totals.sent / DEAD_LETTERS - 1,
  },
}

/** A tab that counts as hidden, so that a dozen of them do not poll. */
async function quietTab(t) {
  const page = await t.open()
  await page.addInitScript((session) => {
    Object.defineProperty(document, "hidden", { value: true })
    sessionStorage.setItem("ngx_queues.session", JSON.stringify(session))
  }, { key: KEY, organization: "o", project: t.project })
  return page
}

/** Opens a queue of its own, and leaves only the last click of an action. */
async function prepare(t, phase, kind, tab) {
  const name = `${phase}-${kind}`
  const { button, values, success, effect } = ACTIONS[kind]
  if (kind === "redrive") await t.api("POST", "/queues", { name: `${name}-dead` })
  await t.api("POST", "/queues", { name, redrivePolicy: kind === "redrive" ? { deadLetterQueueId: `${name}-dead`, maxReceiveCount: 1 } : undefined })
  if (kind === "redrive") await deadLetter(t, name, DEAD_LETTERS)

  const page = tab?.page ?? await quietTab(t)
  await t.visit(page, `#/queues/${name}`)
  await page.getByRole("heading", { level: 1, name }).waitFor()
  if (button) {
    await press(page, button)
    await dialog(page).waitFor()
    for (const [label, value] of Object.entries(values)) await dialog(page).getByLabel(label, { exact: true }).fill(value)
  }
  return {
    name, page,
    submit: () => (button ? dialog(page).locator("button[type=submit]").click() : press(page, "Pause queue")),
    claim: () => claimOf(page, success),
    effect: async () => effect(await t.api("GET", `/queues/${name}`)),
  }
}

const prepareAll = (t, phase, tabs = []) => Promise.all(Object.keys(ACTIONS).map((kind, i) => prepare(t, phase, kind, tabs[i])))

/** Submits the action, and returns its request before the balancer has got it. */
async function submitHeld({ page, submit }) {
  const { promise, resolve } = Promise.withResolvers()
  await page.route(/\/v1\//, (route) => (route.request().method() === "GET" ? route.continue() : resolve(route)))
  await submit()
  return promise
}

const claimsOf = (tabs) => Promise.all(tabs.map((tab) => tab.claim()))
const effectsOf = (tabs) => Promise.all(tabs.map((tab) => tab.effect()))

export async function failover(t) {
  await t.api("POST", "/queues", { name: "barrier" })
  await t.api("POST", "/queues", { name: "watched" })
  await replicated(t)
  const watcher = await t.inside("#/queues/watched")
  const healthy = within(watcher, "Health").getByText("No problems found.")
  const live = watcher.getByText("live", { exact: true })
  await healthy.waitFor()
  await live.waitFor()

  const before = await prepareAll(t, "before")
  for (const tab of before) await tab.submit()
  t.is([await claimsOf(before), await effectsOf(before)], [Array(4).fill("done"), [1, 1, 1, 1]], "before: each action is reported, and has happened")

  const unconfirmed = await prepare(t, "unconfirmed", "send")
  const last = await prepare(t, "last", "pause")
  const dying = await prepareAll(t, "dying", before)
  const dead = await prepareAll(t, "dead")

  // The primary stores a message, and no replica confirms it.
  const send = await submitHeld(unconfirmed)
  signal(REPLICA_PIDS, "SIGSTOP")
  await send.continue()
  t.is(await unconfirmed.claim(), "uncertain", "a send that no replica confirms may have been stored")
  signal(REPLICA_PIDS, "SIGCONT")
  await replicated(t)
  t.is(await unconfirmed.effect(), 1, "and it was")

  // The primary applies a last pause, and then freezes with four requests in its sockets.
  const requests = []
  for (const tab of dying) requests.push(await submitHeld(tab))
  const pause = await submitHeld(last)
  const response = await pause.fetch()
  await replicated(t)
  signal(PRIMARY_PID, "SIGSTOP")
  await Promise.all([pause.fulfill({ response }), ...requests.map((request) => request.continue())])
  t.is(await last.claim(), "done", "a pause is reported although the refresh after it fails")
  const claims = await claimsOf(dying)
  t.is(claims.with(1, "uncertain"), Array(4).fill("uncertain"), "writes that the dying primary has got may have succeeded")
  t.ok(claims[1] !== "done", "a save, which can fail at its first read, is not reported as saved")
  signal(PRIMARY_PID, "SIGKILL")
  for (const { page } of [unconfirmed, ...dying]) await page.unrouteAll()

  await t.until(watcher, watcher.getByText("Live updates are temporarily unavailable."))
  t.is([await live.isVisible(), await healthy.isVisible()], [false, false], "without a primary, the page is neither live nor healthy")
  await checkWidths(t, watcher, "outage")

  const retries = []
  await watcher.route(/\/projects\/failover\//, (route) => retries.push(route))
  await eventually(() => retries.length)
  await watcher.getByText(/retrying in/).waitFor({ state: "hidden" })
  t.is([await live.isVisible(), await healthy.isVisible()], [false, false], "nor while its retry is in progress")
  await watcher.route(/\/projects\/failover\//, (route) => route.continue())
  for (const route of retries) await route.continue()

  // A redrive retries a rejection by itself, until it is stopped.
  for (const tab of dead) await tab.submit()
  await inDialog(dead.at(-1).page, "Stop").click()
  t.is(await claimsOf(dead), Array(4).fill("failed"), "requests that no Redis has got are rejected")

  await dying[0].submit()
  await dying[0].claim()
  t.ok(await dialog(dying[0].page).getByText("The earlier request may have succeeded.").isVisible(), "a rejected repeat leaves the first attempt uncertain")

  await eventually(() => redis(SENTINEL_PORT, "SENTINEL", "FAILOVER", "queues") === "OK")
  await eventually(async () => await canSend(t) && await canSend(t))        // on both nodes

  t.is(await effectsOf([...before, last]), [1, 1, 1, 1, 1], "after the failover, what was reported as done has happened")
  const rejected = [...dying.filter((_, i) => claims[i] === "failed"), ...dead]
  t.is(await effectsOf(rejected), rejected.map(() => 0), "and what was reported as rejected has not")

  const repeated = [unconfirmed, ...dying, ...dead]
  for (const tab of repeated) {
    await tab.submit()
    t.is([await tab.claim(), await tab.effect()], ["done", 1], `${tab.name}: after a repeat, it has happened once`)
  }

  await t.until(watcher, live, 120000)
  t.ok(await t.until(watcher, healthy), "the watched page is live and healthy again")       // each node ends its problem at its next inspection
}
