
// Pages through a queue's messages and keeps those that match a search.

/**
 * @typedef {object} Message
 * @property {string} messageId
 * @property {string} body
 * @property {string} sentAt
 * @property {number} receiveCount
 * @property {Record<string, string>} [attributes]
 * @property {string} [groupId]
 * @property {string} [seq]
 */

const REASON_ATTRIBUTE = "ezgh.deadLetterReason"
const SEARCH_PAGE = 100

/** @param {Message} message */
const isBinary = (message) => message.attributes?.["ezgh.bodyEncoding"] === "base64"

/**
 * Binary bodies often contain text, such as an order number.
 * @param {Message} message
 */
const searchableBody = (message) => isBinary(message)
  ? new TextDecoder().decode(Uint8Array.from(atob(message.body), (byte) => byte.charCodeAt(0))) : message.body

/**
 * Generated ids and timestamps match only whole: their parts would match most short numbers.
 * So would a reason, which can quote the ids of a whole batch.
 * @param {Message} message
 * @param {string} text
 */
function messageMatches(message, text) {
  const needle = text.toLowerCase()
  const contains = (value = "") => value.toLowerCase().includes(needle)
  const idLike = /^[\da-f-]+$/.test(needle)
  return message.messageId === needle || contains(searchableBody(message)) || contains(message.groupId)
    || Object.entries(message.attributes ?? {}).some(([name, value]) =>
      `${name}=${value}` === text || ((name === REASON_ATTRIBUTE ? !idLike : !name.startsWith("ezgh.deadLetter")) && contains(value)))
}

class MessageScan {
  /** @type {Map<string, Message>} by id, because a busy queue can list a message twice */
  found = new Map()
  scanned = 0
  token = ""
  done = false
  truncated = false

  /**
   * @param {string} queueId
   * @param {string} state
   * @param {string} text empty to keep every message
   */
  constructor(queueId, state, text) {
    this.queueId = queueId
    this.state = state
    this.text = text
  }

  /**
   * Reads until `wanted` messages are found, the queue ends or `cancelled()` is true.
   * @param {number} wanted
   * @param {() => boolean} cancelled
   * @param {() => void} onPage
   */
  async advance(wanted, cancelled, onPage) {
    while (!this.done && this.found.size < wanted && !cancelled()) {
      const limit = this.text ? SEARCH_PAGE : Math.min(wanted - this.found.size, SEARCH_PAGE)
      const query = new URLSearchParams({ limit: String(limit), state: this.state, ...(this.token && { pageToken: this.token }) })
      const read = () => get(`${queueAt(this.queueId)}/messages?${query}`, { has: "messages" })
      const page = await (this.token ? withPatience(read, cancelled) : read())
      if (cancelled()) return

      for (const message of page.messages) {
        if (!this.text || messageMatches(message, this.text)) this.found.set(message.messageId, message)
      }
      this.scanned += page.messages.length
      this.token = page.nextPageToken
      this.done = !this.token
      this.truncated = !("nextPageToken" in page)
      onPage()
    }
  }
}
