
// A list of messages that can be selected, retried and deleted.

/**
 * @typedef {{ queue: string, name: string, counts: Record<string, number> }} Queue
 * @typedef {{ queue: Queue, refreshCounts: () => void }} QueuePage
 */

/** @param {Message} message */
const sourceOf = (message) => message.attributes?.["ezgh.deadLetterSourceQueue"]

/**
 * @param {Record<string, string>} attributes
 * @param {HTMLElement} source
 */
function failureNote(attributes, source) {
  const [, kind, text] = /^(?:(\w+(?: \d+)?): )?(.*)$/s.exec(attributes[REASON_ATTRIBUTE] ?? "No reason was recorded.") ?? []
  return h("div", { class: "note bad failure" },
    h("p", {}, kind && [badge(kind, "bad"), " "], errorText(text ?? "")),
    h("p", { class: "muted small" }, "Failed in ", source, ` after ${plural(Number(attributes["ezgh.deadLetterReceiveCount"]), "attempt")} · `,
      moment(attributes["ezgh.deadLetteredAt"])))
}

class MessageList {
  /** @type {Map<string, { message: Message, node: HTMLElement, checkbox: HTMLInputElement }>} */
  rows = new Map()
  /** @type {Map<string, Promise<Node | string>>} */
  sourceLinks = new Map()

  /**
   * @param {QueuePage} page
   * @param {(ids: string[]) => void} onRemoved
   */
  constructor(page, onRemoved) {
    this.retry = (/** @type {Message[]} */ messages) => retryMessages(page.queue, messages, onRemoved)
    this.remove = (/** @type {Message[]} */ messages) => deleteMessages(page.queue, messages, onRemoved)
    this.all = h("input", { type: "checkbox", onchange: () => this.selectAll() })
    this.tally = h("span", { class: "muted small" })
    this.retryButton = button("Retry selected", () => this.retry(this.selected()), "first plain")
    this.deleteButton = button("Delete selected", () => this.remove(this.selected()), "danger plain")
    this.items = h("ol", {})
    this.node = h("div", { hidden: true },
      h("div", { class: "selection row" }, h("label", { class: "row" }, this.all, "Select page"), this.tally,
        h("span", { class: "row end" }, this.retryButton, this.deleteButton)),
      this.items)
  }

  selected() {
    return [...this.rows.values()].filter((row) => row.checkbox.checked).map((row) => row.message)
  }

  selectAll() {
    for (const { checkbox } of this.rows.values()) checkbox.checked = this.all.checked
    this.showSelection()
  }

  showSelection() {
    const { length } = this.selected()
    this.all.checked = length > 0 && length === this.rows.size
    this.all.indeterminate = length > 0 && length < this.rows.size
    this.tally.textContent = length ? `${count(length)} selected` : ""
    this.retryButton.disabled = this.deleteButton.disabled = length === 0
  }

  /**
   * Rows that stay are not redrawn, so they keep their selection and focus.
   * @param {Message[]} messages
   */
  show(messages) {
    const previous = this.rows
    this.rows = new Map(messages.map((message) => [message.messageId, previous.get(message.messageId) ?? this.row(message)]))
    for (const [id, { node }] of previous) if (!this.rows.has(id)) node.remove()
    for (const [id, { node }] of this.rows) if (!previous.has(id)) this.items.append(node)
    this.node.hidden = messages.length === 0
    this.retryButton.hidden = !messages.some(sourceOf)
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

  /** @param {Message} message */
  row(message) {
    const { messageId, receiveCount, attributes = {} } = message
    const source = sourceOf(message)
    const checkbox = h("input", { type: "checkbox", onchange: () => this.showSelection() })
    const [text, tools] = body(message.body)
    tools.append(h("span", { class: "row end" }, source && button("Retry", () => this.retry([message]), "plain"),
      button("Delete", () => this.remove([message]), "danger plain")))

    const node = h("li", { class: "message" },
      h("header", {}, h("label", {}, checkbox, h("code", {}, messageId)), h("span", {}, "sent ", moment(message.sentAt)),
        receiveCount ? h("span", {}, `received ${plural(receiveCount, "time")}`) : !source && h("span", {}, "never received"),
        isBinary(message) && h("span", {}, "binary data, shown as base64"),
        message.groupId !== undefined && h("span", {}, "group ", h("bdi", {}, message.groupId), ` · ${message.seq}`)),
      source && failureNote(attributes, this.sourceLink(source)),
      attributeList(Object.fromEntries(Object.entries(attributes).filter(([name]) => !name.startsWith("ezgh.deadLetter")).map(maskAttribute))),
      text, tools)
    return { message, node, checkbox }
  }
}
