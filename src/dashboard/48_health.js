
// Delivery health and backlog problems of queues and Pub/Sub subscriptions.

/**
 * @typedef {{ class: string, message: string, at: string }} PushError
 * @typedef {{ health: string, lastError: PushError | null, lastSuccessAt: string | null }} PushStatus
 * @typedef {{ visible: number, inFlight: number, retrying?: number, oldestMessageAgeSeconds: number, deadLetterSource?: number }} Counts
 * @typedef {{ state: string, status: PushStatus }} SubscriptionSummary
 * @typedef {{ kind?: string, state?: string, counts?: Counts, totals?: { expired: number }, lastExpiredAt?: string, delaySeconds?: number,
 *   retentionSeconds?: number, redrivePolicy?: { deadLetterQueueId: string },
 *   pushStatus?: PushStatus, subscription?: SubscriptionSummary | null }} Monitored
 * @typedef {{ rank: number, label: string, tone: string, detail: string }} Problem
 */

const IN_FLIGHT_LIMIT = { standard: 120000, fifo: 20000 }
const EXEMPT_RETRIES = 1000000        // this many waiting retries do not count toward the limit
const OLD_BACKLOG_SECONDS = 900
const RECENT_EXPIRY_SECONDS = 7 * 86400

/** @type {(label: string, tone: string) => HTMLElement} */
const badge = (label, tone) => h("span", { class: `badge ${tone}` }, label)

/** @param {PushStatus} status */
const healthBadge = (status) => (status.health === "healthy" ? badge("Healthy", "ok") : badge("Failing", "bad"))

/**
 * Sets the endpoint's response apart from the server's sentence about it.
 * @param {string} message
 */
function errorText(message) {
  const parts = /^(The endpoint returned [^.]+\. )(.+)$/s.exec(message)
  return parts ? [...visibleText(parts[1]), h("code", { class: "excerpt" }, visibleText(parts[2]))] : visibleText(message)
}

/** @param {PushStatus} status */
function lastErrorNote({ health, lastError }) {
  return lastError && h("div", { class: `note ${health === "failing" ? "bad" : ""}` },
    h("h3", {}, health === "failing" ? "Deliveries are failing" : "Last failure (recovered)"),
    h("p", {}, errorText(lastError.message)),
    h("p", { class: "muted small" }, `${lastError.class} · `, moment(lastError.at)))
}

/** @param {PushStatus} status */
const deliveryCard = (status) => card("Push delivery", { head: healthBadge(status) },
  lastErrorNote(status), pairs(["Last success", moment(status.lastSuccessAt)]))

/** @param {Monitored} queue */
const oldestExpiry = ({ retentionSeconds = 0, counts }) =>
  `The oldest expires in ${duration(Math.max(0, retentionSeconds - (counts?.oldestMessageAgeSeconds ?? 0)))}.`

/** @param {number} retrying */
const retryingText = (retrying) => `${plural(retrying, "message is", "messages are")} waiting for a retry.`

/**
 * The reasons why a queue delivers nothing.
 * @param {Monitored} resource
 * @returns {Problem[]}
 */
function stoppagesOf({ kind, state, counts }) {
  const limit = kind === "fifo" ? IN_FLIGHT_LIMIT.fifo : IN_FLIGHT_LIMIT.standard
  const problems = []
  if (counts && counts.inFlight - Math.min(counts.retrying ?? 0, EXEMPT_RETRIES) >= limit) {
    const counted = counts.retrying === undefined ? "in flight. Messages that wait for a retry count too"
      : `running${counts.retrying > EXEMPT_RETRIES ? `. Waiting retries beyond ${count(EXEMPT_RETRIES)} count too` : ""}`
    const detail = `No new message is delivered until fewer than ${count(limit)} are ${counted}.`
    problems.push({ rank: 0, label: "In-flight limit", tone: "bad", detail })
  }
  if (state === "paused") {
    const detail = "No message is delivered until the queue is resumed. It still accepts sends, and messages still expire."
    problems.push({ rank: 1, label: "Paused", tone: "warn", detail })
  }
  return problems
}

/**
 * @param {Monitored} resource
 * @returns {Problem[]}
 */
function problemsOf(resource) {
  const { counts, totals, lastExpiredAt, subscription, pushStatus = subscription?.status, delaySeconds = 0, retentionSeconds } = resource
  const problems = stoppagesOf(resource)
  if (pushStatus?.health === "failing") {
    problems.push({ rank: 0, label: "Failing", tone: "bad", detail: pushStatus.lastError?.message ?? "" })
  } else if (counts?.retrying) {
    // A few retries among many running messages are the least urgent problem.
    const rank = 2 * counts.retrying >= counts.inFlight ? 1 : 3
    problems.push({ rank, label: "Retrying", tone: "warn", detail: retryingText(counts.retrying) })
  }
  const sinceExpiry = lastExpiredAt ? Math.max(0, Math.round((Date.now() - Date.parse(lastExpiredAt)) / 1000)) : Infinity
  if (totals?.expired && sinceExpiry < RECENT_EXPIRY_SECONDS) {
    const detail = `${plural(totals.expired, "message")} expired unacknowledged, most recently ${duration(sinceExpiry)} ago.`
    problems.push({ rank: 1, label: "Expired messages", tone: "bad", detail })
  }
  if (!counts?.visible) return problems

  const age = counts.oldestMessageAgeSeconds
  const oldest = counts.deadLetterSource ? oldestExpiry({ retentionSeconds, counts }) : `The oldest is ${duration(age)} old.`
  const detail = `${plural(counts.visible, "message")} waiting. ${oldest}`
  if (counts.deadLetterSource) problems.push({ rank: 1, label: "Dead letters", tone: "warn", detail })
  else if (age > OLD_BACKLOG_SECONDS + delaySeconds) problems.push({ rank: 2, label: "Old backlog", tone: "warn", detail })
  return problems
}

/** @param {Monitored} resource */
function statusBadges(resource) {
  const badges = problemsOf(resource).map(({ label, tone }) => badge(label, tone))
  return resource.subscription?.state === "paused" ? [...badges, badge("Subscription paused", "warn")] : badges
}
