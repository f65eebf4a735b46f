
// The Messages card of a queue: search, progress, paging and actions on all matches.

// Once its page is full, a scan reads this much before it asks to continue.
const UNASKED_MESSAGES = 20000
const UNASKED_CHARACTERS = 64 * 2 ** 20

const STALE_SCAN_MS = 60000

class MessagesCard {
  offset = 0
  /** @type {symbol | null} identifies the read in progress; replacing it cancels that read */
  reading = null
  /** @type {Match[]} as of the last draw() */
  matches = []
  /** @type {string | null} the queue's figures at their first refresh after the rows were read */
  figures = null

  /**
   * @param {QueuePage} page
   * @param {Filter} filter
   */
  constructor(page, filter) {
    this.page = page
    this.filter = filter
    this.scan = new MessageScan(page.queue.queue, filter)
    this.form = new FilterForm(filter, (change) => this.apply(change))
    this.reasons = new ReasonTable(this)
    this.names = new NameTable(this)
    this.list = new MessageList(page, (ids) => this.removed(ids))
    this.limit = h("select", { "aria-label": "Number of messages", onchange: () => this.apply({}) },
      [10, 25, 100].map((size) => h("option", { value: size }, `${size} per page`)))
    this.summary = h("span", { class: "muted small number", "aria-live": "polite", tabindex: "-1" })
    this.outdated = h("span", { class: "small", hidden: true }, badge("Outdated", "warn"), " The queue has changed since these rows were read. ",
      button("Reload them", () => this.load(), "link"))
    this.progress = h("progress", { "aria-label": "Search progress" })
    this.toggle = button("Stop", () => (this.reading ? this.stop() : this.read(true)), "link")
    this.actions = actionButtons(({ label }) => `${label("all matches")}…`, (action) => this.actOnAll(action))
    this.runRetries = button("Run all now…", () => runAllRetries(page), "plain")
    this.reasonText = h("span", {})
    this.reason = h("p", { class: "note chosen" }, this.reasonText, button("Show all reasons", () => this.apply({ reason: "" }), "link"))
    this.notice = h("div", {})
    this.previous = button("Previous", () => this.turn(-1), "")
    this.next = button("Next", () => this.turn(1), "")
    this.pager = h("nav", { class: "pages", "aria-label": "Pages" }, this.previous, this.next)

    const head = filter.message ? [h("a", { href: messagesHref(page.queue.queue, {}) }, "Show all messages")] : [this.form.state, this.limit]
    if (!filter.message && page.queue.kind !== "fifo") this.form.finder.append(button("Find by key", () => findByKey(page.queue), "plain"))
    this.node = card(filter.message ? "Message" : "Messages", { class: filter.message && "single", head: [head, button("Refresh", () => this.load(), "plain")] },
      !filter.message && this.form.node, this.reason,
      h("div", { class: "row scan" }, this.summary, this.outdated, this.progress, this.toggle, h("span", { class: "row end" }, this.runRetries, this.actions.nodes)),
      this.notice, this.list.node, this.pager)
  }

  get pageSize() { return Number(this.limit.value) }

  get storedCount() {
    const { scan: { state }, page: { queue: { counts } } } = this
    return state === "all" ? counts.visible + counts.inFlight + counts.delayed : counts[state] ?? 0
  }

  get filtered() { return Boolean(this.filter.search || this.filter.reason || this.filter.since || this.filter.until) }

  // The API lists in queue order and has no filters, so these need every message.
  get needsAll() {
    return Boolean(this.filtered || this.filter.order || this.page.queue.counts.deadLetterSource || this.scan.hasReasons)
  }

  load(toEnd = false) {
    this.scan = new MessageScan(this.page.queue.queue, this.filter)
    this.offset = 0
    this.figures = null
    this.outdated.hidden = true
    this.page.refreshCounts()
    return this.read(toEnd)
  }

  /**
   * Shows another view of the messages, without the present filter.
   * @param {Partial<Filter>} view
   */
  reset(view) {
    const filter = { ...NO_FILTER, ...view }
    const href = messagesHref(this.page.queue.queue, filter)
    if (this.filter.message) {
      location.hash = href        // the card of a single message has no list
      return
    }
    history.replaceState(null, "", href)
    this.filter = filter
    this.form.show(filter)
    return this.load()
  }

