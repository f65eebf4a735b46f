
// How messages are searched and grouped. queuectl has the same rules, and both are tested with t/data/triage.json.

const REASON_ATTRIBUTE = "ezgh.deadLetterReason"
const GROUP_ATTRIBUTE = "ezgh.groupId"
const KEY_ATTRIBUTE = "ezgh.key"
const PRIORITY_ATTRIBUTE = "ezgh.priority"
const JSON_LEVELS = 3

/** @param {Message} message */
const sourceOf = (message) => message.attributes?.["ezgh.deadLetterSourceQueue"]

/** @param {Message} message */
const isBinary = (message) => message.attributes?.["ezgh.bodyEncoding"] === "base64"

/** @param {Message} message */
const messageTime = (message) => Date.parse(message.finishedAt ?? message.attributes?.["ezgh.deadLetteredAt"] ?? message.sentAt)

const BEFORE_STATUS = /(worker|response|exception|failed|failure|got|received|replied|with|smtp)$/i
const AFTER_STATUS = /^(status|response|(client |(internal )?server )?error|bad (request|gateway)|unauthorized|forbidden|too many requests|service unavailable|gateway timeout)(?![a-z\d])/i
const AFTER_QUANTITY = /^(ms|s|seconds|bytes|rows|items)(?![a-z\d])/i
const BEFORE_ID = /^(id|order|invoice|ticket|customer|user|account|product|sku)(?![a-z\d])/i

/**
 * Whether a number is an HTTP or SMTP status, as in "502 Bad Gateway", "(503)" or "response 503".
 * In lower case, "404 not found" is more likely about an id.
 * @param {string} previous the word before the number
 * @param {string} before the text before the number
 * @param {string} after the text after it
 */
const isStatus = (previous, before, after) => !AFTER_QUANTITY.test(after)
  && (!previous || BEFORE_STATUS.test(previous) || AFTER_STATUS.test(after) || after.startsWith("Not Found") || (/[([{<] ?$/.test(before) && /^[)\]}>]/.test(after)))

/**
 * Replaces ids, addresses and numbers with "*", but keeps status codes, error names and names such as "s3".
 * @param {string} reason
 */
function reasonKey(reason) {
  let previous = ""
  let idFollows = false
  return reason.replace(/[^!-~\x80-\uffff]+/g, " ").replace(/^ | $/g, "").replace(/[A-Za-z0-9]+(?:[-_.@][A-Za-z0-9]+)*/g, (word, at, text) => {
    const isCode = (/^\d{1,5}$/.test(word) && /(http|status|error|errno|returned|responded)$/i.test(previous))
      || (word.length <= 10 && /^\D*(\d\D*){1,5}$/.test(word) && /(code|sqlstate)$/i.test(previous))
      || (/^[1-5]\d\d$/.test(word) && isStatus(previous, text.slice(0, at), text.slice(at + word.length).replace(/^ /, "")))
      || (/^[A-Z]{2,}-\d{1,6}$/.test(word) && !idFollows)
    const varies = /\d|^[a-f]{8,}$/i.test(word) && !/^[a-z]{1,5}\d$|error|exception|^err_/i.test(word)
    // A status code follows the version in "HTTP/1.1 503".
    if (text.substring(at - 5, at).toLowerCase() !== "http/") {
      previous = word
      idFollows = BEFORE_ID.test(word) && text[at + word.length] !== ":"
    }
    return word.includes("@") || (varies && !isCode) ? "*" : word
  })
}

/** @param {Message} message */
const isDeadLetter = (message) => Boolean(message.attributes?.[REASON_ATTRIBUTE] || sourceOf(message))

/** @param {Message} message */
const reasonOf = (message) => message.lastFailure || message.attributes?.[REASON_ATTRIBUTE] || ""

const POSTPONED = "Postponed, or released without a reason"

/** @param {Message} message */
const waitsWithoutReason = (message) => Boolean(message.nextAttemptAt) && !reasonOf(message) && !isDeadLetter(message)

/**
 * @param {Message} message
 * @returns {string} empty unless it has a reason, waits for a retry or is a dead letter
 */
const reasonGroup = (message) => waitsWithoutReason(message) ? `(${POSTPONED.toLowerCase()})`
  : reasonKey(reasonOf(message)) || (message.nextAttemptAt || isDeadLetter(message) ? "(no reason)" : "")

/**
 * Binary bodies often contain text, such as an order number.
 * @param {Message} message
 */
const searchableBody = (message) => isBinary(message)
  ? new TextDecoder().decode(Uint8Array.from(atob(message.body), (byte) => byte.charCodeAt(0))) : message.body

/** @param {string} text need not be valid JSON */
const unescapeJson = (text) => text.replace(/(?:\\["\\/bfnrt]|\\u[\da-fA-F]{4}){1,1000}/g, (escapes) => JSON.parse(`"${escapes}"`))

/** @param {string} text */
const unescapeForm = (text) => (text.includes("=") ? text.replaceAll("+", " ") : text).replace(/(?:%[\da-f]{2})+/gi, (escapes) =>
  new TextDecoder().decode(Uint8Array.from(escapes.slice(1).split("%"), (hex) => parseInt(hex, 16))))

/**
 * Searches the text as it is, and with its JSON and form escapes decoded in any order.
 * @param {string} text
 * @param {string} needle in lower case
 * @returns {boolean}
 */
function containsDecoded(text, needle, levels = JSON_LEVELS, form = true) {
  if (text.toLowerCase().includes(needle)) return true
  const json = levels > 0 ? unescapeJson(text) : text
  if (json !== text && containsDecoded(json, needle, levels - 1, form)) return true
  const decoded = form ? unescapeForm(text) : text
  return decoded !== text && containsDecoded(decoded, needle, levels, false)
}

/**
 * Generated ids and timestamps match only whole: their parts would match most short numbers.
 * Unless a worker gave it, a reason can quote the ids of a whole batch, so ids and numbers alone skip it.
 * @param {Message} message
 * @param {string} text
 */
function messageMatches(message, text) {
  const needle = text.toLowerCase()
  const contains = (value = "") => containsDecoded(value, needle)
  const inReason = (reason = "") => (reason.startsWith("worker: ") || /[^\da-f-]/.test(needle)) && contains(reason)
  return message.messageId === needle || contains(searchableBody(message)) || contains(message.groupId)
    || inReason(message.attributes?.[REASON_ATTRIBUTE]) || inReason(message.lastFailure)
    || Object.entries(message.attributes ?? {}).some(([name, value]) =>
      `${name}=${value}` === text || (!name.startsWith("ezgh.deadLetter") && contains(value)))
}
