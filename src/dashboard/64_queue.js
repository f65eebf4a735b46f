
// A queue's page.

async function queuePage(id) {
  const crumb = crumbOf("#/", "Queues")
  const read = async () => ({ filter: filterInUrl(), queue: await get(queueAt(id), { has: "queueId" }) })
  const { queue, filter } = await opened("Queue", crumb, read, () => queuePage(id)) ?? {}
  if (!queue) return

  const page = { queue, deadLetterName: "" }
  const messages = new MessagesCard(page, filter)
  const subscription = subscriptionCard(page)
  const settings = h("div", {})
  const deadLetters = deadLetterNote(page)
  const retrying = retryingNote(page, messages)
  const status = queueStatus(page, (now) => see(now))
  const chartsLast = queue.counts.deadLetterSource > 0 || location.hash.includes("?")
  const overview = h("section", { class: "card", "aria-label": "Counts" })
  const charts = new QueueCharts(queue.queue)
  const send = button("Send message", () => sendMessage(page))
  const triage = button("Triage", () => startTriage(messages), "first")

  page.refreshCounts = () => watchAgain(overview)
  page.again = () => messages.load()       // after something was done
  const changed = (now) => {
    page.queue = now
    settings.replaceChildren(settingsCard(page, async () => changed(await get(queueAt(queue.queue)))))
  }

  show(queue.name,
    h("div", { class: "head" },
      h("div", {}, crumb, h("h1", { tabindex: "-1" }, queue.name, " ", kindBadge(queue)),
        h("p", { class: "under" }, h("code", {}, queue.queue), " ",
          button("Copy ID", () => copy(queue.queue, "ID"), "link"))),
      h("div", { class: "row", role: "group", "aria-label": "Actions" },
        triage, send, status.toggle, button("Redrive…", () => redrive(page)),
        button("Purge…", () => purge(page), "danger"), button("Delete…", () => deleteQueue(page.queue), "danger"))),
    h("div", { class: "stack" }, overview, retrying.node, deadLetters.node, status.schedules, !chartsLast && charts.node, messages.reasons.node,
      h("div", { class: "halves" }, messages.node, h("div", { class: "stack" }, subscription, settings)),
      chartsLast && charts.node))

  const see = (now) => {
    overview.replaceChildren(...stoppageNotes(now), ...tiles(now))
    charts.update(remember(now))
    triage.hidden = !now.counts.deadLetterSource
    send.classList.toggle("first", triage.hidden)
    if (now.updatedAt !== page.queue.updatedAt || now.counts.deadLetterSource !== page.queue.counts.deadLetterSource) {
      changed(now)
    }
    page.queue = now
    status.update()
    retrying.update()
    deadLetters.update()
  }
  see(queue)
  changed(queue)
  messages.load()
  watch(overview, async () => see(await get(queueAt(queue.queue))), toldIn(overview, "queue"))
}

/**
 * Moves to the failure reasons, or to the messages if there are none.
 * @param {MessagesCard} messages
 */
function startTriage(messages) {
  const target = messages.reasons.node.hidden ? messages.node : messages.reasons.node
  const heading = target.querySelector("h2")
  heading.tabIndex = -1
  heading.focus({ preventScroll: true })
  target.scrollIntoView()
}

/**
 * Links to a queue's waiting retries while there are any.
 * @param {QueuePage} page
 * @param {MessagesCard} messages
 */
function retryingNote(page, messages) {
  const text = h("span", {})
  const link = retriesLink(page.queue.queue, {
    // A link to the current address does not reload the page.
    onclick: () => link.getAttribute("href") === location.hash && messages.load().then(() => startTriage(messages)),
  })
  const node = h("p", { class: "note warn retrying", hidden: true }, text, " ", link)

  function update() {
    const { retrying = 0 } = page.queue.counts
    text.textContent = retryingText(retrying)
    if (node.hidden === (retrying === 0)) return
    node.hidden = retrying === 0
    messages.drawEmptyState()
  }
  return { node, update }
}

/**
 * Links to a queue's dead letters while there are any.
 * @param {QueuePage} page
 */
function deadLetterNote(page) {
  const text = h("span", {})
  const link = h("a", {}, "Open dead letters")
  const node = h("p", { class: "note warn dead-letters", hidden: true }, text, " ", link)

  async function update() {
    const id = page.queue.redrivePolicy?.deadLetterQueueId
    const target = id && await get(queueAt(id), { has: "counts" }).catch(() => null)
    node.hidden = !target?.counts.visible
    if (node.hidden) return
    text.textContent = `The dead-letter queue ${target.name} has ${plural(target.counts.visible, "message")}`
      + `${target.counts.deadLetterSource > 1 ? ", including any from other queues" : ""}. ${oldestExpiry(target)}`
    link.setAttribute("href", messagesHref(target.queue, {}))
  }
  return { node, update }
}

const memoryTile = (counts) => tile("Memory", bytes(counts.approximateBytes), "Approximate memory in Redis")

function tiles(queue) {
  const counts = withRunning(queue.counts)
  const { visible, inFlight, oldestMessageAgeSeconds: age, approximateDiskBytes: disk } = counts
  const t = queue.totals
  return [
    h("dl", { class: "tiles one-row" }, queueCounts(counts).map(([label, name]) => tile(label, count(counts[name]))),
      tile("Oldest message age", age || visible + inFlight ? duration(age) : "–", `${count(age)} seconds`),
      memoryTile(queue.counts), disk > 0 && tile("Disk", bytes(disk), "Approximate size of the queue's backlog files")),
    queue.counts.deadLetterSource > 0 && visible > 0 && h("p", { class: "totals expiry" },
      `Dead letters are deleted ${duration(queue.retentionSeconds)} after they arrive. ${oldestExpiry(queue)}`),
    t && h("p", { class: "totals" }, `Since creation or last purge: ${count(t.sent)} sent, ${count(t.acknowledged)} acknowledged, `
      + `${count(t.expired)} expired, ${count(t.deadLettered)} dead-lettered`
      + (t.failedAttempts === undefined ? "" : `, ${plural(t.failedAttempts, "failed attempt")}`)),
  ].filter(Boolean)
}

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
    fairGroups: true, maxInFlightPerGroup: true,
  }
  return card("Settings", { head: button("Edit settings", () => editQueue(page.queue, page.deadLetterName, done), "plain") },
    q.warning && note(q.warning, "warn"),
    pairs(
      ...SETTINGS.map(([id, label, unit]) => !omitted[id] && [label, id === "maxBacklog" && !q[id] ? "unlimited" : (formats[unit] ?? count)(q[id])]),
      q.fairGroups && ["Fair groups", q.maxInFlightPerGroup ? `on, at most ${count(q.maxInFlightPerGroup)} running per group` : "on, no limit per group"],
      ["Retry delays", delaysText(q.retryPolicy) ?? "none"],
      ["Dead letters", ...(q.redrivePolicy
        ? ["to ", dead, ` after ${plural(q.redrivePolicy.maxReceiveCount, "receive")}`]
        : ["off (messages are retried until they expire)"])],
      q.redrivePolicy && ["On expiry", q.deadLettersOnExpiry ? "dead-letter" : "delete"],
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
