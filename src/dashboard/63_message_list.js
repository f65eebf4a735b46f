
// A list of messages that can be selected, retried, run and deleted.

/**
 * @typedef {{ queue: string, name: string, kind: string, state?: string, retentionSeconds: number, counts: Record<string, number>,
 *   redrivePolicy?: { deadLetterQueueId: string }, schedules?: Schedule[] }} Queue
 * @typedef {{ queue: Queue, refreshCounts: () => void, again: () => void }} QueuePage
 */

/** @param {string} reason */
function reasonLine(reason) {
  const [, kind, text] = /^(?:(\w+(?: \d+)?): )?(.*)$/s.exec(reason) ?? []
  const long = reason.length > 200 || reason.includes("\n")
  return h("p", long ? { class: "long", tabindex: "0" } : {}, kind && [badge(kind, "bad"), " "], errorText(text ?? ""))
}

/**
 * @param {Record<string, string>} attributes
 * @param {HTMLElement} source
 * @param {Queue} queue
 */
function failureNote(attributes, source, queue) {
  const failed = Date.parse(attributes["ezgh.deadLetteredAt"])
  return h("div", { class: "note bad failure" },
    reasonLine(attributes[REASON_ATTRIBUTE] ?? "No reason was recorded."),
    h("p", { class: "muted small" }, "Failed in ", source, ` after ${plural(Number(attributes["ezgh.deadLetterReceiveCount"]), "attempt")} · `,
      timeAt(failed), " · expires ", timeAt(failed + queue.retentionSeconds * 1000)))
}

/** @param {Message} message */
const retryNote = ({ lastFailure, nextAttemptAt }) => (lastFailure || nextAttemptAt) && h("div", { class: "note warn failure" },
  lastFailure && reasonLine(lastFailure),
  h("p", { class: "muted small" }, nextAttemptAt ? ["Next attempt ", moment(nextAttemptAt)] : "Reported by an earlier attempt"))

// Replaces body(), because there is nothing to copy.
const lostBody = () => [
  h("p", { class: "note warn failure" }, "The stored body and attributes are missing or damaged. This message cannot be delivered unless its file is restored."),
  h("div", { class: "row" }),
]

/**
 * @param {Message} message
 * @param {string} state
 */
function messageFacts(message, state) {
  const { receiveCount, deliverAt, seq, groupId = message.attributes?.[GROUP_ATTRIBUTE] } = message
  return [
    message.bodyLost && badge("Body lost", "bad"),
    state === "inFlight" && (message.nextAttemptAt ? badge("Retrying", "warn") : badge("Running", "ok")),
    h("span", {}, "sent ", moment(message.sentAt)),
    deliverAt && h("span", { class: state === "delayed" && "badge" }, "scheduled for ", moment(deliverAt)),
    receiveCount ? h("span", {}, `received ${plural(receiveCount, "time")}`) : !sourceOf(message) && h("span", {}, "never received"),
    isBinary(message) && h("span", {}, "binary data, shown as base64"),
    groupId !== undefined && h("span", {}, "group ", h("bdi", {}, groupId), seq !== undefined && ` · ${seq}`),
  ]
}

class MessageList {
  /** @type {Map<string, { match: Match, node: HTMLElement, checkbox: HTMLInputElement }>} */
  rows = new Map()
  /** @type {Map<string, Promise<Node | string>>} */
  sourceLinks = new Map()

  /**
   * @param {QueuePage} page
   * @param {(ids: string[]) => void} onRemoved
   */
  constructor(page, onRemoved) {
    this.page = page
    this.choose = (/** @type {string[]} */ ids) => ({ queue: page.queue, ids, onRemoved })
    this.all = h("input", { type: "checkbox", onchange: () => this.selectAll() })
    this.tally = h("span", { class: "muted small" })
    this.retryButton = button("Retry selected", () => retryMessages(this.choose(this.selected())), "first plain")
    this.runButton = button("Run selected now", () => runMessages(this.choose(this.selected())), "first plain")
    this.deleteButton = button("Delete selected", () => deleteMessages(this.choose(this.selected())), "danger plain")
    this.items = h("ol", {})
    this.node = h("div", { hidden: true },
      h("div", { class: "selection row" }, h("label", { class: "row" }, this.all, "Select page"), this.tally,
        h("span", { class: "row end" }, this.retryButton, this.runButton, this.deleteButton)),
      this.items)
    this.replayButton = button("Replay selected", () => replayMessages(this.choose(this.selected())), "plain")
    this.retryButton.after(this.replayButton)
  }

