
// Purge, redrive and replay.

function purge(page) {
  const { queue } = page
  const { visible, inFlight, delayed } = queue.counts
  confirmByName({
    title: `Purge ${queue.name}?`, name: queue.name, action: "Purge queue",
    warning: `This deletes all visible, in-flight and delayed messages (${count(visible + inFlight + delayed)} at the last refresh). `
             + `${queue.finishedRetentionSeconds ? "It also deletes the finished jobs. " : ""}This cannot be undone.`,
    async submit() {
      await post(`${queueAt(queue.queue)}/purge`)
      say(`Queue ${queue.name} purged.`)
      page.again()
    },
  })
}

/**
 * Whether a message has left the queue since it was listed. It keeps its id if it fails again and returns.
 * @param {string} queueId
 * @param {Match} match
 * @param {() => boolean} isStopped
 */
async function hasLeft(queueId, { id, time }, isStopped) {
  try {
    return messageTime(await withPatience(() => get(queueMessageAt(queueId, id), { has: "messageId" }), isStopped)) !== time
  } catch (error) {
    if (error.code !== "message_not_found") throw error
    return true
  }
}

/**
 * @param {Selection} selection
 * @param {Question & { hint: string, needsDestination?: boolean }} options
 */
function confirmMove(selection, { hint, needsDestination, ...options }) {
  const { queue } = selection.queue
  const destination = field("destinationQueueId", "Destination", { hint })

  const bulk = new BulkRun("moved", async (matches, isStopped) => {
    const failed = []
    const messageIds = []
    for (const match of matches) {
      if (bulk.uncertain.has(match.id) && await hasLeft(queue, match, isStopped)) failed.push({ messageId: match.id, error: "message_not_found" })
      else messageIds.push(match.id)
    }
    if (messageIds.length === 0) return failed
    const body = { messageIds, destinationQueueId: destination.text || undefined }
    return [...failed, ...(await post(`${queueAt(queue)}/redrive`, body, { has: "failed" })).failed]
  })

  confirmBulk(selection, bulk, {
    ...options, kind: "first", inside: [options.inside, destination.node],
    validate() { if (needsDestination) requireDestination(destination) },
  })
}

/** @param {{ text: string }} destination */
function requireDestination(destination) {
  if (!destination.text) throw invalid("destinationQueueId", "Enter the name of a queue.")
}

/** @param {Selection} selection */
function redriveMessages(selection) {
  confirmMove(selection, {
    title: `Redrive ${plural(selection.matches.length, "message")}?`, action: "Redrive", hint: "Leave empty to return each message to its source queue.",
    inside: h("p", {}, "A redriven message keeps its ID, body and attributes. Its receive count restarts."),
  })
}

/**
 * An archive's messages have no source queue.
 * @param {Selection} selection
 */
function replayMessages(selection) {
  confirmMove(selection, {
    title: `Replay ${plural(selection.matches.length, "message")}?`, action: "Replay", needsDestination: true,
    hint: "For webhooks, the queue that they arrived in. Only that queue signs them again.",
    inside: h("p", {}, "A replay moves each message out of this queue, with its body and attributes."),
  })
}

/**
 * Why messages are still visible after a redrive.
 * @param {Queue} queue
 * @param {boolean} hasMoved
 * @param {boolean} hasDestination
 */
function whyNotMoved({ kind, counts }, hasMoved, hasDestination) {
  if (kind === "fifo" && counts.inFlight) return "a message of their group is in flight. Try again later."
  if (hasDestination) return "they arrived meanwhile."
  return hasMoved ? "they arrived meanwhile, or have no source queue and need a destination." : "they have no source queue. Enter a destination."
}

// queue is the page's own or its dead-letter queue. Live messages move only to a named destination.

function redrive(page, queue) {
  const isLive = !queue.counts.deadLetterSource
  const destination = field("destinationQueueId", "Destination", {
    hint: isLive ? "The name of a queue of the same kind." : "Leave empty to return each message to its source queue. "
      + "To move messages that were sent here directly or whose source was deleted, enter a queue of the same kind.",
  })
  const status = h("p", { role: "status", class: "number" }, `${plural(queue.counts.visible, "visible message")} at the last refresh.`)
  let moved = 0
  let isUncertain = false
  /** @type {number | undefined} With it, a request leaves the messages that have failed again since the first one. */
  let until

  async function moveSome() {
    try {
      const result = await post(`${queueAt(queue.queue)}/redrive`, { destinationQueueId: destination.text || undefined, until }, { has: "moved" })
      moved += result.moved
      until = result.until
      return result.remaining
    } catch (error) {
      isUncertain ||= error.isUncertain
      throw error
    }
  }

  const summary = () => (isUncertain && moved === 0 ? "The repeat moved no further messages." : `${isUncertain ? "At least " : ""}${plural(moved, "message")} moved.`)

  confirmIn({
    title: isLive ? `Move the messages of ${queue.name}?` : `Redrive ${queue.name}?`, action: isLive ? "Move messages" : "Redrive",
    kind: "first", isStoppable: true, ifLost: "The request may have succeeded. A repeat can also move the messages that have failed again since.",
    inside: [
      isLive && note(`${queue.name} is not a dead-letter queue. This moves its own waiting messages, so its consumers will not get them.`
        + (queue.redrivePolicy ? ` Its dead letters are in ${page.deadLetterName}.` : ""), "warn"),
      h("p", {}, "Moved messages keep their IDs, bodies and attributes, and their receive counts restart."), destination.node, status],
    async submit(/** @type {() => boolean} */ isStopped) {
      if (isLive) requireDestination(destination)
      let remaining
      try {
        do {
          remaining = await withPatience(moveSome, isStopped, Boolean(until))       // the first request is not safe to repeat
          status.textContent = `${summary()} ${count(remaining)} left.`
        } while (until && !isStopped())
      } finally {
        page.again()
      }
      if (remaining === 0) return say(isUncertain ? `${summary()} None are left.` : summary())
      if (!until) {
        status.textContent = `${summary()} ${count(remaining)} not moved: `
          + whyNotMoved(await get(queueAt(queue.queue)), moved > 0 || isUncertain, Boolean(destination.text))
      }
      return false
    },
  })
}