  /** @param {Partial<Filter>} change */
  apply(change) {
    this.filter = { ...this.filter, ...change }
    this.offset = 0
    history.replaceState(null, "", messagesHref(this.page.queue.queue, this.filter))
    if ("state" in change || change.search || this.filter.search !== this.scan.text) this.load()
    else this.read()
  }

  /**
   * Repeats an old scan first: a message keeps its id if it is retried and fails for another reason.
   * Jobs that are running or being retried change within seconds, so their scan is always repeated.
   * @param {MessageAction} action
   * @param {string} reason
   */
  async actOnAll({ appliesTo, confirm }, reason = this.filter.reason) {
    const { filter } = this
    const isChanging = [...this.scan.found.values()].some((match) => isInFlight(match.state) || (match.reason && !match.isDeadLetter))
    if (isChanging || Date.now() - this.scan.startedAt > STALE_SCAN_MS) await this.load(true)
    if (filter !== this.filter || !this.scan.done || !this.node.isConnected || topDialog()) return

    const { queue } = this.page
    const matches = [...this.scan.found.values()].filter(timeFilter(filter)).filter(hasReason(reason)).filter((match) => appliesTo(match, queue))
    if (matches.length === 0) say("No messages match anymore.")
    else confirm({ queue, matches, criteria: filterCriteria({ ...filter, state: this.scan.state, reason }), onRemoved: (gone) => this.removed(gone) })
  }

  /** @param {number} direction */
  turn(direction) {
    this.offset += direction * this.pageSize
    this.read()
    this.summary.focus()
  }

  /** @param {string[]} ids */
  removed(ids) {
    if (this.filter.message) {
      this.load()       // it may still be in the queue, in another state
      return
    }
    for (const id of ids) this.scan.scanned -= Number(this.scan.found.delete(id))
    this.figures = null
    this.page.refreshCounts()
    this.read()
  }

  stop() {
    this.reading = null
    this.draw()
  }

  /** @param {boolean} toEnd */
  async read(toEnd = false) {
    const { scan } = this
    const reading = this.reading = Symbol("read")
    const cancelled = () => this.reading !== reading || !this.node.isConnected
    const missing = () => this.offset + this.pageSize - this.matches.length
    const affordable = () => toEnd || (scan.scanned < UNASKED_MESSAGES && scan.characters < UNASKED_CHARACTERS)
    let nextDraw = 0
    let failure = ""

    this.draw()
    try {
      while (!scan.done && (missing() > 0 || scan.needsRuns || (this.needsAll && affordable()))) {
        await scan.readPage(this.needsAll || scan.needsRuns ? SEARCH_PAGE : Math.min(missing(), SEARCH_PAGE), cancelled)
        if (cancelled()) return
        const start = performance.now()
        if (this.needsAll && start < nextDraw) continue
        this.draw()
        // Drawing takes longer the more was found, and must not slow the scan.
        nextDraw = start + Math.max(500, 20 * (performance.now() - start))
      }
    } catch (error) {
      failure = inWords(error)
    }
    if (cancelled()) return
    this.stop()
    if (failure) this.notice.replaceChildren(note(failure))
  }

  draw() {
    const { scan: { found, done, state }, filter } = this
    const inTime = [...found.values()].filter(timeFilter(filter))
    const matches = this.matches = inTime.filter(hasReason(filter.reason))
    if (filter.order) matches.reverse().sort((a, b) => b.time - a.time)
    while (done && this.offset > 0 && this.offset >= matches.length) this.offset -= this.pageSize
    const end = this.offset + this.pageSize
    const shown = filter.order && this.reading && !done ? [] : matches.slice(this.offset, end)

    this.reasons.show(inTime)
    this.names.show(this.scan.runs)
    this.list.node.classList.toggle("mixed", state === "all")
    this.list.node.classList.toggle("finished", state === "finished")
    this.list.show(shown, done && matches.length === 1)
    this.drawProgress(shown.length)
    this.reason.hidden = !filter.reason
    this.reasonText.replaceChildren("Reason: ", ...visibleText(filter.reason))
    this.actions.offer(this.page.queue, this.filtered && done ? matches : [])
    this.runRetries.hidden = state !== "retrying" || this.filtered || matches.length === 0
    this.previous.disabled = this.offset === 0
    this.next.disabled = done ? matches.length <= end : matches.length < end
    this.pager.hidden = this.previous.disabled && this.next.disabled
    this.notice.replaceChildren()
    this.drawCounts()
  }

