
// Dead letters or waiting retries, grouped by their failure reason.

/** @typedef {{ reason: string, size: number, first: number, last: number }} ReasonGroup */

const REASON_ROWS = 5

/**
 * @param {Match[]} matches
 * @returns {ReasonGroup[]} the largest first
 */
function groupByReason(matches) {
  /** @type {Map<string, ReasonGroup>} */
  const groups = new Map()
  for (const { reason, time: failed, due: time = failed } of matches) {
    if (reason === undefined) continue
    const { size = 0, first = time, last = time } = groups.get(reason) ?? {}
    groups.set(reason, { reason, size: size + 1, first: Math.min(first, time), last: Math.max(last, time) })
  }
  return [...groups.values()].sort((a, b) => b.size - a.size || (a.reason < b.reason ? -1 : 1))
}

/** @param {number} time in milliseconds */
const timeAt = (time) => moment(new Date(time).toISOString())

class ReasonTable {
  limit = REASON_ROWS

  /** @param {MessagesCard} owner */
  constructor(owner) {
    /** @type {(caption: string, first: string, last: string) => ReturnType<typeof liveTable>} */
    const table = (caption, first, last) => liveTable({
      caption, columns: [["Reason"], ["Messages", "n"], [first, "n"], [last, "n"], ["Actions", "acts"]],
      key: (/** @type {ReasonGroup} */ group) => group.reason,
      title: (/** @type {ReasonGroup} */ { reason }) =>
        button(h("span", {}, visibleText(reason)), () => owner.apply({ reason: owner.filter.reason === reason ? "" : reason }), "link"),
      put: (/** @type {ReasonGroup} */ group, /** @type {HTMLElement[]} */ cells) => this.fill(group, cells),
    })

    this.owner = owner
    this.dead = table("Dead letters by reason", "First failure", "Last failure")
    this.waiting = table("Waiting retries by reason", "Earliest retry", "Latest retry")
    this.more = button("", () => {
      this.limit *= 10
      owner.draw()
    }, "link")
    this.status = h("span", { class: "muted small" })
    this.node = card("Failure reasons", { class: "table reasons", hidden: true, head: this.status },
      h("div", {}, this.dead.node, this.waiting.node, h("p", {}, this.more)))
  }

  /**
   * @param {ReasonGroup} group
   * @param {HTMLElement[]} cells
   */
  fill({ reason, size, first, last }, [number, firstCell, lastCell, actions]) {
    const { owner } = this
    number.textContent = count(size)
    firstCell.replaceChildren(timeAt(first))
    lastCell.replaceChildren(timeAt(last))
    if (!actions.firstChild) {
      const [label, confirm] = owner.inFlight ? ["Run all now…", runMessages] : ["Retry all…", retryMessages]
      actions.append(button(label, () => owner.actOnAll(confirm, reason), "plain"),
        button("Delete all…", () => owner.actOnAll(deleteMessages, reason), "danger plain"))
    }
    for (const action of actions.querySelectorAll("button")) action.disabled = !owner.scan.done
    actions.parentElement?.querySelector("th button")?.setAttribute("aria-pressed", String(owner.filter.reason === reason))
  }

  /** @param {Match[]} matches */
  show(matches) {
    const { filter, scan, inFlight } = this.owner
    const groups = filter.message ? [] : groupByReason(matches)
    const hidden = groups.length - this.limit
    const [used, unused] = inFlight ? [this.waiting, this.dead] : [this.dead, this.waiting]
    used.show(groups.slice(0, this.limit))
    unused.show([])
    used.node.hidden = false
    unused.node.hidden = true
    this.more.textContent = `Show more (${plural(hidden, "other reason")})`
    this.more.parentElement.hidden = hidden <= 0
    this.status.textContent = [
      (filter.search || filter.since || filter.until) && "Only messages that match the filter below.",
      !scan.done && `Incomplete: covers the first ${count(scan.scanned)} messages.`,
    ].filter(Boolean).join(" ")
    this.node.hidden = groups.length === 0
  }
}
