
// Creating, changing and deleting a queue.

// API field, label, unit or "switch", default, hint, and further options of field()

const SETTINGS = [
  ["visibilityTimeoutSeconds", "Visibility timeout", "seconds", "30", "How long a received message stays hidden: 0 to 43,200."],
  ["receiveWaitSeconds", "Receive wait time", "seconds", "0", "How long a long poll waits for a message: 0 to 20."],
  ["retentionSeconds", "Retention", "seconds", "34560000", "How long a message is kept, such as 14d. In seconds: 60 to 34,560,000."],
  ["delaySeconds", "Delay", "seconds", "0", "How long a new message is hidden: 0 to 900."],
  ["maxMessageBytes", "Max message size", "bytes", "262144", "1,024 to 1,048,576."],
  ["maxBacklog", "Max backlog", "messages", "0", "Sends are rejected at this many stored messages; 0 means no limit: 0 to 1,000,000,000."],
  ["deduplicationWindowSeconds", "Deduplication window", "seconds", "0", "How long a repeated deduplication ID is dropped; 0 turns it off: 0 to 86,400."],
  ["finishedRetentionSeconds", "Keep finished jobs", "seconds", "0", "How long a finished job's state and result are kept; 0 deletes them and keeps none: 0 to 2,592,000."],
  ["finishedBodies", "Keep bodies of finished jobs", "switch", false, "An acknowledged job keeps a body of up to 16 KiB, including any personal data, so that a search can find it."],
  ["contentBasedDeduplication", "Content-based deduplication", "switch", false, "Messages without a deduplication ID are deduplicated by body, within the window (FIFO: 5 minutes)."],
  ["fairGroups", "Fair groups", "switch", false, "Message groups take turns, so one group's backlog does not delay the others."],
  ["maxInFlightPerGroup", "Max in flight per group", "messages", "0", "Waiting retries do not count; 0 means no limit: 0 to 10,000.", { wide: true }],
  ["priorities", "Priorities", "switch", false, "A message can have a priority from 0 to 9. The highest is received first."],
]

// Only standard queues have these.
const JOB_SETTINGS = ["finishedRetentionSeconds", "finishedBodies", "priorities"]

const IGNORED_DELAYS = "Push deliveries ignore the queue's retry delays. To change theirs, edit the subscription."
const IGNORED_RATE = "Push deliveries ignore the queue's rate limit. To limit them, edit the subscription."

// An unset onExpiry can mean either: a queue that SQS created deletes.
const onExpiryOf = (queue) => (queue?.redrivePolicy && !queue.deadLettersOnExpiry ? "delete" : "deadLetter")

// the fields of a form; queue is null for a new one

async function queueFields(queue, deadLetterName = "", isPushed = false) {
  let names = []
  try {
    names = (await someQueues()).found.filter((q) => q.queueId !== queue?.queueId).map((q) => q.name)
  } catch { /* no suggestions, then */ }

  const name = !queue && field("name", "Name", {
    wide: true, hint: "1 to 80 letters, digits, “_” or “-”. FIFO queue names may end in “.fifo”. Cannot be changed later.", maxlength: 80,
  })
  const kind = !queue && field("kind", "Kind", {
    wide: true, value: "standard", options: [["standard", "Standard"], ["fifo", "FIFO (ordered within each message group)"]],
  })
  const settings = Object.fromEntries(SETTINGS.map(([id, label, unit, usual, hint, options]) => {
    const value = queue?.[id] ?? usual
    return [id, field(id, label, unit === "switch"
      ? { type: "checkbox", hint, value, wide: true }
      : { type: "number", unit, hint, value: String(value), ...options })]
  }))
  const { deduplicationWindowSeconds: windowField, contentBasedDeduplication: dedup, fairGroups: fair, maxInFlightPerGroup: groupLimit } = settings
  const delays = delaysField(queue?.retryPolicy, "Leave empty for no delay.", true)
  if (isPushed) delays.node.append(h("p", { class: "hint caution" }, IGNORED_DELAYS))
  const limit = rateFields(queue?.rateLimit, "messages", "Received messages per period, across all workers.", "Messages that may be received together")
  if (isPushed) limit.nodes[0].append(h("p", { class: "hint caution" }, IGNORED_RATE))
  const dead = field("redrivePolicy.deadLetterQueueId", "Dead-letter queue", {
    list: names, value: deadLetterName, hint: "Optional. The name of an existing queue of the same kind.",
  })
  const receives = field("redrivePolicy.maxReceiveCount", "Max receive count", {
    type: "number", value: String(queue?.redrivePolicy?.maxReceiveCount ?? 5), hint: "1 to 1,000.",
  })
  const onExpiry = field("redrivePolicy.onExpiry", "On expiry", {
    wide: true, value: onExpiryOf(queue), hint: "What happens to a message when its retention ends. Needs a dead-letter queue.",
    options: [["deadLetter", "Dead-letter"], ["delete", "Delete"]],
  })

  const fifo = () => (queue ? queue.kind : kind.input.value) === "fifo"
  const deduplicates = () => fifo() || parseAmount(windowField.text, "seconds") > 0
  const turn = () => {
    windowField.node.hidden = fifo()
    dedup.node.hidden = !deduplicates()
    fair.node.hidden = fifo()
    for (const id of JOB_SETTINGS) settings[id].node.hidden = fifo()
    settings.finishedBodies.node.hidden ||= !parseAmount(settings.finishedRetentionSeconds.text, "seconds")
    groupLimit.node.hidden = fifo() || !fair.input.checked
  }
  fair.input.addEventListener("change", turn)
  if (kind) kind.input.addEventListener("change", turn)
  windowField.input.addEventListener("input", turn)
  settings.finishedRetentionSeconds.input.addEventListener("input", turn)
  turn()

  return {
    nodes: [h("div", { class: "fields" }, name && name.node, kind && kind.node, Object.values(settings).map((f) => f.node), delays.node, limit.nodes),
            h("fieldset", { class: "stack" }, h("legend", {}, "Dead letters"),
              h("div", { class: "fields" }, dead.node, receives.node, onExpiry.node))],
    values() {
      const values = queue ? {} : { name: name.text, kind: kind.input.value }
      for (const [id, , unit] of SETTINGS) {
        const setting = settings[id]
        if (!setting.node.hidden) values[id] = unit === "switch" ? setting.input.checked : setting.number
      }
      values.finishedBodies ??= false
      if (!deduplicates()) values.contentBasedDeduplication = false
      if (!fifo() && !fair.input.checked) values.maxInFlightPerGroup = 0
      if (delays.text !== (delaysText(queue?.retryPolicy) ?? "")) {
        values.retryPolicy = delays.text ? { delaysSeconds: readDelays(delays.text) } : null
      }
      if (JSON.stringify(limit.value()) !== JSON.stringify(queue?.rateLimit ?? null)) values.rateLimit = limit.value()
      if (dead.text) values.redrivePolicy = { deadLetterQueueId: dead.text, maxReceiveCount: receives.number, onExpiry: onExpiry.input.value }
      else if (queue) values.redrivePolicy = null
      return values
    },
  }
}

