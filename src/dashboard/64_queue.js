
// A queue's page: its health, its backlog, its messages and its settings, in that order.

async function queuePage(id) {
  const crumb = crumbOf("#/", "Queues")
  const read = async () => ({ filter: filterInUrl(), queue: await get(queueAt(id), { has: "queueId" }) })
  const { queue, filter } = await opened("Queue", crumb, read, () => queuePage(id)) ?? {}
  if (!queue) return

  const page = { queue, deadLetterName: "", node: h("div", {}) }
  const messages = new MessagesCard(page, location.hash.includes("?") ? filter : { ...filter, state: firstTab(queue) })
  const charts = new QueueCharts(queue.queue)
  const subscription = subscriptionCard(page, () => assess())
  const workers = workersCard(queue.queue)
  const schedules = schedulesCard(page)
  const health = new QueueHealth(page, { messages, workers, schedules }, (now) => see(now), subscription.resume)
  const settings = h("div", {})
  const marks = h("span", {})
  const numbers = h("div", {})
  const forecast = h("p", { class: "forecast" })
  const totals = h("p", { class: "totals" })
  const move = button("Move messages…", () => redrive(page, page.queue))
  const chartsLast = queue.counts.deadLetterSource > 0 || location.hash.includes("?")
  const overview = h("section", { class: "card", "aria-label": "Counts" }, numbers, h("div", { class: "outlook" }, forecast, totals))
  const sections = h("div", { class: "stack" }, health.panel.node, overview, !chartsLast && charts.node, messages.reasons.node, messages.names.node,
    messages.node, chartsLast && charts.node, workers.node, schedules.node,
    h("div", { class: "halves even" }, subscription.node, h("div", { class: "stack" }, settings,
      card("Manage queue", {}, h("div", { class: "row" }, move,
        button("Purge…", () => purge(page), "danger"), button("Delete queue…", () => deleteQueue(page.queue), "danger"))))))

  page.refreshCounts = () => {
    watchAgain(sections)
    watchAgain(page.node)
  }
  page.again = () => messages.load()       // after something was done
  const changed = (now) => {
    page.queue = now
    settings.replaceChildren(settingsCard(page, () => get(queueAt(queue.queue)).then((edited) => see(edited, true), page.refreshCounts)))
  }

  show(queue.name, fill(page.node, {}, [
    h("div", { class: "head" },
      h("div", {}, crumb, h("h1", { tabindex: "-1" }, queue.name, " ", kindBadge(queue), marks),
        h("p", { class: "under" }, h("code", {}, queue.queue), " ", button("Copy ID", () => copy(queue.queue, "ID"), "link"),
          queue.declared && " · Declared in nginx.conf")),
      h("div", { class: "row", role: "group", "aria-label": "Actions" }, button("Send message", () => sendMessage(page)), health.pause)),
    sections]))

  function assess() {
    const monitored = { ...page.queue, subscription: page.subscription }
    health.show()
    forecast.textContent = forecastText(monitored)
    marks.replaceChildren(archiveBadge(monitored) || "")
    showSettingsNotes(page, settings)
  }

  function see(now, isEdited = false) {
    const before = page.queue
    if (isEdited || !isSame(shownSettings(now), shownSettings(before))) changed(now)
    page.queue = now
    numbers.replaceChildren(tiles(now))
    totals.textContent = totalsText(now.totals)
    move.hidden = now.counts.deadLetterSource > 0
    charts.update(remember(now))
    schedules.update(now.schedules)
    messages.countsChanged()
    syncDiagnostics(hasSharedProblem(now))
    assess()
    health.investigate().then(assess)
  }
  changed(queue)
  see(queue)
  messages.load()
  workers.start()
  watch(sections, async () => see(await readLatest(() => page.queue, () => get(queueAt(queue.queue)))), (error) => {
    if (!error.passing) health.fail(error.status === 404 ? "This queue has been deleted." : inWords(error))
  })
}

/**
 * The first state that has jobs, or "" for the default. The API does not count finished jobs, so the total stands in.
 * @param {Queue} queue
 */
function firstTab(queue) {
  const { counts } = queue
  if (counts.visible > 0) return ""
  return QUEUE_COUNTS.find(([, state]) => counts[state] > 0)?.[1] ?? (queue.finishedRetentionSeconds && queue.totals?.acknowledged ? "finished" : "")
}

/**
 * When the backlog will be gone.
 * @param {Queue} queue
 */
function forecastText(queue) {
  const { counts: { visible, inFlight, retrying, deadLetterSource }, backlogChangePerMinute: change } = queue
  if (deadLetterSource) return `Dead letters are deleted ${duration(queue.retentionSeconds)} after they arrive.`
  if (isArchive(queue)) return `An archive keeps each request for ${duration(queue.retentionSeconds)}.`
  if (!visible && !retrying) return "No backlog."
  if (change === undefined) return oldestExpiry(queue)
  if (change >= 0) return `The backlog is not shrinking. ${oldestExpiry(queue)}`
  const minutes = (visible + inFlight) / -change
  const when = minutes < 1 ? "less than a minute" : `about ${duration(Math.round(minutes) * 60)}`
  return `The backlog is shrinking by ${rate(-change / 60)}. At this rate, it will be empty in ${when}.`
}

/**
 * Moves to the failure reasons, or to the messages if there are none.
 * @param {MessagesCard} messages
 */
function startTriage(messages) {
  moveTo(messages.reasons.node.hidden ? messages.node : messages.reasons.node)
}

/** @param {HTMLElement} target a card */
function moveTo(target) {
  const heading = /** @type {HTMLElement} */ (target.querySelector("h2"))
  heading.tabIndex = -1
  heading.focus({ preventScroll: true })
  target.scrollIntoView()
}

