
// The server's rules for a message. It counts each rejected send toward a queue's problems and alerts, so the form checks them first.

/**
 * @typedef {{ body: string, attributes?: Record<string, string>, groupId?: string, deduplicationId?: string, key?: string, priority?: number,
 *   delaySeconds?: number, deliverAt?: string }} NewMessage
 * @typedef {{ kind: string, maxMessageBytes: number, retentionSeconds: number }} SendLimits
 */

const MAX_ATTRIBUTES = 10
const MAX_ATTRIBUTE_BYTES = 1024
const MAX_PRIORITY = 9

// A scheduled message must be due this long before it expires.
const SCHEDULE_MARGIN_SECONDS = 60

/** @param {string} text */
const byteLength = (text) => new TextEncoder().encode(text).length

/** @param {Record<string, string>} attributes */
function checkAttributes(attributes) {
  const entries = Object.entries(attributes)
  if (entries.length > MAX_ATTRIBUTES) throw invalid("attributes", `Use at most ${MAX_ATTRIBUTES} attributes. A job name counts as one.`)
  for (const [name, value] of entries) {
    if (!/^(?!ezgh\.)[\w.-]{1,128}$/i.test(name)) {
      throw invalid("attributes", `“${name}” is no valid name. Use 1 to 128 letters, digits, “_”, “.” or “-”, and do not start with “ezgh.”.`)
    }
    if (byteLength(value) > MAX_ATTRIBUTE_BYTES) throw invalid("attributes", `The value of “${name}” exceeds ${bytes(MAX_ATTRIBUTE_BYTES)}.`)
  }
}

/** @type {(message: NewMessage, retentionSeconds: number) => void} */
function checkDueTime({ delaySeconds, deliverAt }, retentionSeconds) {
  if (deliverAt && delaySeconds !== undefined) throw invalid("deliverAt", "Enter either a delay or a time.")
  const lead = deliverAt ? Math.ceil((Date.parse(deliverAt) - Date.now()) / 1000) : delaySeconds ?? 0
  const margin = deliverAt || lead > UNPROTECTED_DELAY_SECONDS ? SCHEDULE_MARGIN_SECONDS : 1
  if (deliverAt && lead <= 0) throw invalid("deliverAt", "This time is in the past. To send the message now, leave it empty.")
  if (lead + margin > retentionSeconds) {
    throw invalid(deliverAt ? "deliverAt" : "delaySeconds", `This is ${duration(lead)} from now, but the queue's “Retention” is ${duration(retentionSeconds)}. `
      + `The message must be due at least ${duration(margin)} before it expires.`)
  }
}

/** @type {(message: NewMessage, queue: SendLimits) => void} */
function checkMessage(message, { kind, maxMessageBytes, retentionSeconds }) {
  const { body, attributes = {}, groupId, deduplicationId, key, priority = 0 } = message
  if (body === "") throw invalid("body", "Enter the message's text.")
  if (byteLength(body) > maxMessageBytes) {
    throw invalid("body", `This has ${plural(byteLength(body), "byte")}, but the queue's “Max message size” is ${count(maxMessageBytes)}.`)
  }
  for (const [name, id] of Object.entries({ groupId, deduplicationId, key })) {
    if (id && !/^[ -~]{1,128}$/.test(id)) throw invalid(name, "Use 1 to 128 printable ASCII characters.")
  }
  if (kind === "fifo" && !groupId) throw invalid("groupId", "A FIFO queue needs a group ID.")
  if (key && deduplicationId) throw invalid("key", "Enter either a job key or a deduplication ID.")
  if (priority > MAX_PRIORITY) throw invalid("priority", `Enter a number from 0 to ${MAX_PRIORITY}.`)
  if (priority && groupId) throw invalid("priority", "A message with a group ID cannot have a priority.")
  checkDueTime(message, retentionSeconds)
  checkAttributes(attributes)
}
