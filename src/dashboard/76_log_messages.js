
// The messages of a log, looked at, and its dead letters. Payloads keep their text.

// The texts of what is called name in the objects of an answer's list: numbers lose
// digits once they are parsed. It is JSON, and may be too long for a pattern.

function memberTexts(text, name) {
  const wanted = JSON.stringify(name)
  const found = []
  let depth = 0
  let key = null
  let from = -1
  for (let i = 0; i < text.length; i++) {
    const c = text[i]
    if (c === '"') {
      const start = i++
      while (text[i] !== '"') i += text[i] === "\\" ? 2 : 1
      if (depth === 3 && from < 0) key = text.slice(start, i + 1)
    } else if (c === "{" || c === "[") {
      depth++
    } else if (depth === 3 && c === ":" && from < 0 && key === wanted) {
      from = i + 1
    } else if (depth === 3 && (c === "," || c === "}") && from >= 0) {
      found.push(text.slice(from, i))
      from = -1
      key = null
    }
    if (c === "}" || c === "]") depth--
  }
  return found
}

function withPayloads(text) {
  const answer = JSON.parse(text)
  const texts = memberTexts(text, "data")
  answer.messages?.forEach((message, i) => { message.text = texts[i] })
  return answer
}

const lookAt = (path, query, needs) => queen("GET", `${path}?${query}`, needs, { has: "messages", read: withPayloads })

const paged = (limit) => h("select", { "aria-label": "Number of messages" }, limit.map((n) => h("option", { value: n }, `Up to ${n}`)))

// Earlier and later pages of a list whose newest are first. Pages differ in length, so it keeps where each began.

function turner(load) {
  let starts = []
  const turn = (label, to) => button(label, () => {
    starts = to
    load()
  }, "plain")
  return {
    get offset() { return starts.at(-1) ?? 0 },
    reset() { starts = [] },
    /** @param {number | null} next the offset of the older page, if there is one */
    line: (next) => h("div", { class: "row again" }, starts.length > 0 && turn("Newer", starts.slice(0, -1)), next !== null && turn("Older", [...starts, next])),
  }
}

const STATUSES = [["", "All messages"], ["pending", "Pending"], ["processing", "Leased"], ["completed", "Completed"], ["dead_letter", "Dead letter"]]
const STATUS_KINDS = { pending: "", processing: "warn", completed: "ok", dead_letter: "bad" }

const LOG_PAGE = 200
const SCAN_REQUESTS = 5

// A message can be one group's dead letter while another holds it.

const hasStatus = ({ consumption }, status) => !status || consumption.status === status || (status === "processing" && consumption.leasedBy > 0)

/**
 * Reads a page of messages. That can take several requests, because a response ends at 4 MiB, and few messages may have the status.
 * The API's own status filter is Queen's, which ignores some consumers.
 * @param {Record<string, string>} query
 * @param {{ offset: number, size: number, status: string }} wanted
 * @returns {Promise<{ messages: any[], end: number, hasMore: boolean, truncated: boolean }>} end is the offset after the inspected messages
 */
async function readLogPage(query, { offset, size, status }) {
  const found = new Map()                 // by id, because a push shifts the offsets
  for (let requests = 1, from = offset; ; requests++) {
    const range = { limit: String(status ? LOG_PAGE : size - found.size), offset: String(from) }
    const { messages, pagination } = await lookAt("/messages", new URLSearchParams({ ...query, ...range }), "queen.read.messages")
    const { nextOffset, hasMore, truncated } = pagination
    for (const [index, message] of messages.entries()) {
      if (!hasStatus(message, status)) continue
      if (found.size === size) return { messages: [...found.values()], end: from + index, hasMore: true, truncated }
      found.set(message.id, message)
    }
    if (!hasMore || requests === SCAN_REQUESTS || (!status && found.size === size)) {
      return { messages: [...found.values()], end: nextOffset, hasMore, truncated }
    }
    from = nextOffset
  }
}

