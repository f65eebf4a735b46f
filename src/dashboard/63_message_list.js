
// A list of messages that can be selected, redriven, run and deleted.

/**
 * @typedef {Monitored & { queue: string, name: string, kind: string, retentionSeconds: number, counts: Record<string, number>, problems: Problem[],
 *   finishedRetentionSeconds?: number, finishedBodies?: boolean, schedules?: Schedule[] }} Queue
 * @typedef {{ queue: Queue, subscription?: SubscriptionSummary | null, refreshCounts: () => void, again: () => void }} QueuePage
 *   subscription is undefined while it is unknown
 */

/** @param {Match} match */
const versionOf = ({ state, time, due, reason, message }) => [state, time, due, reason, message?.receiveCount, message?.progress].join()

class MessageList {
  /** @type {Map<string, { match: Match, node: HTMLElement, checkbox: HTMLInputElement, disclosure: HTMLDetailsElement }>} */
  rows = new Map()
  /** @type {Map<string, Promise<Node | string>>} */
  sourceLinks = new Map()

  /**
   * @param {QueuePage} page
   * @param {(ids: string[]) => void} onRemoved
   */
  constructor(page, onRemoved) {
    this.page = page
    this.choose = (/** @type {Match[]} */ matches) => ({ queue: page.queue, matches, onRemoved })
    this.all = h("input", { type: "checkbox", onchange: () => this.selectAll() })
    this.tally = h("span", { class: "muted small" })
    this.actions = actionButtons(({ label }) => label("selected"), ({ appliesTo, confirm }) =>
      confirm(this.choose(this.selected().filter((match) => appliesTo(match, page.queue)))))
    this.openAll = button("Open all", () => this.toggleAll(), "link small")
    this.items = h("ol", {})
    this.node = h("div", { hidden: true },
      h("div", { class: "selection row" }, h("label", { class: "row" }, this.all, "Select page"), this.openAll, this.tally,
        h("span", { class: "row end" }, this.actions.nodes)),
      this.items)
  }

  selected() {
    return [...this.rows.values()].filter((row) => row.checkbox.checked).map((row) => row.match).sort((a, b) => a.position - b.position)
  }

  selectAll() {
    for (const { checkbox } of this.rows.values()) checkbox.checked = this.all.checked
    this.showSelection()
  }

  get allOpen() { return [...this.rows.values()].every((row) => row.disclosure.open) }

  toggleAll() {
    const open = !this.allOpen
    for (const { disclosure } of this.rows.values()) disclosure.open = open
  }

  showSelection() {
    const { length } = this.selected()
    this.openAll.textContent = this.allOpen ? "Close all" : "Open all"
    this.all.checked = length > 0 && length === this.rows.size
    this.all.indeterminate = length > 0 && length < this.rows.size
    this.tally.textContent = length ? `${count(length)} selected` : ""
    this.actions.offer(this.page.queue, [...this.rows.values()].map((row) => row.match), this.selected())
  }

  /**
   * Rows that stay are not redrawn, so they keep their selection and focus, unless the message has changed.
   * @param {Match[]} matches
   * @param {boolean} isOnly opens the row, because no other message matches
   */
  show(matches, isOnly) {
    const previous = this.rows
    this.rows = new Map(matches.map((match) => {
      const row = previous.get(match.id)
      return [match.id, row && versionOf(row.match) === versionOf(match) ? row : this.row(match)]
    }))
    keepChildren(this.items, [...this.rows.values()].map((row) => row.node))
    if (isOnly) for (const { disclosure } of this.rows.values()) disclosure.open = true
    this.node.hidden = matches.length === 0
    this.showSelection()
  }

  /** @param {string} id */
  sourceLink(id) {
    const node = h("span", {}, "…")
    const link = this.sourceLinks.get(id) ?? get(queueAt(id), { has: "name" })
      .then((queue) => queueLink(queue), (error) => (error.status === 404 ? "a deleted queue" : id))
    this.sourceLinks.set(id, link)
    link.then((found) => node.replaceChildren(typeof found === "string" ? found : found.cloneNode(true)))
    return node
  }

  /** @param {Match} match */
  row(match) {
    const { queue } = this.page.queue
    const checkbox = h("input", { type: "checkbox", "aria-label": `Select message ${match.id}`, onchange: () => this.showSelection() })
    const summary = h("summary", {}, h("span", { class: "what mono" }, match.id))
    const disclosure = h("details", {}, summary)
    const describe = (/** @type {Message} */ message) => {
      const complete = () => {
        if (disclosure.open && !summary.nextSibling) disclosure.append(h("div", { class: "opened" }, this.details(match, message)))
        this.showSelection()
      }
      summary.replaceChildren()
      fill(summary, {}, messageSummary(message, match.state))
      if (match.state === "running") followJob(queue, match.id, summary.querySelector(".result"))
      disclosure.addEventListener("toggle", complete)
      if (disclosure.open) complete()
    }

    if (match.message) describe(match.message)
    else get(queueMessageAt(queue, match.id), { has: "messageId" }).then(describe, (error) => summary.append(h("span", { class: "result error" }, inWords(error))))
    return { match, node: h("li", { class: "message compact" }, h("label", {}, checkbox), disclosure), checkbox, disclosure }
  }

  /**
   * @param {Match} match
   * @param {Message} message
   */
  details(match, message) {
    const { queue } = this.page
    if (message.finishedAt) return recordDetails(queue, message)
    const source = sourceOf(message)
    const chosen = this.choose([match])
    const scheduled = match.state === "delayed"
    const [text, tools] = message.bodyLost ? lostBody() : body(message.body)
    tools.append(h("span", { class: "row end" },
      h("a", { class: "small", href: messagesHref(queue.queue, { message: message.messageId }) }, "Link"),
      MESSAGE_ACTIONS.filter(({ appliesTo }) => appliesTo(match, queue)).map(({ label, kind, confirm }) =>
        button(scheduled && confirm === deleteMessages ? "Cancel delivery" : label(""), () => confirm(chosen, scheduled), kind))))

    const request = requestOf(message)
    return [messageFacts(message, match.state), source && failureNote(message.attributes ?? {}, this.sourceLink(source), queue), retryNote(message),
      stackTrace(queue.queue, message), request && requestHead(request), otherAttributes(message), text, tools]
  }
}
