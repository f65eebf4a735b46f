
// Sends a message to a queue, and finds one by its job key.

function sendMessage(page) {
  const { queue } = page
  const fifo = queue.kind === "fifo"
  const text = field("body", "Body", { type: "textarea", hint: `Text, up to ${bytes(queue.maxMessageBytes)}.` })
  const name = field("jobName", "Job name", { wide: true, hint: "Optional. Selects the handler in a Node.js or Python worker." })
  const attributes = pairsField("attributes", "Attribute", "Up to 10. Consumers receive them with the body.")
  const group = (fifo || queue.fairGroups) && field("groupId", "Group ID", {
    hint: fifo ? "Messages in a group are received in order." : "Optional. The group with the fewest running jobs goes first.",
  })
  const dedupWindow = fifo ? 300 : queue.deduplicationWindowSeconds
  const dedup = dedupWindow > 0 && field("deduplicationId", "Deduplication ID", {
    hint: queue.contentBasedDeduplication ? "Leave empty to deduplicate by body." : `Further messages with this ID are discarded for ${duration(dedupWindow)}.`,
  })
  const delay = !fifo && field("delaySeconds", "Delay", {
    type: "number", unit: "seconds", optional: true, hint: `Less than the retention. Default: the queue's delay (${duration(queue.delaySeconds)}).`,
  })
  const due = !fifo && field("deliverAt", "Deliver at", {
    type: "datetime-local", step: 1, hint: `Local time, instead of a delay. Within the retention (${duration(queue.retentionSeconds)}).`,
  })
  const key = !fifo && field("key", "Job key", { hint: "Optional. The queue holds one unreceived message per key." })
  const ifExists = !fifo && field("ifExists", "If the key is taken", {
    options: [["replace", "Replace the earlier message"], ["keep", "Keep it until it is received"], ["keepUnfinished", "Keep it until it has finished"]],
    value: "replace",
  })
  const priority = queue.priorities && field("priority", "Priority", { type: "number", optional: true, hint: "0 (default) to 9. The highest is received first." })
  const send = idempotentPost(`${queueAt(queue.queue)}/messages`)
  let sent
  if (key) revealWith(key, ifExists)

  askIn({
    title: `Send a message to ${queue.name}`, action: "Send", isIdempotent: true, safeSeconds: dedupWindow || 300,
    ifLost: `The message may have been stored. For ${duration(dedupWindow || 300)}, sending it again unchanged stores no second copy.`,
    inside: [text.node, h("div", { class: "fields" }, name.node, group && group.node, dedup && dedup.node, delay && delay.node, due && due.node,
      key && key.node, ifExists && ifExists.node, priority && priority.node), attributes.node],
    async submit() {
      const message = { body: text.input.value, attributes: attributes.pairs() }
      if (name.text) {
        if (message.attributes?.[NAME_ATTRIBUTE] !== undefined) {
          throw invalid("jobName", `The attribute ${NAME_ATTRIBUTE} also sets the name. Remove one of them.`)
        }
        message.attributes = { [NAME_ATTRIBUTE]: name.text, ...message.attributes }
      }
      if (dedup && dedup.text) message.deduplicationId = dedup.text
      if (group && group.text) message.groupId = group.text
      if (key && key.text) Object.assign(message, { key: key.text, ifExists: ifExists.input.value })
      if (priority) message.priority = priority.number
      if (!fifo) {
        message.delaySeconds = delay.number
        message.deliverAt = timestampIn(due.input) || undefined
        if (!message.deliverAt && (due.text || due.input.validity.badInput)) {
          throw invalid("deliverAt", "Enter a complete date and time.")
        }
      }
      if (!isSame(message, sent)) checkMessage(message, page.queue)      // the time of a repeat may have passed
      sent = message
      const [stored] = (await send(message)).messages
      const waits = message.delaySeconds > 0 || Date.parse(message.deliverAt) > Date.now()
      say(stored.duplicate ? `The message is a duplicate of ${stored.messageId} and was not stored again.`
        : `Message ${stored.messageId} stored.${stored.replaced ? " It replaces the key's earlier message." : ""}${waits ? " It is listed under Delayed until it is due." : ""}`)
      page.again()
    },
  })
}

/**
 * A peek by key omits running and retrying jobs, so this scans them. Resolves with an id.
 * @param {string} queueId
 * @param {string} key
 * @param {string | undefined} redrivenId The result if the scan finds none.
 * @param {() => boolean} cancelled
 * @returns {Promise<string>}
 */
async function findReceived(queueId, key, redrivenId, cancelled) {
  const scan = new MessageScan(queueId, { ...NO_FILTER, state: "inFlight", search: `${KEY_ATTRIBUTE}=${key}` })
  while (!scan.done && !cancelled() && scan.scanned < UNASKED_MESSAGES && scan.characters < UNASKED_CHARACTERS) {
    await scan.readPage(SEARCH_PAGE, cancelled)
    for (const { message } of scan.found.values()) if (message?.attributes?.[KEY_ATTRIBUTE] === key) return message.messageId
  }
  if (redrivenId) return redrivenId
  const others = scan.done ? "a running or retrying one" : `any of the first ${count(scan.scanned)} in flight. For the rest, use Search`
  throw invalid("key", `No unreceived message has this key. Neither does ${others}.`)
}

/** @param {Queue} queue */
function findByKey(queue) {
  const key = field("key", "Job key", { hint: "Finds the key's unreceived job, or else one that is running, retrying or redriven." })
  askIn({
    title: "Find a message by its job key", action: "Find", inside: [key.node], isStoppable: true,
    async submit(isStopped) {
      const page = await get(`${queueAt(queue.queue)}/messages?key=${encodeURIComponent(key.text)}`, { has: "messages" })
      const messageId = page.messages[0]?.messageId ?? await findReceived(queue.queue, key.text, page.redrivenMessageId, isStopped)
      location.hash = messagesHref(queue.queue, { message: messageId })
    },
  })
}
