
// A running job's time and progress, and a finished job's record.

/** @type {Record<string, [string, string]>} a label and a tone, by the record's state */
const OUTCOMES = { acknowledged: ["Acknowledged", "ok"], deadLettered: ["Dead-lettered", "bad"], deleted: ["Deleted", ""] }

/** @param {Message} record */
const outcomeBadge = ({ state = "" }) => badge(...OUTCOMES[state] ?? [state, ""])

/** @param {Message} message */
const progressBar = ({ progress }) => progress !== undefined
  && h("span", { class: "progress number" }, h("progress", { "aria-label": "Job progress", max: 100, value: progress }), `${progress}%`)

/** @param {Message} message */
function runningTime({ firstReceivedAt, receiveCount }) {
  if (!firstReceivedAt) return "Running"
  // The browser's clock can be behind Redis's.
  const seconds = Math.max(0, (Date.now() - Date.parse(firstReceivedAt)) / 1000)
  const time = duration(seconds < 60 ? seconds : seconds - seconds % 60)
  // A retry's time includes the earlier attempts and their delays.
  return receiveCount > 1 ? `First started ${time} ago` : `Running for ${time}`
}

/**
 * Keeps a row's result current while its job runs and the row is on the screen.
 * @param {string} queueId
 * @param {string} id
 * @param {HTMLElement} result
 */
function followJob(queueId, id, result) {
  watch(result, async () => {
    const message = await get(queueMessageAt(queueId, id), { has: "messageId" })
    const state = exactState(message, "")
    result.replaceChildren()
    fill(result, {}, [lastResult(message, state)])
    return { intervals: state === "running" ? 1 : Infinity }
  }, ({ status }) => {
    if (status === 404) result.replaceChildren(h("span", { class: "muted" }, "No longer in this queue"))
  }, EVERY)
}

/** @param {Message} record */
function replyParts({ reply }) {
  if (!reply) return [h("p", { class: "muted small" }, "No result was stored.")]
  const headers = Object.fromEntries(Object.entries(reply.headers ?? {}).map(([name, value]) => [name, namesCredential(name) ? "(hidden)" : value]))
  return [h("h3", {}, `Result: status ${reply.status}${reply.bodyEncoding ? ", binary data shown as base64" : ""}`), attributeList(headers), ...body(reply.body, "Result")]
}

/**
 * @param {Queue} queue
 * @param {Message} record
 */
function recordDetails({ queue, redrivePolicy }, record) {
  const { messageId, state, lastFailure } = record
  const link = (/** @type {string} */ queueId, /** @type {string} */ text) => h("a", { href: messagesHref(queueId, { message: messageId }) }, text)
  const request = requestOf(record)
  const reply = h("div", { class: "reply" })

  // The list of records omits their replies.
  if (state === "acknowledged") loader(reply, async () => replyParts(record.reply ? record : await get(queueMessageAt(queue, messageId), { has: "messageId" })))()
  return [messageFacts(record, "finished"), lastFailure && h("div", { class: "note bad failure" }, reasonLine(lastFailure)),
    state !== "acknowledged" && stackTrace(queue, record), request && requestHead(request), otherAttributes(record), record.body ? body(record.body) : [], reply,
    h("p", { class: "facts small" }, link(queue, "Link"), state === "deadLettered" && redrivePolicy && link(redrivePolicy.deadLetterQueueId, "Open the dead letter"))]
}
