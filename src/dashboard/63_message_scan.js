
// Pages through a queue's messages and keeps those that match a search.

/**
 * @typedef {object} Message
 * @property {string} messageId
 * @property {string} body
 * @property {boolean} [bodyLost]
 * @property {string} sentAt
 * @property {number} receiveCount
 * @property {Record<string, string>} [attributes]
 * @property {string} [groupId]
 * @property {string} [seq]
 * @property {string} [deliverAt]
 * @property {string} [nextAttemptAt]
 * @property {string} [lastFailure]
 */

/**
 * @typedef {object} Match
 * @property {string} id
 * @property {number} position in the queue's order
 * @property {number} time in milliseconds
 * @property {string} [reason] the group of a dead letter or a waiting retry
 * @property {number} [due] the time of a waiting retry, in milliseconds
 * @property {Message} [message] absent once the scan holds KEPT_CHARACTERS
 */

const SEARCH_PAGE = 100
const KEPT_CHARACTERS = 16 * 2 ** 20

/** @type {(queueId: string, id: string) => string} */
const queueMessageAt = (queueId, id) => `${queueAt(queueId)}/messages/${encodeURIComponent(id)}`

class MessageScan {
  /** @type {Map<string, Match>} by id, because a busy queue can list a message twice */
  found = new Map()
  startedAt = Date.now()
  scanned = 0
  unsearched = 0
  position = 0
  characters = 0
  kept = 0
  hasReasons = false
  token = ""
  done = false
  truncated = false

  /**
   * @param {string} queueId
   * @param {Filter} filter
   */
  constructor(queueId, { state, search, message }) {
    this.queueId = queueId
    this.state = state
    this.text = search
    this.messageId = message
  }

  /**
   * @param {number} limit
   * @param {() => boolean} cancelled
   */
  async readPage(limit, cancelled) {
    const query = new URLSearchParams({ limit: String(limit), state: this.state, ...(this.token && { pageToken: this.token }) })
    const read = () => get(`${queueAt(this.queueId)}/messages?${query}`, { has: "messages" })
    const page = await (this.messageId ? this.readOne() : this.token ? withPatience(read, cancelled) : read())
    if (cancelled()) return

    for (const message of page.messages) this.add(message)
    this.token = page.nextPageToken
    this.done = !this.token
    this.truncated = !("nextPageToken" in page)
  }

  async readOne() {
    const message = await get(queueMessageAt(this.queueId, this.messageId), { has: "messageId" }).catch((error) => {
      if (error.code !== "message_not_found") throw error
    })
    this.state = message?.state ?? this.state
    return { messages: message ? [message] : [], nextPageToken: null }
  }

  /** @param {Message} message */
  add(message) {
    const size = Object.values(message.attributes ?? {}).reduce((sum, value) => sum + value.length, message.body.length)
    const reason = reasonGroup(message, this.state)
    this.scanned++
    this.characters += size
    this.hasReasons ||= reason !== undefined
    if (this.text && !messageMatches(message, this.text)) {
      if (message.bodyLost) this.unsearched++
      this.found.delete(message.messageId)      // it may have matched before it failed again
      return
    }

    this.kept += size
    this.found.set(message.messageId, {
      id: message.messageId, position: ++this.position, time: messageTime(message), reason,
      ...(message.nextAttemptAt && { due: Date.parse(message.nextAttemptAt) }), ...(this.kept <= KEPT_CHARACTERS && { message }),
    })
  }
}