  /** @type {(match: Match, state: string) => boolean} */
  canRetry = (match, state) => match.reason !== undefined && state !== "inFlight"

  /** @type {(match: Match, state: string) => boolean} */
  canRun = (match, state) => match.due !== undefined || (state === "delayed" && this.page.queue.kind !== "fifo")

  selected() {
    return [...this.rows.values()].filter((row) => row.checkbox.checked).map((row) => row.match)
      .sort((a, b) => a.position - b.position).map((match) => match.id)
  }

  selectAll() {
    for (const { checkbox } of this.rows.values()) checkbox.checked = this.all.checked
    this.showSelection()
  }

  showSelection() {
    const { length } = this.selected()
    this.replayButton.disabled = length === 0
    this.all.checked = length > 0 && length === this.rows.size
    this.all.indeterminate = length > 0 && length < this.rows.size
    this.tally.textContent = length ? `${count(length)} selected` : ""
    this.retryButton.disabled = this.runButton.disabled = this.deleteButton.disabled = length === 0
  }

  /**
   * Rows that stay are not redrawn, so they keep their selection and focus, unless the message has failed again.
   * @param {Match[]} matches
   * @param {string} state
   */
  show(matches, state) {
    const previous = this.rows
    this.rows = new Map(matches.map((match) => {
      const row = previous.get(match.id)
      return [match.id, row && row.match.due === match.due ? row : this.row(match, state)]
    }))
    for (const [id, row] of previous) if (this.rows.get(id) !== row) row.node.remove()
    for (const [index, { node }] of [...this.rows.values()].entries()) {
      if (this.items.children[index] !== node) this.items.insertBefore(node, this.items.children[index] ?? null)
    }
    this.replayButton.hidden = !matches.every((match) => canReplay(match, state))
    this.node.hidden = matches.length === 0
    this.retryButton.hidden = !matches.some((match) => this.canRetry(match, state))
    this.runButton.hidden = !matches.some((match) => this.canRun(match, state))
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

  /**
   * @param {Match} match
   * @param {string} state
   */
  row(match, state) {
    const { queue } = this.page.queue
    const checkbox = h("input", { type: "checkbox", onchange: () => this.showSelection() })
    const header = h("header", {}, h("label", {}, checkbox, h("code", {}, match.id)))
    const node = h("li", { class: "message" }, header)
    const describe = (/** @type {Message} */ message) => {
      fill(header, {}, messageFacts(message, state))
      fill(node, {}, this.details(match, message, state))
    }

    if (match.message) describe(match.message)
    else get(queueMessageAt(queue, match.id), { has: "messageId" }).then(describe, (error) => node.append(note(inWords(error))))
    return { match, node, checkbox }
  }

  /**
   * @param {Match} match
   * @param {Message} message
   * @param {string} state
   */
  details(match, message, state) {
    const { queue } = this.page
    const source = sourceOf(message)
    const chosen = this.choose([message.messageId])
    const scheduled = state === "delayed"
    const [text, tools] = message.bodyLost ? lostBody() : body(message.body)
    tools.append(h("span", { class: "row end" },
      h("a", { class: "small", href: messagesHref(queue.queue, { message: message.messageId }) }, "Link"),
      this.canRetry(match, state) && button("Retry", () => retryMessages(chosen), "plain"),
      this.canRun(match, state) && button("Run now", () => runMessages(chosen), "plain"),
      button(scheduled ? "Cancel delivery" : "Delete", () => deleteMessages(chosen, scheduled), "danger plain")))

    const attributes = Object.entries(message.attributes ?? {})
      .filter(([name]) => name !== GROUP_ATTRIBUTE && (!source || !name.startsWith("ezgh.deadLetter")))
    return [source && failureNote(message.attributes ?? {}, this.sourceLink(source), queue), retryNote(message),
      attributeList(Object.fromEntries(attributes.map(maskAttribute))), text, tools]
  }
}
