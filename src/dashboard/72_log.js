
// A log's page.

async function logPage(name) {
  const crumb = crumbOf("#/logs", "Logs")
  const log = await opened("Log", crumb, () => oneLog(name), () => logPage(name))
  if (!log) return

  const page = { name, log }
  const messages = logMessages(page)
  const dead = deadLetters(page)
  const groups = groupsCard(page)
  const partitions = partitionsCard(page, messages)
  const options = h("div", {})
  const overview = h("section", { class: "card", "aria-label": "Counts" })
  const charts = h("section", { class: "charts", "aria-label": `Last ${MINUTES} minutes` })
  // One refresh draws the counts and the options, so it runs while any of these is on the screen.
  const sections = h("div", { class: "stack" }, maintenance(), overview, charts, groups.node,
    h("div", { class: "halves" }, h("div", { class: "stack" }, messages.node, dead.node),
      h("div", { class: "stack" }, options, partitions.node)))

  page.again = () => {                     // after something was done
    watchAgain(sections)
    for (const part of [messages, dead, partitions]) part.load()
  }
  page.changed = (now) => {
    page.log = now
    options.replaceChildren(optionsCard(page))
  }

  show(visibleString(name),
    h("div", { class: "head" },
      h("div", {}, crumb, h("h1", { tabindex: "-1" }, named(name)), h("p", { class: "under" }, visibleText(labels(log)))),
      h("div", { class: "row", role: "group", "aria-label": "Actions" },
        button("Push a message", () => pushMessage(page), "first"), button("Delete…", () => deleteLog(page), "danger"))),
    sections)

  const see = (now, known) => {
    const samples = remember(sample(now, known.groups))
    overview.replaceChildren(logTiles(now, known))
    showCharts(charts, logCharts(samples, known.groups))
    groups.show(known, samples)
    if (JSON.stringify(now.options) !== JSON.stringify(page.log.options)) page.changed(now)
    page.log = now
  }
  page.changed(log)
  for (const part of [messages, dead, partitions]) part.load()
  const read = async () => [await oneLog(name), await groupsOf(name)]
  watch(sections, async () => see(...await readLatest(() => page.log, read)), toldIn(overview, "log"))
}

const oneLog = (name, partitions = 1) =>
  queen("GET", `${logAt(name)}?limit=${partitions}`, "queen.read.queues", { has: "totals" })

// Like a queue's sample. A lag also falls by seeks and expiry, so the rates do not come from it.

function sample({ id, totals }, groups) {
  const counts = { messages: totals.total, dead: totals.deadLetter }
  const sums = { pushed: totals.pushed }
  for (const group of groups) {
    counts[`of ${group.name}`] = group.totalLag
    sums[`of ${group.name}`] = group.totalConsumed
  }
  return { queueId: id, counts, totals: sums }
}

function logTiles({ totals }, { groups, refused }) {
  const lag = groups.length ? Math.max(...groups.map((group) => group.totalLag)) : refused ? null : totals.pending
  return h("dl", { class: "tiles" }, tile("Messages", count(totals.total)), tile("Max lag", count(lag)),
    tile("Dead letters", count(totals.deadLetter)), tile("Partitions", count(totals.partitions)))
}

const short = (group) => {
  const text = group.name === QUEUE_MODE ? "no group" : visibleString(group.name)
  return text.length > 40 ? `${text.slice(0, 39)}…` : text
}

// the three groups that are furthest behind have a line

function logCharts(samples, groups) {
  const worst = byLag(groups).slice(0, 3)
  const rateOf = (kind, text, name) => [kind, text, rates(samples, name), rate(recent(samples, name))]
  const kinds = ["in", "out", "third"]
  return [
    chart("Rates", [rateOf("in", "pushed", "pushed"), ...worst.slice(0, 2).map((group, i) =>
      rateOf(kinds[i + 1], `consumed, ${short(group)}`, `of ${group.name}`))], rate),
    worst.length > 0 && chart("Lag", worst.map((group, i) =>
      [kinds[i], short(group), levels(samples, `of ${group.name}`), count(group.totalLag)]), count),
  ].filter(Boolean)
}

function deleteLog({ name, log }) {
  const shown = visibleString(name)
  confirmByName({
    title: `Delete ${shown}?`, name: shown, action: "Delete log",
    warning: `This also deletes the log's consumer groups, dead letters and messages (${count(log.totals.total)} at the last refresh). `
             + "This cannot be undone.",
    async submit() {
      await queen("DELETE", logAt(name), "queen.admin.deleteQueue")
      past.delete(log.id)
      say(`Log ${shown} deleted.`)
      location.hash = "#/logs"
    },
  })
}

// The largest of the first partitions. Lag belongs to a group, so the groups' card has it.

function partitionsCard(page, messages) {
  const list = h("div", {})
  const limit = h("select", { "aria-label": "Number of partitions to scan", onchange: () => load() },
    [100, 1000].map((n) => h("option", { value: n }, `Scan first ${count(n)}`)))
  const table = liveTable({
    caption: "Partitions and their stored messages",
    columns: [["Partition"], ["Messages", "n"], ["Newest", "n"]],
    key: (partition) => partition.id,
    title: (partition) => button(named(partition.name), () => messages.only(partition.name), "link"),
    put(partition, [all, newest]) {
      putNumber(all, partition.stats.total)
      newest.replaceChildren(partition.newestMessage ? moment(partition.newestMessage) : "–")
    },
  })

  const load = loader(list, async () => {
    const { partitions, totals } = await oneLog(page.name, limit.value)
    const most = partitions.sort((a, b) => b.stats.total - a.stats.total).slice(0, 25)
    table.show(most)
    return [table.node, h("p", { class: "muted small" },
      `${count(most.length)} of ${plural(totals.partitions, "partition")}, largest first.`)]
  })
  return { load, node: card("Partitions", { head: [limit, button("Refresh", load, "plain")], class: "table" }, list) }
}
