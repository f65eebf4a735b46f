
// A message as one line, and the parts that it shows once it is opened.

const ROW_PREVIEW = 160

/** @param {string} reason */
function splitReason(reason) {
  const [, kind = "", text = ""] = /^(?:(\w+(?: \d+)?)(?:: |$))?(.*)$/s.exec(reason) ?? []
  return { kind, text }
}

/** @param {string} text */
function oneLine(text) {
  const start = text.length > ROW_PREVIEW ? `${text.slice(0, ROW_PREVIEW).replace(/[\ud800-\udbff]$/, "")}…` : text
  return visibleText(start.replace(/[ \t\r\n]+/g, " "))
}

/**
 * @param {Message} message
 * @param {string} state
 */
function lastResult(message, state) {
  const { deliverAt, receiveCount } = message
  const reason = reasonOf(message)
  if (message.bodyLost) return badge("Body lost", "bad")
  if (state === "running") return h("span", { class: "running" }, badge(runningTime(message), "ok"), progressBar(message))
  if (state === "finished") return [outcomeBadge(message), " ", oneLine(message.lastFailure ?? "")]
  if (reason) {
    const { kind, text } = splitReason(reason)
    // The badge already has the status.
    return [kind && [badge(kind, "bad"), " "], oneLine(text.replace(/^The endpoint returned \d+\.\s*/, ""))].filter(Boolean)
  }
  if (state === "delayed" && deliverAt) return h("span", { class: "muted" }, "Due ", moment(deliverAt))
  if (sourceOf(message)) return badge("Failed", "bad")
  if (waitsWithoutReason(message)) return h("span", { class: "muted postponed" }, POSTPONED)
  return h("span", { class: "muted" }, receiveCount ? `${plural(receiveCount, "attempt")}, no reason recorded` : "Waiting")
}

/**
 * @param {Message} message
 * @param {string} state
 */
function messageSummary(message, state) {
  const request = requestOf(message)
  const priority = message.attributes?.[PRIORITY_ATTRIBUTE]
  const title = [jobName(message).name, request?.line].filter(Boolean).join(" ")
  const preview = message.finishedAt && !message.body ? message.attributes?.[KEY_ATTRIBUTE] ?? message.messageId
    : isBinary(message) ? "(binary data)" : message.body
  return [
    h("span", { class: "when muted" }, timeAt(messageTime(message))),
    h("span", { class: "state muted" }, STATES[state]),
    h("span", { class: "what mono" }, title ? [h("strong", {}, oneLine(title)), " "] : [],
      h("span", { class: `preview${title ? " muted" : ""}` }, oneLine(preview))),
    priority && badge(`Priority ${priority}`, ""),
    request && h("span", { class: "proof" }, verificationMark(request)),
    message.runMilliseconds !== undefined && h("span", { class: "took number", title: "Duration of the last attempt" }, runTime(message.runMilliseconds)),
    h("span", { class: "result" }, lastResult(message, state)),
  ]
}

/** @param {string} reason */
function reasonLine(reason) {
  const { kind, text } = splitReason(reason)
  const long = reason.length > 200 || reason.includes("\n")
  return h("p", long ? { class: "long", tabindex: "0" } : {}, kind && [badge(kind, "bad"), " "], errorText(text))
}

/**
 * @param {Record<string, string>} attributes
 * @param {HTMLElement} source
 * @param {Queue} queue
 */
function failureNote(attributes, source, queue) {
  const failed = Date.parse(attributes["ezgh.deadLetteredAt"])
  return h("div", { class: "note bad failure" },
    reasonLine(attributes[REASON_ATTRIBUTE] ?? "No reason was recorded."),
    h("p", { class: "muted small" }, "Failed in ", source, ` after ${plural(Number(attributes["ezgh.deadLetterReceiveCount"]), "attempt")} · `,
      timeAt(failed), " · expires ", timeAt(failed + queue.retentionSeconds * 1000)))
}

/** @param {Message} message */
const retryNote = ({ lastFailure, nextAttemptAt }) => (lastFailure || nextAttemptAt) && h("div", { class: "note warn failure" },
  lastFailure && reasonLine(lastFailure),
  h("p", { class: "muted small" }, nextAttemptAt ? ["Next attempt ", moment(nextAttemptAt)] : "Reported by an earlier attempt"))

/**
 * A list omits stacks, so this gets the message again.
 * @param {string} queueId
 * @param {Message} message
 */
function stackTrace(queueId, message) {
  if (!reasonOf(message)) return false
  const node = h("div", {})
  loader(node, async () => {
    const current = message.stack ? message : await get(queueMessageAt(queueId, message.messageId), { has: "messageId" })
    if (!current.stack) return []
    if (reasonOf(current) !== reasonOf(message)) return [note("The job has failed again. Refresh to see its reason and stack.", "warn")]
    return [h("pre", { class: "text", tabindex: "0", role: "group", "aria-label": "Stack trace" }, visibleText(current.stack))]
  }, (error) => (error.status === 404 ? [] : [note(`The stack trace could not be loaded. ${inWords(error)}`, "warn")]))()
  return node
}

// Replaces body(), because there is nothing to copy.
const lostBody = () => [
  h("p", { class: "note warn failure" }, "The stored body and attributes are missing or damaged. This message cannot be delivered unless its file is restored."),
  h("div", { class: "row" }),
]

/**
 * @param {Message} message
 * @param {string} state
 */
function messageFacts(message, state) {
  const { receiveCount, deliverAt, finishedAt, progress, seq, groupId = message.attributes?.[GROUP_ATTRIBUTE] } = message
  const sender = requestOf(message)?.sender
  const key = message.attributes?.[KEY_ATTRIBUTE]
  return h("header", {},
    h("code", {}, message.messageId),
    h("span", {}, "sent ", moment(message.sentAt), sender ? [" ", visibleText(sender)] : []),
    deliverAt && h("span", {}, "scheduled for ", moment(deliverAt)),
    receiveCount > 0 && h("span", {}, `received ${plural(receiveCount, "time")}`),
    finishedAt && h("span", {}, "finished ", moment(finishedAt)),
    progress !== undefined && state !== "running" && h("span", {}, `stopped at ${progress}%`),
    isBinary(message) && Boolean(message.body) && h("span", {}, "binary data, shown as base64"),
    key !== undefined && h("span", {}, "key ", h("bdi", {}, key)),
    groupId !== undefined && h("span", {}, "group ", h("bdi", {}, groupId), seq !== undefined && ` · ${seq}`))
}

/**
 * The attributes that are not shown in another form.
 * @param {Message} message
 */
function otherAttributes(message) {
  const isRequest = requestOf(message) !== null
  return attributeList(Object.fromEntries(Object.entries(message.attributes ?? {})
    .filter(([name]) => ![GROUP_ATTRIBUTE, KEY_ATTRIBUTE, PRIORITY_ATTRIBUTE].includes(name)
      && !(sourceOf(message) && name.startsWith("ezgh.deadLetter")) && !(isRequest && REQUEST_ATTRIBUTE.test(name)))
    .map(maskAttribute)))
}