const memoryTile = (counts) => tile("Memory", bytes(counts.approximateBytes), "Approximate memory in Redis, which by default compresses bodies of 2 KB or more")

function tiles(queue) {
  const { counts } = queue
  const { visible, inFlight, oldestMessageAgeSeconds: age, approximateDiskBytes: disk } = counts
  return h("dl", { class: "tiles one-row" }, QUEUE_COUNTS.map(([label, name]) => tile(label, count(counts[name]))),
    tile("Oldest message age", age || visible + inFlight ? duration(age) : "–", `${count(age)} seconds`),
    memoryTile(counts), disk > 0 && tile("Disk", bytes(disk), "Approximate size of the queue's backlog files"))
}

const totalsText = (t) => `Since creation or last purge: ${count(t.sent)} sent, ${count(t.acknowledged)} acknowledged, `
  + `${count(t.expired)} expired, ${count(t.deadLettered)} dead-lettered, ${plural(t.failedAttempts, "failed attempt")}`

// A warning about both the queue and its subscription comes with each of them. Only the subscription's card shows it.

function showSettingsNotes({ queue, subscription }, settings) {
  const text = (queue.warning ?? "").split(/(?<=\.) /).filter((sentence) => !subscription?.warning?.includes(sentence)).join(" ")
  const warning = settings.querySelector(".note")
  if (warning.textContent !== text) warning.textContent = text
  warning.hidden = text === ""
  settings.querySelector(".ignored").hidden = !subscription?.retryPolicy
}

/**
 * What the card shows. updatedAt alone would miss a second change within one second.
 * @param {Queue & Values} queue
 */
const shownSettings = (queue) =>
  [...SETTINGS.map(([id]) => queue[id]), queue.retryPolicy, queue.rateLimit, queue.redrivePolicy, queue.counts.deadLetterSource, queue.updatedAt]

function settingsCard(page, done) {
  const q = page.queue
  const dead = h("span", {})
  const sources = h("span", {}, "…")

  if (q.redrivePolicy) {
    page.deadLetterName = q.redrivePolicy.deadLetterQueueId
    const link = h("a", { href: `#/queues/${page.deadLetterName}` }, page.deadLetterName)
    dead.append(link)
    get(queueAt(page.deadLetterName)).then(({ name }) => { page.deadLetterName = link.textContent = name }, () => {})
  }
  if (q.counts.deadLetterSource) sourceLinks(q, sources)
  const formats = { seconds: duration, bytes, switch: (on) => on ? "on" : "off" }
  const omitted = {
    deduplicationWindowSeconds: !q.deduplicationWindowSeconds,
    contentBasedDeduplication: q.kind !== "fifo" && !q.deduplicationWindowSeconds,
    fairGroups: true, maxInFlightPerGroup: true, finishedRetentionSeconds: !q.finishedRetentionSeconds, priorities: !q.priorities,
    finishedBodies: !q.finishedRetentionSeconds,
  }
  return card("Settings", { head: button("Edit settings", () => editQueue(page, done), "plain") },
    note("", "warn"),
    pairs(
      ...SETTINGS.map(([id, label, unit]) => !omitted[id] && [label, id === "maxBacklog" && !q[id] ? "unlimited" : (formats[unit] ?? count)(q[id]),
        declaredMark(q.declared, id)]),
      q.fairGroups && ["Fair groups", q.maxInFlightPerGroup ? `on, at most ${count(q.maxInFlightPerGroup)} running per group` : "on, no limit per group",
        declaredMark(q.declared, "fairGroups")],
      ["Retry delays", h("span", {}, delaysText(q.retryPolicy) ?? "set by the worker, or else 1, 2, 4 … s"), declaredMark(q.declared, "retryPolicy"),
        h("div", { class: "ignored muted small" }, "Push deliveries use the subscription's delays instead.")],
      q.rateLimit && ["Rate limit", rateText(q.rateLimit), declaredMark(q.declared, "rateLimit")],
      ["Dead letters", ...(q.redrivePolicy
        ? ["to ", dead, ` after at most ${plural(q.redrivePolicy.maxReceiveCount, "receive")}`]
        : ["off (messages are retried until they expire)"]), declaredMark(q.declared, "redrivePolicy")],
      q.redrivePolicy && ["On expiry", q.deadLettersOnExpiry ? "dead-letter" : "delete", declaredMark(q.declared, "redrivePolicy.onExpiry")],
      q.counts.deadLetterSource > 0 && ["Dead-letter queue for", sources],
      ["Created", moment(q.createdAt)],
      ["Updated", moment(q.updatedAt)]))
}

// The API tells how many; which ones is in the settings of the others.

async function sourceLinks(queue, box, pages = 5) {
  const n = queue.counts.deadLetterSource
  try {
    const { found, more } = await someQueues(pages)
    const sources = found.filter((q) => q.redrivePolicy?.deadLetterQueueId === queue.queueId)
    box.replaceChildren(...sources.flatMap((q, i) => (i ? [", ", queueLink(q)] : [queueLink(q)])))
    if (sources.length < n) {
      box.append(`${sources.length ? ", and " : ""}${plural(n - sources.length, "queue")} ${more ? "not loaded yet" : "that you do not have permission to list"} `)
      if (more) box.append(button("Load more", () => sourceLinks(queue, box, pages * 4), "link"))
    }
  } catch (error) {
    box.replaceChildren(`${plural(n, "queue")} that ${error.status === 403 ? "you do not have permission to list" : "could not be loaded"}`)
  }
}
