
// The consumer groups of a log.

const GROUP_PAGES = 5
const GROUP_ROWS = 50

async function groupsOf(name) {
  const groups = []
  let last = null
  try {
    for (let i = 0; i < GROUP_PAGES; i++) {
      const query = new URLSearchParams({ queue: name, limit: GROUPS, ...(last && { after: last.name, afterQueue: last.queueName }) })
      const page = await queen("GET", `/consumer-groups?${query}`, "queen.read.groups", { has: "length" })
      groups.push(...page)
      if (page.length < GROUPS) return { groups }
      last = page[page.length - 1]
    }
    return { groups, more: true }
  } catch (error) {
    if (error.code !== "permission_denied") throw error
    return { groups, refused: error }
  }
}

const byLag = (groups) => [...groups].sort((a, b) => b.totalLag - a.totalLag)

function groupsCard(page) {
  const box = h("div", { "aria-busy": "true" })
  const about = h("p", { class: "muted small about" })
  let samples = []
  let drawn = null

  const table = liveTable({
    caption: "Consumer groups and their lag",
    columns: [["Group"], ["Lag", "n"], ["Oldest message age", "n"], ["Lagging partitions", "n"], ["Consume rate", "n"], ["Actions", "acts"]],
    key: (group) => group.name,
    title: (group) => groupName(group.name),
    put(group, [lag, waits, partitions, rateCell, acts]) {
      putNumber(lag, group.totalLag)
      putNumber(waits, group.maxTimeLag, group.totalLag ? duration(group.maxTimeLag) : "–")
      waits.classList.toggle("late", group.state === "Lagging")
      putNumber(partitions, group.partitionsWithLag, count(group.partitionsWithLag))
      rateCell.textContent = samples.length ? rate(recent(samples, `of ${group.name}`)) : "–"
      if (!acts.firstChild) {
        acts.append(button("Partitions", () => showPartitions(page, group.name), "plain"), button("Seek…", () => seekGroup(page, group.name), "plain"),
          button("Delete…", () => deleteGroup(page, group.name), "danger plain"))
      }
    },
  })

  function show({ groups, more, refused }, from) {
    samples = from
    const worst = groups.length > GROUP_ROWS ? new Set(byLag(groups).slice(0, GROUP_ROWS)) : null
    table.show(worst ? groups.filter((group) => worst.has(group)) : groups)
    about.textContent = [worst && `${count(GROUP_ROWS)} of ${count(groups.length)} groups, highest lag first.`,
      more && `Only the first ${count(groups.length)} groups were scanned, in name order.`].filter(Boolean).join(" ")
    const frame = groups.length ? "table" : refused ? inWords(refused) : "none"
    if (frame === drawn) return
    drawn = frame
    box.removeAttribute("aria-busy")
    box.replaceChildren(groups.length ? table.node : refused ? note(frame)
      : h("div", { class: "empty" }, h("p", {}, "No consumer groups yet. A group is created by its first pop.")), about)
  }

  return { show, node: card("Consumer groups", { class: "table" }, box) }
}

const groupAt = (group) => `/consumer-groups/${inPath(group)}`
const shownGroup = (group) => (group === QUEUE_MODE ? "consumers without a group" : visibleString(group))

// A dialog with each partition that the group has read or lags in. The API returns at most this many, the lagging ones first.

const PARTITIONS = 1000

