
// The top of a queue's page: its problems with their buttons, and a pointer to its dead letters.

const REASON_SAMPLE = 5
const REASON_REFRESH_MS = 60000

class QueueHealth {
  panel = new HealthPanel()
  /** @type {Queue | null} */
  deadLetterQueue = null
  reason = ""
  reasonDue = 0
  reasonState = ""
  isInvestigated = false
  hasFailed = false

  /**
   * @param {QueuePage} page
   * @param {{ messages: MessagesCard, workers: { node: HTMLElement }, schedules: { node: HTMLElement } }} cards
   * @param {(queue: Queue) => void} onChanged
   * @param {() => Promise<void>} resumeDeliveries
   */
  constructor(page, { messages, workers, schedules }, onChanged, resumeDeliveries) {
    const showMessages = (/** @type {Partial<Filter>} */ filter) => async () => {
      await messages.reset(filter)
      startTriage(messages)
    }
    const turn = (/** @type {"pause" | "resume"} */ verb) => async () => {
      try {
        const queue = await post(`${queueAt(page.queue.queue)}/${verb}`, {}, { has: "state" })
        // Only a get has the problems. Its failure does not undo the change.
        await get(queueAt(queue.queue), { has: "counts" }).then(onChanged, page.refreshCounts)
        ;(verb === "pause" ? this.resume : this.pause).focus()
        say(`Queue ${queue.name} ${verb}d.`)
      } catch (error) {
        sayFailure(error)
      }
    }

    this.page = page
    this.pause = button("Pause queue", turn("pause"), "")
    this.resume = button("Resume queue", turn("resume"), "first")
    this.resumeDeliveries = button("Resume deliveries", () => resumeDeliveries().then(focusTitle), "first")
    this.runNow = button("Run all now…", () => runAllRetries(page), "")
    this.showRetries = button("Show failure reasons", showMessages({ state: "retrying" }), "")
    this.showVisible = button("Show failure reasons", showMessages({}), "")
    this.showOwn = button("Show failure reasons", showMessages({}), "")
    this.showFinished = button("Show finished jobs", showMessages({ state: "finished" }), "")
    this.showWorkers = button("Show workers", () => moveTo(workers.node), "")
    this.showSchedules = button("Show schedules", () => moveTo(schedules.node), "")
    this.redriveOwn = button("Redrive…", () => redrive(page, page.queue), "")
    this.openTarget = h("a", { class: "button" }, "Open dead letters")
    this.redriveTarget = button("Redrive dead letters…", () => redrive(page, this.deadLetterQueue), "")
  }

  // Looks up what the queue's own fields do not show: its dead letters, and a reason of its failures.
  async investigate() {
    const id = this.page.queue.redrivePolicy?.deadLetterQueueId
    const read = () => get(queueAt(id), { has: "counts" }).catch((error) => (error.passing ? this.deadLetterQueue : null))
    const [target] = await Promise.all([id && read(), this.loadReason()])
    this.deadLetterQueue = target || null
    this.isInvestigated = true
  }

  async loadReason() {
    const { queue, counts, problems } = this.page.queue
    const state = counts.retrying ? "retrying" : counts.visible ? "visible" : "inFlight"
    if (!problems.some(isJobFailure) || (Date.now() < this.reasonDue && state === this.reasonState)) return
    this.reasonDue = Date.now() + REASON_REFRESH_MS
    this.reasonState = state
    /** @type {{ messages: Message[] }} */
    const { messages } = await get(`${queueAt(queue)}/messages?limit=${REASON_SAMPLE}&state=${state}`, { has: "messages" }).catch(() => ({ messages: [] }))
    this.reason = messages.sort((a, b) => b.receiveCount - a.receiveCount).find((message) => message.lastFailure)?.lastFailure ?? ""
  }

  /**
   * @param {string} code
   * @returns {Partial<Diagnosis>}
   */
  remedy(code) {
    const { queue: { counts, state, finishedRetentionSeconds }, subscription } = this.page
    const retries = [this.showRetries, this.runNow]
    switch (code) {
      case "deliveries_failing": {
        if (!subscription) return {}
        const { target, status: { lastSuccessAt, nextAttemptAt } } = subscription
        const isPaused = state === "paused" || subscription.state === "paused"
        return {
          facts: [["Target ", h("code", {}, target?.name ?? target?.url)], ["Last success ", moment(lastSuccessAt)], !isPaused && nextAttemptAt && ["Next attempt ", moment(nextAttemptAt)]],
          actions: [Boolean(counts.retrying) && this.showRetries, !isPaused && this.runNow],
        }
      }
      case "retries_failing":
      case "jobs_failing": return {
        facts: [this.reason !== "" && ["For example: ", h("code", {}, oneLine(this.reason))]],
        actions: counts.retrying ? retries : [counts.visible > 0 && this.reason !== "" && this.showVisible],
      }
      case "no_handler":
      case "retrying": return { actions: retries }
      case "no_workers": return { actions: [this.showWorkers] }
      case "schedule_blocked": return { actions: [this.showSchedules] }
      case "results_dropped": return { actions: [Boolean(finishedRetentionSeconds) && this.showFinished] }
      case "paused": return { actions: [this.resume] }
      case "subscription_paused": return { actions: [Boolean(subscription) && this.resumeDeliveries] }
      case "dead_letters": return { actions: [this.showOwn, this.redriveOwn] }
      default: return {}
    }
  }

  /** @returns {Diagnosis[]} */
  deadLetterPointer() {
    const target = this.deadLetterQueue
    if (!target?.counts.visible) return []
    // Redriving a shared queue from here would also retry the jobs of other queues.
    const isShared = target.counts.deadLetterSource !== 1
    this.openTarget.setAttribute("href", messagesHref(target.queue, {}))
    return [{
      title: "Dead letters", severity: "warning", actions: [this.openTarget, !isShared && this.redriveTarget],
      message: `The dead-letter queue ${target.name} has ${plural(target.counts.visible, "message")}`
        + `${isShared ? ", including any from other queues" : ""}.`,
      advice: oldestExpiry(target),
    }]
  }

  show() {
    if (this.hasFailed) return
    const { queue } = this.page
    const problems = queue.problems.map((problem) => ({ ...problem, ...this.remedy(problem.code) }))
    const rows = [...problems.filter(needsAttention), ...this.deadLetterPointer(), ...problems.filter((problem) => !needsAttention(problem))]

    if (rows.length === 0 || queue.deliveriesChecked === false) rows.push(this.isInvestigated ? allClear(queue) : { title: "Checking…" })
    this.pause.hidden = queue.state === "paused"
    this.panel.show(rows)
  }

  /** @param {string} message why the queue cannot be read anymore */
  fail(message) {
    this.hasFailed = true
    this.panel.show([{ title: "Not available", severity: "error", message }])
  }
}
