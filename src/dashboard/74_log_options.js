
// The options of a log. A form sends only its changes, and the server merges them.

const OPTIONS = [
  ["leaseTime", "Lease time", "seconds", "300", "Time allowed to acknowledge popped messages. 0 means 60."],
  ["retryLimit", "Retry limit", null, "3", "How many times a failed message is redelivered."],
  ["delayedProcessing", "Delay", "seconds", "0", "How long a new message is hidden."],
  ["windowBuffer", "Window buffer", "seconds", "0", "Holds a partition until its oldest waiting message reaches this age or 100 messages are waiting. 0 disables it."],
  ["dedupWindowSeconds", "Deduplication window", "seconds", "3600", "How long a transaction ID is remembered. 0 disables deduplication."],
  ["maxWaitTimeSeconds", "Max wait time", "seconds", "0", "Messages expire at this age, even if retention is off. 0 means never."],
  ["retentionSeconds", "Retention", "seconds", "0", "Messages expire at this age, consumed or not. 0 means never."],
  ["completedRetentionSeconds", "Completed retention", "seconds", "0", "Messages consumed by every group expire at this age. 0 means never."],
]

// those by which a message leaves count only while this one says so
const KEPT_OPTIONS = ["retentionSeconds", "completedRetentionSeconds"]

// 0 does not turn these off.
const REQUIRED_OPTIONS = ["leaseTime", "retryLimit"]

const keepsDead = (options) => options.deadLetterQueue || options.dlqAfterMaxRetries

function optionsCard(page) {
  const { options, namespace, task, id, createdAt } = page.log
  const effective = { ...options, leaseTime: options.leaseTime || 60 }
  const seconds = (name) => (effective[name] ? duration(effective[name]) : "–")
  return card("Options", { head: button("Edit options", () => editLog(page), "plain") }, pairs(
    ["Namespace", namespace ? named(namespace) : "–"],
    ["Task", task ? named(task) : "–"],
    ...OPTIONS.map(([name, label, unit]) =>
      [label, KEPT_OPTIONS.includes(name) && !options.retentionEnabled ? "off" : unit ? seconds(name) : count(options[name])]),
    ["After the retry limit", keepsDead(options) ? "messages are dead-lettered" : "messages are dropped"],
    ["Encrypted at rest", options.encryptionEnabled ? "yes" : "no"],
    ["Created", moment(createdAt)],
    ["ID", h("code", {}, id)]))
}

// log is null for a new one

function logFields(log) {
  const was = log?.options
  const texts = {
    namespace: field("namespace", "Namespace", { value: log?.namespace ?? "" }),
    task: field("task", "Task", { value: log?.task ?? "", hint: "Consumers can pop from all logs that share a namespace or task." }),
  }
  const numbers = Object.fromEntries(OPTIONS.map(([name, label, unit, usual, hint]) =>
    [name, field(name, label, { type: "number", unit, hint, value: String(was?.[name] ?? usual), off: REQUIRED_OPTIONS.includes(name) ? undefined : 0 })]))
  const check = (name, label, checked, hint) => field(name, label, { type: "checkbox", wide: true, value: Boolean(checked), hint })
  const retention = check("retentionEnabled", "Enable retention", was?.retentionEnabled, "If off, messages are kept forever, or until their max wait time.")
  const dead = check("deadLetterQueue", "Keep dead letters", was ? keepsDead(was) : true, "If off, messages that exceed the retry limit are dropped.")
  const sealed = check("encryptionEnabled", "Encrypt payloads at rest", was?.encryptionEnabled, "Applies to new messages only.")
  const kept = KEPT_OPTIONS.map((name) => numbers[name])
  revealWith(retention, ...kept)

  return {
    nodes: h("div", { class: "fields" }, [texts.namespace, texts.task, ...Object.values(numbers).filter((f) => !kept.includes(f)), retention, ...kept, dead, sealed]
      .map(({ node }) => node)),
    values: () => ({
      namespace: texts.namespace.input.value, task: texts.task.input.value,
      ...Object.fromEntries(Object.entries(numbers).map(([name, f]) => [name, f.node.hidden ? was?.[name] : f.number])),
      retentionEnabled: retention.input.checked, encryptionEnabled: sealed.input.checked,
      deadLetterQueue: dead.input.checked, dlqAfterMaxRetries: dead.input.checked,
    }),
  }
}

// A node that cannot merge rejects the mode, and so resets nothing.

const configureLog = (queue, { namespace, task, ...options }) =>
  queen("POST", "/configure", "queen.use.configure", { body: { queue, mode: "merge", namespace, task, options } })

// The API has no age of a log's oldest message, so every reduction asks.

async function confirmLogRetention({ name, options, totals }, wanted) {
  const limit = (given, option) => (KEPT_OPTIONS.includes(option) && !given.retentionEnabled ? 0 : given[option]) || Infinity
  const lowest = (given, names) => Math.min(...names.map((option) => limit(given, option)))
  const ofAll = ["maxWaitTimeSeconds", "retentionSeconds"]
  if (totals.total === 0) return

  for (const [what, names] of [["consumed and unconsumed messages", ofAll], ["consumed messages", [...ofAll, "completedRetentionSeconds"]]]) {
    const seconds = lowest(wanted, names)
    if (seconds < lowest(options, names)) {
      return confirmShortening(visibleString(name), names.find((option) => limit(wanted, option) === seconds), deletionText(what, seconds))
    }
  }
}

function editLog(page) {
  const shown = visibleString(page.name)
  return editIn({
    title: `Options for ${shown}`, read: () => oneLog(page.name), form: logFields,
    confirm: ({ changes, current }) => confirmLogRetention(current, { ...current.options, ...changes }),
    async save({ changes, current }) {
      const { namespace, task, options } = await configureLog(page.name, changes)
      page.changed({ ...current, namespace, task, options })
      return `Options for ${shown} saved.`
    },
  })
}

function createLog() {
  const name = field("queue", "Name", { wide: true, hint: "Cannot be changed later." })
  const fields = logFields(null)
  const defaults = fields.values()
  askIn({
    title: "Create a log", action: "Create log", inside: [h("div", { class: "fields" }, name.node), fields.nodes], isIdempotent: true,
    async submit() {
      const queue = newLogName(name)
      const changes = membersAt(fields.values(), differences(defaults, fields.values()))
      if ((await theLog(queue)).length) {            // it would have these options then
        throw new Refused(409, "already_exists", "A log with this name already exists.", { field: "queue" })
      }
      await configureLog(queue, changes)
      say(`Log ${visibleString(queue)} created.`)
      location.hash = logHref(queue)
    },
  })
}