function showPartitions(page, group) {
  const list = h("div", {})
  const load = loader(list, async () => {
    const logs = await queen("GET", `${groupAt(group)}?${new URLSearchParams({ queue: page.name, includeUnread: true })}`, "queen.read.groups")
    if (!Object.hasOwn(logs ?? {}, page.name)) return [note("This group has been deleted.")]
    const { partitions } = logs[page.name]
    if (partitions.length === 0) return [h("p", { class: "muted" }, "No partition has messages for this group.")]
    const lagging = partitions.filter((partition) => partition.offsetLag > 0)
    const lag = lagging.reduce((sum, partition) => sum + partition.offsetLag, 0)
    const leased = partitions.filter((partition) => partition.leaseActive).length
    const table = liveTable({
      caption: "The group's partitions and leases",
      columns: [["Partition"], ["Lag", "n"], ["Offset", "n"], ["Last consumed", "n"], ["Lease", "who"]],
      key: (partition) => partition.partition,
      title: (partition) => named(partition.partition),
      put(partition, [behind, offset, last, lease]) {
        putNumber(behind, partition.offsetLag)
        putNumber(offset, partition.totalConsumed)
        last.replaceChildren(partition.lastConsumedAt ? moment(partition.lastConsumedAt) : "–")
        lease.replaceChildren(partition.leaseActive
          ? h("span", { class: "badge ok", title: partition.workerId }, "leased") : h("span", { class: "muted small" }, "no lease"))
      },
    })
    table.show(partitions.sort((a, b) => b.leaseActive - a.leaseActive || b.offsetLag - a.offsetLag))
    const isCut = partitions.length === PARTITIONS && page.log.totals.partitions > PARTITIONS
    return [h("p", { class: "muted small" },
      isCut && `Only ${count(PARTITIONS)} of the log's ${count(page.log.totals.partitions)} partitions can be listed. In these: `,
      `Lag ${count(lag)} in ${plural(lagging.length, "partition")}, ${count(leased)} leased.`), table.node]
  })
  askIn({ title: `Partitions of ${shownGroup(group)}`, inside: list, cancel: "Close" })
  load()
}

function seekGroup(page, group) {
  const to = field("to", "Seek to", {
    options: [["", "Choose…"], ["start", "Beginning (oldest message)"], ["end", "End (new messages only)"], ["time", "A point in time"]],
  })
  const time = field("timestamp", "Time", { type: "datetime-local", step: "1", hint: "In your browser's time zone." })
  const partition = field("partition", "Partition", { hint: "Leave empty for all partitions." })
  const turn = () => { time.node.hidden = to.input.value !== "time" }
  to.input.addEventListener("change", turn)
  turn()

  confirmIn({
    title: `Seek ${shownGroup(group)}?`, action: "Seek group", kind: "first",
    inside: [h("p", {}, "This moves the group's offset. Seeking forward skips messages; seeking backward redelivers them. "
                        + "Active leases are revoked, so their messages can no longer be acknowledged."), partition.node, to.node, time.node],
    async submit() {
      if (to.text === "") throw invalid("to", "Choose where to seek.")
      const target = to.input.value === "end" ? { toEnd: true }
        : { timestamp: to.input.value === "start" ? "1970-01-01T00:00:00Z" : chosenTime(time) }
      const one = partition.input.value
      const at = `${groupAt(group)}/queues/${inPath(page.name)}${one && `/partitions/${inPath(one)}`}/seek`
      const { partitionsUpdated: n } = await queen("POST", at, "queen.use.seek", { body: { ...target, mustExist: true } }).catch((error) => {
        if (error.status === 404) page.again()          // the row of a deleted group goes
        throw error
      })
      say(`Moved the offset of ${shownGroup(group)} in ${one ? `partition ${visibleString(one)}` : plural(n, "partition")}.`)
      page.again()
    },
  })
}

function chosenTime(time) {
  const date = new Date(time.input.value)
  if (Number.isNaN(date.getTime())) throw invalid("timestamp", "Choose a date and a time.")
  return date.toISOString()
}

function deleteGroup(page, group) {
  const isDefault = group === QUEUE_MODE
  const shown = shownGroup(group)
  confirmByName({
    title: isDefault ? `Delete the offsets of ${shown}?` : `Delete the group ${shown}?`, name: isDefault ? "no group" : shown, action: "Delete group",
    warning: isDefault ? "This deletes their offsets in this log, but no messages. Their next pop starts at the oldest message."
      : "This deletes the group's offsets in this log, but no messages. If the group pops again, it starts as a new group.",
    async submit() {
      await queen("DELETE", `${groupAt(group)}/queues/${inPath(page.name)}`, "queen.admin.deleteGroup")
      say(isDefault ? `Offsets of ${shown} deleted.` : `Group ${shown} deleted.`)
      page.again()
    },
  })
}
