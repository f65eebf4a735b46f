
// Retry policies and rate limits, as rows and as form fields.

/**
 * @typedef {{ delaysSeconds: number[], pauseOn?: number[], pauseAfterSeconds?: number, acknowledgeOn?: number[] }} RetryPolicy
 * @typedef {{ requests?: number, messages?: number, periodSeconds: number, burst: number }} RateLimit a queue's counts messages
 * @typedef {{ retryPolicy?: RetryPolicy, rateLimit?: RateLimit }} Policies
 */

/**
 * Unlike duration(), this is exact, so that a form can read it back.
 * @param {number} seconds
 */
function delayText(seconds) {
  const [unit, size] = Object.entries(DELAY_UNITS).find(([, n]) => seconds % n === 0) ?? ["s", 1]
  return `${seconds / size}${unit}`
}

/** @param {RetryPolicy | null} [policy] */
const delaysText = (policy) => policy?.delaysSeconds.map(delayText).join(", ")

/** @param {RateLimit | null} [limit] */
const rateText = (limit) => (!limit ? "none"
  : `${plural(limit.messages ?? limit.requests ?? 0, limit.messages ? "message" : "request")} per ${duration(limit.periodSeconds)}, burst ${count(limit.burst)}`)

/** @param {Policies} subscription */
const policyRows = ({ retryPolicy, rateLimit }) => [
  ["Retry delays", delaysText(retryPolicy) ?? "default"],
  retryPolicy?.pauseOn && ["Pause on", retryPolicy.pauseOn.join(", ")],
  retryPolicy?.pauseAfterSeconds && ["Pause after", `${delayText(retryPolicy.pauseAfterSeconds)} of failures`],
  retryPolicy?.acknowledgeOn && ["Acknowledge on", retryPolicy.acknowledgeOn.join(", ")],
  ["Rate limit", rateText(rateLimit)],
]

/**
 * Reads a list of numbers, with units if the pattern has a second group.
 * @param {string} text
 * @param {RegExp} pattern
 * @param {string} name
 * @param {number} most
 * @param {string} what
 */
function numberList(text, pattern, name, most, what) {
  const items = text.split(/[\s,]+/).filter(Boolean).map((item) => pattern.exec(item))
  if (items.length === 0 || items.length > most || !items.every((parts) => parts !== null)) throw invalid(name, `Enter 1 to ${most} ${what}.`)
  return items.map((parts) => Number(parts[1]) * DELAY_UNITS[parts[2] || "s"])
}

/**
 * @param {RetryPolicy | null | undefined} stored
 * @param {string} hint
 */
const delaysField = (stored, hint, wide = false) => field("retryPolicy.delaysSeconds", "Retry delays", {
  wide, value: delaysText(stored) ?? "", hint: `Up to 20 delays of 1s to 24h, such as 5s, 5m, 2h. The last one repeats. ${hint}`,
})

/** @param {string} text */
function readDelays(text) {
  const delays = numberList(text, /^(\d{1,9})([smhd]?)$/, "retryPolicy.delaysSeconds", 20, "delays, such as 5s, 5m, 2h")
  if (delays.some((seconds) => seconds < 1 || seconds > DELAY_UNITS.d)) throw invalid("retryPolicy.delaysSeconds", "Each delay must be from 1s to 24h.")
  return delays
}

/**
 * @param {RateLimit | null | undefined} stored
 * @param {"requests" | "messages"} unit
 * @param {string} hint
 * @param {string} burstHint
 */
function rateFields(stored, unit, hint, burstHint) {
  const amount = field(`rateLimit.${unit}`, "Rate limit", {
    type: "number", wide: true, value: String(stored?.[unit] ?? ""), hint: `${hint} Leave empty for no limit.`,
  })
  const period = field("rateLimit.periodSeconds", "Rate period", {
    type: "number", unit: "seconds", value: String(stored?.periodSeconds ?? 1), hint: "1 second to 7 days.",
  })
  const burst = field("rateLimit.burst", "Burst", {
    type: "number", value: String(stored?.burst ?? 1), hint: `${burstHint}: 1 to 10,000.`,
  })
  revealWith(amount, period, burst)

  return {
    nodes: [amount.node, period.node, burst.node],
    value: () => (amount.text ? { [unit]: amount.number, periodSeconds: period.number, burst: burst.number } : null),
  }
}

/** @param {Policies} stored */
function policyFields({ retryPolicy, rateLimit }) {
  const delays = delaysField(retryPolicy, "Leave empty for the default backoff.")
  const statuses = field("retryPolicy.pauseOn", "Pause on", {
    value: retryPolicy?.pauseOn?.join(", ") ?? "", hint: "HTTP statuses that pause the subscription, such as 410. Needs retry delays.",
  })
  const pauseAfter = field("retryPolicy.pauseAfterSeconds", "Pause after", {
    type: "number", unit: "seconds", wide: true, optional: true, value: String(retryPolicy?.pauseAfterSeconds ?? ""),
    hint: "Pauses the subscription when deliveries have failed for this long: 1 minute to 14 days. Needs retry delays.",
  })
  const acknowledgeOn = field("retryPolicy.acknowledgeOn", "Acknowledge on", {
    wide: true, value: retryPolicy?.acknowledgeOn?.join(", ") ?? "",
    hint: "HTTP statuses that count as delivered, such as 302. A redirect to a login page then loses the message. Needs retry delays.",
  })
  const limit = rateFields(rateLimit, "requests", "Requests per period, including retries.", "Requests that may start together")

  const readRetryPolicy = () => ({
    delaysSeconds: readDelays(delays.text),
    pauseOn: statuses.text ? numberList(statuses.text, /^(\d{3})$/, "retryPolicy.pauseOn", 10, "HTTP statuses, such as 404, 410") : undefined,
    pauseAfterSeconds: pauseAfter.number,
    acknowledgeOn: acknowledgeOn.text
      ? numberList(acknowledgeOn.text, /^(\d{3})$/, "retryPolicy.acknowledgeOn", 10, "HTTP statuses, such as 302, 303") : undefined,
  })

  return {
    nodes: [delays.node, statuses.node, pauseAfter.node, acknowledgeOn.node, ...limit.nodes],
    values() {
      const dependent = !delays.text && [statuses, pauseAfter, acknowledgeOn].find(({ text }) => text)
      if (dependent) throw invalid("retryPolicy.delaysSeconds", `“${dependent.node.field.label}” needs retry delays. Enter some, or empty that too.`)
      return { retryPolicy: delays.text ? readRetryPolicy() : null, rateLimit: limit.value() }
    },
  }
}