function logMessages(page) {
  const list = h("div", {})
  const anew = () => {
    pages.reset()
    load()
  }
  const limit = paged([10, 25, 100])
  const status = h("select", { "aria-label": "Status" }, STATUSES.map(([value, text]) => h("option", { value }, text)))
  const partition = h("input", { type: "search", "aria-label": "Partition", placeholder: "All partitions", autocomplete: "off", spellcheck: "false" })
  for (const input of [limit, status, partition]) input.addEventListener("change", anew)

  const load = loader(list, async () => {
    const query = { queue: page.name, from: "1970-01-01T00:00:00Z", ...(partition.value && { partition: partition.value }) }
    const { offset } = pages
    const isFiltered = Boolean(status.value || partition.value)
    const { messages, end, hasMore, truncated } = await readLogPage(query, { offset, size: Number(limit.value), status: status.value })
    if (end <= offset && offset > 0) {                      // this page's messages have expired
      pages.reset()
      return load()
    }
    const searched = status.value && end > 0 && h("p", { class: "muted small" },
      `Searched messages ${count(offset + 1)}–${count(end)}: ${plural(messages.length, "match", "matches")}.`)
    const missing = truncated && (hasMore ? "This list leaves out some messages, possibly the newest ones."
      : `Only ${count(end)} of the log's ${plural((await oneLog(page.name)).totals.total, "message")} can be listed together.`)
    const cut = missing && note(`${missing} Enter a partition above to list all of its messages.`, "warn")
    const line = pages.line(hasMore ? end : null)
    if (messages.length) {
      const asOf = h("p", { class: "muted small" }, "Newest first, as of ", moment(new Date().toISOString()))
      return [searched, asOf, h("ol", {}, messages.map(logMessage)), cut, line]
    }
    return [searched, h("div", { class: "empty" }, h("p", {}, hasMore ? "No matches so far. Older searches further." : isFiltered ? "No matching messages." : "No messages."),
      !isFiltered && button("Push a test message", () => pushMessage(page))), cut, line]
  })
  const pages = turner(load)

  return {
    load,
    only(name) {
      partition.value = name
      anew()
      partition.focus()
    },
    node: card("Messages", { head: [status, limit, button("Refresh", load, "plain")] },
      h("div", { class: "tools" }, h("div", { class: "search" }, partition)), list),
  }
}

function logMessage(m) {
  const { status, consumedBy, leasedBy, checkedGroups, totalGroups, leaseExpiresAt } = m.consumption
  const told = STATUSES.find(([value]) => value === status)?.[1] ?? "Unknown"
  const groups = checkedGroups < totalGroups ? `${count(checkedGroups)} checked groups (the log has ${count(totalGroups)})` : plural(totalGroups, "group")
  return h("li", { class: "message" },
    h("header", {}, h("code", {}, named(m.transactionId)), h("span", {}, "in ", named(m.partition)), h("span", {}, "pushed ", moment(m.createdAt)),
      m.producerSub && h("span", {}, "by ", named(m.producerSub)),
      h("span", { class: `badge ${STATUS_KINDS[status] ?? ""}` }, told),
      totalGroups > 0 && h("span", {}, `consumed by ${count(consumedBy)} of ${groups}`),
      leasedBy > 0 && h("span", {}, `leased by ${plural(leasedBy, "group")} until `, moment(leaseExpiresAt)),
      m.traceId && h("span", {}, "trace ", named(m.traceId))),
    body(m.text))
}

// Dead letters.

const DEAD = 10

function deadLetters(page) {
  const list = h("div", {})
  const purge = button("Purge…", () => purgeDead(page), "danger plain")
  const load = loader(list, async () => {
    const query = new URLSearchParams({ queue: page.name, limit: DEAD, offset: pages.offset })
    const { messages, total } = await lookAt("/dlq", query, "queen.read.deadLetters")
    if (messages.length === 0 && pages.offset > 0) {        // the last ones of the last page are gone
      pages.reset()
      return load()
    }
    purge.hidden = total === 0
    const end = pages.offset + messages.length
    if (messages.length === 0) {
      return [h("div", { class: "empty" }, h("p", {}, "No dead letters. Messages that exceed the retry limit stay here until you retry or delete them."))]
    }
    return [h("p", { class: "muted small" }, `${plural(total, "dead letter")}, newest first`),
      h("ol", {}, messages.map((m) => deadLetter(page, m))), pages.line(end < total ? end : null)]
  })
  const pages = turner(load)
  purge.hidden = true
  return { load, node: card("Dead letters", { head: [purge, button("Refresh", load, "plain")] }, list) }
}

