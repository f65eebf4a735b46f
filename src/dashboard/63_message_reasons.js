
// Dead letters, grouped by their failure reason.

/** @typedef {{ reason: string, size: number, first: number, last: number }} ReasonGroup */

const REASON_ROWS = 5

/**
 * @param {Match[]} matches
 * @returns {ReasonGroup[]} the largest first
 */
function groupByReason(matches) {
  /** @type {Map<string, ReasonGroup>} */
  const groups = new Map()
  for (const { reason, time } of matches) {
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
    this.owner = owner
    this.table = liveTable({
      caption: "Dead letters by reason",
      columns: [["Reason"], ["Messages", "n"], ["First failure", "n"], ["Last failure", "n"], ["Actions", "acts"]],
      key: (/** @type {ReasonGroup} */ group) => group.reason,
      title: (/** @type {ReasonGroup} */ { reason }) =>
        button(h("span", {}, visibleText(reason)), () => owner.apply({ reason: owner.filter.reason === reason ? "" : reason }), "link"),
      put: (/** @type {ReasonGroup} */ group, /** @type {HTMLElement[]} */ cells) => this.fill(group, cells),
    })
    this.more = button("", () => {
      this.limit *= 10
      owner.draw()
    }, "link")
    this.status = h("span", { class: "muted small" })
    this.node = card("Failure reasons", { class: "table reasons", hidden: true, head: this.status },
      h("div", {}, this.table.node, h("p", {}, this.more)))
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
      actions.append(button("Retry all…", () => owner.actOnAll(retryMessages, reason), "plain"),
        button("Delete all…", () => owner.actOnAll(deleteMessages, reason), "danger plain"))
    }
    for (const action of actions.querySelectorAll("button")) action.disabled = !owner.scan.done
    actions.parentElement?.querySelector("th button")?.setAttribute("aria-pressed", String(owner.filter.reason === reason))
  }

  /** @param {Match[]} matches */
  show(matches) {
    const { filter, scan } = this.owner
    const groups = filter.message ? [] : groupByReason(matches)
    const hidden = groups.length - this.limit
    this.table.show(groups.slice(0, this.limit))
    this.more.textContent = `Show more (${plural(hidden, "other reason")})`
    this.more.parentElement.hidden = hidden <= 0
    this.status.textContent = [
      (filter.search || filter.since || filter.until) && "Only messages that match the filter below.",
      !scan.done && `Incomplete: covers the first ${count(scan.scanned)} messages.`,
    ].filter(Boolean).join(" ")
    this.node.hidden = groups.length === 0
  }
}
