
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
 */
async function hasLeft(queueId, { id, time }) {
  try {
    return messageTime(await withPatience(() => get(queueMessageAt(queueId, id), { has: "messageId" }), () => false)) !== time
  } catch (error) {
    if (error.code !== "message_not_found") throw error
    return true
  }
}

/**
 * @param {string} queueId
 * @param {string} state
 * @param {number} limit new messages must not keep the scan going
 * @param {(text: string) => void} report
 * @param {() => boolean} isStopped
 */
async function listMatches(queueId, state, limit, report, isStopped) {
  const scan = new MessageScan(queueId, { ...NO_FILTER, state })
  while (!scan.done && scan.found.size < limit && !isStopped()) {
    report(`Listing messages: ${count(scan.found.size)}.`)
    await scan.readPage(SEARCH_PAGE, isStopped)
  }
  return isStopped() ? [] : [...scan.found.values()].slice(0, limit)
}

/**
 * With movesAll, this lists the visible messages before it moves the first. Those that fail again return, and must not be moved twice.
 * @param {Selection} selection
 * @param {Question & { hint: string, needsDestination?: boolean, movesAll?: boolean }} options
 */
function confirmMove(selection, { hint, needsDestination, movesAll, ...options }) {
  const { queue, kind } = selection.queue
  const destination = field("destinationQueueId", "Destination", { hint })
  /** @type {Set<string | undefined>} moving by id would overtake their messages in flight */
  let busyGroups = new Set()

  const bulk = new BulkRun("moved", async (matches) => {
    const failed = []
    const messageIds = []
    for (const match of matches) {
      if (bulk.uncertain.has(match.id) && await hasLeft(queue, match)) failed.push({ messageId: match.id, error: "message_not_found" })
      else if (busyGroups.has(match.groupId)) failed.push({ messageId: match.id, error: "message_not_visible" })
      else messageIds.push(match.id)
    }
    if (messageIds.length === 0) return failed
    const body = { messageIds, destinationQueueId: destination.text || undefined }
    return [...failed, ...(await post(`${queueAt(queue)}/redrive`, body, { has: "failed" })).failed]
  })

  confirmBulk(selection, bulk, {
    ...options, kind: "first", inside: [options.inside, destination.node],
    async prepare(report, isStopped) {
      if (needsDestination && !destination.text) throw invalid("destinationQueueId", "Enter the name of a queue.")
      if (!movesAll) return
      if (bulk.total === 0) bulk.choose(await listMatches(queue, "visible", (await get(queueAt(queue))).counts.visible, report, isStopped))
      if (kind === "fifo") busyGroups = new Set((await listMatches(queue, "inFlight", Infinity, report, isStopped)).map(({ groupId }) => groupId))
    },
  })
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

// queue is the page's own or its dead-letter queue. Live messages move only to a named destination.

function redrive(page, queue) {
  const isLive = !queue.counts.deadLetterSource
  confirmMove({ queue, matches: [], onRemoved: () => page.again() }, {
    title: isLive ? `Move the messages of ${queue.name}?` : `Redrive ${queue.name}?`, action: isLive ? "Move messages" : "Redrive",
    movesAll: true, needsDestination: isLive,
    hint: isLive ? "The name of a queue of the same kind." : "Leave empty to return each message to its source queue. "
      + "To move messages that were sent here directly or whose source was deleted, enter a queue of the same kind.",
    inside: [
      isLive && note(`${queue.name} is not a dead-letter queue. This moves its own waiting messages, so its consumers will not get them.`
        + (queue.redrivePolicy ? ` Its dead letters are in ${page.deadLetterName}.` : ""), "warn"),
      h("p", {}, queue.counts.visible
        ? `${plural(queue.counts.visible, "visible message")} at the last refresh. They keep their IDs, bodies and attributes, and their receive counts restart.`
        : "The queue had no visible messages at the last refresh.")],
  })
}
