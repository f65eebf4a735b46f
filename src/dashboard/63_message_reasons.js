
// Messages, grouped by their failure reason.

/** @typedef {{ reason: string, matches: Match[], first: number, last: number }} ReasonGroup */

const REASON_ROWS = 5

// Only a dead letter has the time of its failure.
const REASON_TIMES = { due: ["Earliest retry", "Latest retry"], failed: ["First failure", "Last failure"], sent: ["Oldest", "Newest"] }

/**
 * @param {Match[]} matches
 * @param {boolean} byDueTime
 * @returns {ReasonGroup[]} the largest first
 */
function groupByReason(matches, byDueTime) {
  /** @type {Map<string, ReasonGroup>} */
  const groups = new Map()
  for (const match of matches) {
    const { reason } = match
    const time = (byDueTime && match.due) || match.time
    const { matches: members = [], first = time, last = time } = groups.get(reason) ?? {}
    members.push(match)
    groups.set(reason, { reason, matches: members, first: Math.min(first, time), last: Math.max(last, time) })
  }
  return [...groups.values()].sort((a, b) => b.matches.length - a.matches.length || (a.reason < b.reason ? -1 : 1))
}

/** @param {number} time in milliseconds */
const timeAt = (time) => moment(new Date(time).toISOString())

class ReasonTable {
  limit = REASON_ROWS
  /** @type {WeakMap<HTMLElement, ReturnType<typeof actionButtons>>} by their cell */
  buttons = new WeakMap()

  /** @param {MessagesCard} owner */
  constructor(owner) {
    const table = (/** @type {string[]} */ [first, last]) => liveTable({
      caption: "Messages by failure reason", columns: [["Reason"], ["Messages", "n"], [first, "n"], [last, "n"], ["Actions", "acts"]],
      key: (/** @type {ReasonGroup} */ group) => group.reason,
      title: (/** @type {ReasonGroup} */ { reason }) =>
        button(h("span", {}, visibleText(reason)), () => owner.apply({ reason: owner.filter.reason === reason ? "" : reason }), "link"),
      put: (/** @type {ReasonGroup} */ group, /** @type {HTMLElement[]} */ cells) => this.fill(group, cells),
    })

    this.owner = owner
    this.tables = Object.fromEntries(Object.entries(REASON_TIMES).map(([name, headings]) => [name, table(headings)]))
    this.more = button("", () => {
      this.limit *= 10
      owner.draw()
    }, "link")
    this.status = h("span", { class: "muted small" })
    this.footer = h("p", {}, this.more)
    this.content = h("div", {})
    this.node = card("Failure reasons", { class: "table reasons", hidden: true, head: this.status }, this.content)
  }

  /**
   * @param {ReasonGroup} group
   * @param {HTMLElement[]} cells
   */
  fill({ reason, matches, first, last }, [number, firstCell, lastCell, actions]) {
    const { owner } = this
    number.textContent = count(matches.length)
    firstCell.replaceChildren(timeAt(first))
    lastCell.replaceChildren(timeAt(last))
    const buttons = this.buttons.get(actions) ?? actionButtons(({ label }) => `${label("")}…`, (action) => owner.actOnAll(action, reason))
    this.buttons.set(actions, buttons)
    buttons.offer(owner.page.queue, matches, owner.scan.done ? matches : [])
    keepChildren(actions, buttons.nodes)
    actions.parentElement?.querySelector("th button")?.setAttribute("aria-pressed", String(owner.filter.reason === reason))
  }

  /** @param {Match[]} matches */
  show(matches) {
    const { filter, scan } = this.owner
    const failed = filter.message ? [] : matches.filter((match) => match.reason)
    const times = failed.every((match) => match.due) ? "due" : failed.every((match) => match.isDeadLetter) ? "failed" : "sent"
    const groups = groupByReason(failed, times === "due")
    const hidden = groups.length - this.limit
    this.tables[times].show(groups.slice(0, this.limit))
    keepChildren(this.content, [this.tables[times].node, this.footer])
    this.more.textContent = `Show more (${plural(hidden, "other reason")})`
    this.footer.hidden = hidden <= 0
    this.status.textContent = [
      (filter.search || filter.since || filter.until) && "Only messages that match the filter below.",
      !scan.done && `Incomplete: covers the first ${count(scan.scanned)} messages.`,
    ].filter(Boolean).join(" ")
    this.node.hidden = groups.length === 0
  }
}