async function createQueue() {
  const fields = await queueFields(null)
  const once = onceOnly()
  askIn({
    title: "Create a queue", action: "Create queue", inside: fields.nodes,
    async submit() {
      const values = fields.values()
      const queue = await post("/queues", values, once(values))
      say(`Queue ${queue.name} created.`)
      location.hash = `#/queues/${queue.queue}`
    },
  })
}

// what is not changed is not sent: others may have changed it meanwhile

async function editQueue({ queue, deadLetterName, subscription }, done) {
  const fields = await queueFields(queue, deadLetterName, Boolean(subscription))
  const asked = askIn({
    title: `Settings for ${queue.name}`, action: "Save", inside: fields.nodes,
    async submit() {
      const values = fields.values()
      for (const [name, value] of Object.entries(values)) if (value === queue[name]) delete values[name]
      const policy = values.redrivePolicy
      if (policy === null && !queue.redrivePolicy) delete values.redrivePolicy
      if (policy && policy.deadLetterQueueId === deadLetterName && policy.maxReceiveCount === queue.redrivePolicy?.maxReceiveCount
        && policy.onExpiry === onExpiryOf(queue)) {
        delete values.redrivePolicy
      }
      if (values.retentionSeconds < queue.retentionSeconds) {
        await confirmRetention(queue.name, await get(queueAt(queue.queue)), "retentionSeconds", values.retentionSeconds)
      }
      if (values.finishedRetentionSeconds < queue.finishedRetentionSeconds) {
        const older = values.finishedRetentionSeconds ? ` older than ${duration(values.finishedRetentionSeconds)}` : ""
        await confirmShortening(queue.name, "finishedRetentionSeconds", `All finished jobs${older} are deleted with their results.`)
      }
      await call("PATCH", queueAt(queue.queue), values)
      const ignored = subscription ? ["retryPolicy" in values && IGNORED_DELAYS, values.rateLimit && IGNORED_RATE] : []
      say([`Settings saved.${undone()}`, ...ignored].filter(Boolean).join(" "))
      done()
    },
  })
  const undone = markDeclared(asked, queue.declared?.settings)
}

function deleteQueue(queue) {
  confirmByName({
    title: `Delete ${queue.name}?`, name: queue.name, action: "Delete queue",
    warning: "This also deletes the queue's messages and its subscription. This cannot be undone.",
    caution: queue.declared && "nginx.conf declares this queue, so nginx creates it again, empty. To remove it for good, first remove its queues_queue directive and reload.",
    async submit() {
      await call("DELETE", queueAt(queue.queue))
      past.delete(queue.queueId)
      say(`Queue ${queue.name} deleted.${queue.declared ? " nginx creates it again, because nginx.conf declares it." : ""}`)
      location.hash = "#/"
    },
  })
}