  // Rows are not replaced under the user's pointer, so they are marked instead.
  countsChanged() {
    const { scan: { state, scanned, done }, page: { queue: { counts, totals } } } = this
    const stored = this.storedCount
    const figures = [stored, totals?.acknowledged, totals?.deadLettered, totals?.expired, totals?.failedAttempts].join()
    const isMiscounted = (state === "all" || state in counts) && !this.reading && (done ? stored !== scanned : stored < scanned)
    this.figures ??= figures
    this.outdated.hidden = Boolean(this.filter.message) || this.matches.length === 0 || (figures === this.figures && !isMiscounted)
    this.drawCounts()
  }

  // Draws the parts that follow the queue's counts.
  drawCounts() {
    this.form.showTabs(this.filter, this.page.queue)
    if (!this.scan.done || this.matches.length > 0) return
    const empty = h("div", { class: "empty" }, this.emptyState())
    if (!empty.isEqualNode(this.notice.firstChild)) this.notice.replaceChildren(empty)
  }

  /** @param {number} shown */
  drawProgress(shown) {
    const { scan: { done, scanned, unsearched, state }, matches: { length }, filtered, filter } = this
    const total = done ? scanned : Math.max(this.storedCount, scanned)
    // The API does not count finished jobs.
    const read = state === "finished" ? plural(scanned, "finished job") : `${count(scanned)} of ${plural(total, "message")}`
    const unfinished = !done && this.needsAll && !filter.message

    this.summary.setAttribute("aria-busy", String(this.reading !== null))
    this.summary.textContent = filter.message ? (shown ? `State: ${STATES[this.matches[0].state]}.` : "") : [
      filtered && `Searched ${read}: ${plural(length, "match", "matches")}.`,
      unsearched > 0 && `The content of ${plural(unsearched, "message")} is lost, and could not be searched.`,
      !filtered && unfinished && `Read ${read}.`,
      shown > 0 && (!filtered || shown < length) && `Showing ${count(this.offset + 1)}–${count(this.offset + shown)}.`,
      shown > 0 && unfinished && filter.order && "Newer messages may be among the rest.",
    ].filter(Boolean).join(" ")
    Object.assign(this.progress, { hidden: !unfinished || state === "finished", max: total || 1, value: scanned })
    Object.assign(this.toggle, { hidden: !unfinished, textContent: this.reading ? "Stop" : "Continue" })
  }

  emptyState() {
    const { filter: { search, message }, scan: { state, withoutBody }, page: { queue } } = this
    const deadLetterQueue = queue.redrivePolicy?.deadLetterQueueId
    const { counts } = queue
    const others = state === "all" || message ? [] : QUEUE_COUNTS.filter(([, name]) => name !== state && counts[name] > 0)
    const links = others.length > 0 && h("p", {}, "Other messages are under ", others.map(([label, name], i) =>
      [i > 0 && ", ", h("a", { href: messagesHref(queue.queue, { ...this.filter, state: name }) }, label)]), ".")
    if (!message && !this.filtered) {
      if (counts[state] > 0) return [h("p", {}, "The queue has changed."), button("Show its messages", () => this.load(), "")]
      return [h("p", {}, state === "all" ? "No messages." : `No ${STATES[state].toLowerCase()} messages.`),
        links || (state === "visible" && button("Send a test message", () => sendMessage(this.page), ""))]
    }
    return [
      h("p", {}, message ? `Message ${message} is not in this queue. It may have been acknowledged, moved or deleted, or it has expired.`
        : `No message in this ${state === "all" ? "queue" : "state"} matches the filter.`),
      search && withoutBody > 0 && h("p", {}, `The job may still have run: ${plural(withoutBody, "finished job has", "finished jobs have")} no body to search. `,
        queue.finishedBodies ? "finishedBodies keeps only bodies of up to 16 KiB, of jobs that were acknowledged while it was on."
          : "To keep bodies from now on, turn on “Keep bodies of finished jobs” (finishedBodies)."),
      links,
      state === "all" && Boolean(queue.finishedRetentionSeconds)
        && h("p", {}, h("a", { href: messagesHref(queue.queue, { search, state: "finished" }) }, "Look for it in the finished jobs")),
      deadLetterQueue && (search || message) && h("p", {}, h("a", { href: messagesHref(deadLetterQueue, { search, message }) }, "Look for it in the dead letters")),
    ]
  }
}