function deadLetter(page, m) {
  return h("li", { class: "message" },
    h("header", {}, h("code", {}, named(m.transactionId)), h("span", {}, "in ", named(m.partition)),
      h("span", {}, "consumer: ", groupName(m.consumerGroup)),
      h("span", {}, "failed ", moment(m.failedAt)), h("span", {}, m.retryCount ? plural(m.retryCount, "retry", "retries") : "no retries")),
    h("p", { class: "note bad again" }, m.errorMessage ? visibleText(m.errorMessage) : "No error message was reported."),
    body(m.text),
    h("div", { class: "row" }, button("Redrive…", () => pushAgain(page, m), "plain"),
      button("Delete…", () => deleteDead(page, m), "danger plain")))
}

// A message has a dead letter for each time that a group gave it up.

const deadLetterAt = (m, action = "") => `/messages/${inPath(m.partitionId)}/${inPath(m.transactionId)}${action}?deadLetterId=${m.deadLetterId}`

function pushAgain(page, m) {
  confirmIn({
    title: "Redrive this message?", action: "Redrive", kind: "first",
    inside: h("p", {}, "The message is appended to its partition with a new transaction ID, and every group receives it. This dead letter is removed."),
    async submit() {
      const { newTransactionId } = await queen("POST", deadLetterAt(m, "/retry"), "queen.use.retryMessage", { body: {} })
      say(`Message requeued as ${newTransactionId}.`)
      page.again()
    },
  })
}

function deleteDead(page, m) {
  confirmIn({
    title: "Delete the dead letter?", action: "Delete dead letter",
    inside: h("p", {}, "This cannot be undone. The message stays in the log until it expires."),
    async submit() {
      await queen("DELETE", deadLetterAt(m), "queen.use.deleteMessage")
      say("Dead letter deleted.")
      page.again()
    },
  })
}

function purgeDead(page) {
  const shown = visibleString(page.name)
  confirmByName({
    title: `Purge the dead letters of ${shown}?`, name: shown, action: "Purge dead letters",
    warning: `This deletes all dead letters in the log (${count(page.log.totals.deadLetter)} at the last refresh). This cannot be undone.`,
    async submit() {
      const { deleted } = await queen("DELETE", `/dlq?${new URLSearchParams({ queue: page.name })}`, "queen.admin.purgeDeadLetters")
      say(deleted ? `${plural(deleted, "dead letter")} deleted.` : "The log has no dead letters left.")
      page.again()
    },
  })
}

// A push: of the log whose page it is, or of any. The payload goes as it is written.

function pushMessage(page) {
  const queue = page.name === undefined && field("queue", "Log", { hint: "Created if it does not exist." })
  const partition = field("partition", "Partition", { placeholder: "Default", hint: "Messages in a partition are kept in order." })
  const id = field("transactionId", "Transaction ID", { hint: "Used for deduplication. Leave empty to generate one." })
  const payload = field("payload", "Payload", { type: "textarea", hint: "JSON, such as {\"id\": 1} or \"text\"." })
  const keyOf = idempotencyKeys()
  const dedupWindow = page.log?.options.dedupWindowSeconds

  askIn({
    title: page.name === undefined ? "Push a message" : `Push a message to ${visibleString(page.name)}`, action: "Push",
    inside: [h("div", { class: "fields" }, queue && queue.node, partition.node, id.node), payload.node], isIdempotent: dedupWindow > 0, safeSeconds: dedupWindow,
    ifLost: `The message may have been stored. ${dedupWindow > 0 ? `For ${duration(dedupWindow)}, pushing it again unchanged stores no second copy.`
      : "If the log has no deduplication window, pushing it again stores a second copy."}`,
    async submit() {
      const item = { queue: page.name ?? newLogName(queue), partition: partition.input.value || undefined }
      try {
        JSON.parse(payload.input.value)
      } catch (error) {
        throw invalid("payload", `Invalid JSON: ${error.message}`)
      }
      const rest = JSON.stringify({ ...item, transactionId: id.input.value || keyOf([item, payload.input.value]) })
      const [stored] = await queen("POST", "/push", "queen.push", { body: `{"items":[${rest.slice(0, -1)},"payload":${payload.input.value}}]}` })
      const shown = visibleString(stored.transaction_id)
      say(stored.status === "duplicate" ? `Message ${shown} is a duplicate and was not stored again.`
        : stored.status === "buffered" ? `Message ${shown} waits in the node's spool until Redis takes it.` : `Message ${shown} stored.`)
      page.again()
    },
  })
}
