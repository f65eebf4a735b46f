
// The Messages card of a queue: state, search, progress and paging.

const STATES = [["visible", "Visible"], ["inFlight", "In flight"], ["delayed", "Delayed"]]

/** @type {Record<string, string>} */
const NO_MESSAGES = {
  visible: "No visible messages. Unacknowledged messages are under In flight.",
  inFlight: "No messages in flight.",
  delayed: "No delayed messages.",
}

class MessagesCard {
  offset = 0
  /** @type {symbol | null} identifies the read in progress; replacing it cancels that read */
  reading = null

  /** @param {QueuePage} page */
  constructor(page) {
    const load = () => this.load()
    const name = newId("state")
    const onsubmit = (/** @type {Event} */ event) => {
      event.preventDefault()
      load()
    }

    this.page = page
    this.scan = new MessageScan(page.queue.queue, "visible", "")
    this.list = new MessageList(page, (ids) => this.removed(ids))
    this.limit = h("select", { "aria-label": "Number of messages", onchange: load },
      [10, 25, 100].map((size) => h("option", { value: size }, `${size} per page`)))
    this.state = h("div", { class: "switch", role: "radiogroup", "aria-label": "State" }, STATES.map(([value, text]) =>
      h("label", {}, h("input", { type: "radio", name, value, checked: value === "visible", onchange: load }), text)))
    this.search = h("input", {
      type: "search", "aria-label": "Search messages", placeholder: "Text, message ID or attribute=value", spellcheck: "false",
      oninput: () => { if (this.search.value === "" && this.scan.text) load() },
    })
    this.summary = h("span", { class: "muted small number", "aria-live": "polite", tabindex: "-1" })
    this.progress = h("progress", { "aria-label": "Search progress" })
    this.toggle = button("Stop", () => (this.reading ? this.stop() : this.read()), "link")
    this.notice = h("div", {})
    this.previous = button("Previous", () => this.turn(-1), "")
    this.next = button("Next", () => this.turn(1), "")
    this.pager = h("nav", { class: "pages", "aria-label": "Pages" }, this.previous, this.next)
    this.node = card("Messages", { head: [this.state, this.limit, button("Refresh", load, "plain")] },
      h("form", { class: "finder", role: "search", onsubmit }, this.search, h("button", { type: "submit" }, "Search")),
      h("div", { class: "row scan" }, this.summary, this.progress, this.toggle), this.notice, this.list.node, this.pager)
  }

  get pageSize() { return Number(this.limit.value) }

  load() {
    this.scan = new MessageScan(this.page.queue.queue, this.state.querySelector(":checked").value, this.search.value.trim())
    this.offset = 0
    this.page.refreshCounts()
    this.read()
  }

  /** @param {number} direction */
  turn(direction) {
    this.offset += direction * this.pageSize
    this.read()
    this.summary.focus()
  }

  /** @param {string[]} ids */
  removed(ids) {
    for (const id of ids) this.scan.found.delete(id)
    this.page.refreshCounts()
    this.read()
  }

  stop() {
    this.reading = null
    this.draw()
  }

  async read() {
    const reading = this.reading = Symbol("read")
    const cancelled = () => this.reading !== reading || !this.node.isConnected
    this.draw()
    const failure = await this.scan.advance(this.offset + this.pageSize, cancelled, () => this.draw()).catch(inWords)
    if (cancelled()) return
    this.stop()
    if (failure) this.notice.replaceChildren(note(failure))
  }

  draw() {
    const { found, done, text, scanned, state, truncated } = this.scan
    while (done && this.offset > 0 && this.offset >= found.size) this.offset -= this.pageSize
    const end = this.offset + this.pageSize
    const messages = [...found.values()].slice(this.offset, end)
    const total = done && !truncated ? scanned : Math.max(this.page.queue.counts[state], scanned)
    const unfinished = !done && found.size < end

    this.list.show(messages)
    this.summary.setAttribute("aria-busy", String(this.reading !== null))
    this.summary.textContent = [
      text && `Searched ${count(scanned)} of ${plural(total, "message")}: ${plural(found.size, "match", "matches")}.`,
      messages.length > 0 && (!text || messages.length < found.size) && `Showing ${count(this.offset + 1)}–${count(this.offset + messages.length)}.`,
      truncated && "This server version lists only the first page.",
    ].filter(Boolean).join(" ")
    Object.assign(this.progress, { hidden: !text || !unfinished, max: total || 1, value: scanned })
    Object.assign(this.toggle, { hidden: !text || !unfinished, textContent: this.reading ? "Stop" : "Continue" })
    this.previous.disabled = this.offset === 0
    this.next.disabled = unfinished || (done && found.size <= end)
    this.pager.hidden = this.previous.disabled && this.next.disabled
    this.notice.replaceChildren(done && found.size === 0 ? this.emptyState() : "")
  }

  emptyState() {
    const { text, state } = this.scan
    return h("div", { class: "empty" }, h("p", {}, text ? `No message in this state matches “${text}”.` : NO_MESSAGES[state]),
      !text && state === "visible" && button("Send a test message", () => sendMessage(this.page), ""))
  }
}
