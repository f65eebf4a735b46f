
// A subscription's settings in a form: of a new one, and of one that is there.

const DEFAULT_SUB_RETENTION = "604800s"

async function topicNames() {
  try {
    const { topics = [] } = await pubsub("GET", "/topics?pageSize=100")
    return topics.map(({ name }) => idOf(name))
  } catch {                                // no suggestions, then
    return []
  }
}

// The API would replace 0 by its default.

function nonZero({ number, node }, range) {
  if (number === 0) throw invalid(node.field.name, `Enter a number from ${range}.`)
  return number
}

// what stays what it is

function subIdentity() {
  const name = nameField()
  const filter = field("filter", "Filter", {
    wide: true, placeholder: 'attributes.kind = "created"', class: "mono",
    hint: "Matches attributes. Leave empty to receive all messages. Cannot be changed later.",
  })
  const ordered = field("enableMessageOrdering", "Message ordering", {
    type: "checkbox", wide: true, hint: "Delivers messages with the same ordering key in publish order. Cannot be changed later.",
  })
  return {
    name, nodes: [filter.node, ordered.node],
    values: () => ({ filter: filter.text || undefined, enableMessageOrdering: ordered.input.checked || undefined }),
  }
}

// What an endpoint gets; where there is none, nothing but that is asked for.

const SENT = [
  ["wrapped", "Wrapped (JSON envelope)"], ["bare", "Unwrapped (data only)"], ["headers", "Unwrapped, metadata in headers"],
]
const NO_WRAPPERS = { bare: { writeMetadata: false }, headers: { writeMetadata: true } }
const sentBy = ({ noWrapper: bare }) => (!bare ? "wrapped" : bare.writeMetadata ? "headers" : "bare")

function pushFields(config) {
  const url = field("pushConfig.pushEndpoint", "Endpoint", {
    wide: true, type: "url", value: config.pushEndpoint ?? "", placeholder: "https://hooks.example.com/topics/orders",
    hint: "Each message is POSTed to this URL, or to location:NAME for a queues_push_target. Leave empty for a pull subscription.",
  })
  const sent = field("pushConfig.noWrapper", "Payload format", { wide: true, options: SENT, value: sentBy(config) })
  const account = field("pushConfig.oidcToken.serviceAccountEmail", "OIDC service account", {
    value: config.oidcToken?.serviceAccountEmail ?? "", placeholder: "pusher@example.com",
    hint: "Optional. Adds a signed token that lets the endpoint authenticate each push.",
  })
  const audience = field("pushConfig.oidcToken.audience", "OIDC audience", {
    value: config.oidcToken?.audience ?? "", hint: "Default: the endpoint URL.",
  })
  revealWith(url, sent, account, audience)

  const token = () => account.text || audience.text
    ? { serviceAccountEmail: account.text || undefined, audience: audience.text || undefined } : undefined
  return {
    nodes: [url, sent, account, audience].map(({ node }) => node),
    value: () => (url.text ? { pushEndpoint: url.text, oidcToken: token(), noWrapper: NO_WRAPPERS[sent.input.value] } : {}),
  }
}

function retryFields(policy) {
  const least = spanField("retryPolicy.minimumBackoff", "Minimum backoff", {
    optional: true, value: policy?.minimumBackoff, hint: "0 to 600 (default: 10). The first retry delay, which doubles after each failure.",
  })
  const most = spanField("retryPolicy.maximumBackoff", "Maximum backoff", {
    optional: true, value: policy?.maximumBackoff, hint: "0 to 600 (default: 600). If both are empty, a pulled message is redelivered immediately. Failed pushes always back off, from 100 ms up to 60 s.",
  })
  const value = () => {
    const [a, b] = [least.span(), most.span()]
    if (policy && !a !== !b) throw invalid(`retryPolicy.${a ? "maximum" : "minimum"}Backoff`, "Enter seconds, or empty both backoffs to remove the retry policy.")
    return a || b ? { ...(a && { minimumBackoff: a }), ...(b && { maximumBackoff: b }) } : undefined
  }
  return { nodes: [least.node, most.node], value }
}

function deadFields(policy, names, ownTopic) {
  const stored = policy ? idOf(policy.deadLetterTopic) : ""
  const topic = field("deadLetterPolicy.deadLetterTopic", "Dead-letter topic", {
    list: names.filter((name) => name !== ownTopic), value: stored, hint: "Optional. Another topic in this project. If it has no subscription or retention, dead letters are dropped.",
  })
  const attempts = field("deadLetterPolicy.maxDeliveryAttempts", "Max delivery attempts", {
    type: "number", value: String(policy?.maxDeliveryAttempts ?? 5), hint: "5 to 100.",
  })
  revealWith(topic, attempts)
  const value = () => {
    if (!topic.text) return undefined
    const { name } = topic.node.field
    const id = typedId("topic", topic.text, name)
    // The API accepts a loop, and a stored one must not block other changes.
    if (id === ownTopic && id !== stored) throw invalid(name, "This is the subscription's own topic, so a failing message would be published to it again and again. Choose another topic.")
    return { deadLetterTopic: fullName("topics", id), maxDeliveryAttempts: nonZero(attempts, "5 to 100") }
  }
  return { node: h("fieldset", { class: "stack" }, h("legend", {}, "Dead letters"), h("div", { class: "fields" }, topic.node, attempts.node)), value }
}

async function subFields(sub, ownTopic = idOf(sub.topic)) {
  const names = await topicNames()
  const identity = !sub && subIdentity()
  const push = pushFields(sub?.pushConfig ?? {})
  const deadline = field("ackDeadlineSeconds", "Ack deadline", {
    type: "number", unit: "seconds", value: String(sub?.ackDeadlineSeconds ?? 10), hint: "Time before an unacknowledged message is redelivered: 10 to 600.",
  })
  const kept = spanField("messageRetentionDuration", "Retention", {
    value: sub?.messageRetentionDuration ?? DEFAULT_SUB_RETENTION, hint: "How long a message is kept: 600 to 2,678,400.",
  })
  const unused = spanField("expirationPolicy.ttl", "Expires after", {
    optional: true, value: sub ? sub.expirationPolicy?.ttl : "2678400s", hint: "The subscription is deleted after this much inactivity: at least 86,400. Leave empty to never expire.",
  })
  const acked = field("retainAckedMessages", "Retain acknowledged messages", {
    type: "checkbox", wide: true, value: sub?.retainAckedMessages === true, hint: "Lets a seek replay them during the retention period.",
  })
  const once = field("enableExactlyOnceDelivery", "Exactly once", {
    type: "checkbox", wide: true, value: sub?.enableExactlyOnceDelivery === true, hint: "Late acknowledgements return an error. Pull subscriptions only.",
  })
  const retry = retryFields(sub?.retryPolicy)
  const dead = deadFields(sub?.deadLetterPolicy, names, ownTopic)
  const labels = labelsField(sub?.labels)

  return {
    name: identity && identity.name,
    nodes: [h("div", { class: "fields" }, identity && identity.name.node, push.nodes, deadline.node, kept.node, unused.node, retry.nodes,
              identity && identity.nodes, acked.node, once.node),
            dead.node, labels.node],
    values: () => ({
      ...(identity && identity.values()),
      pushConfig: push.value(),
      ackDeadlineSeconds: nonZero(deadline, "10 to 600"),
      messageRetentionDuration: kept.span(),
      expirationPolicy: unused.span() ? { ttl: unused.span() } : {},
      retainAckedMessages: acked.input.checked || undefined,
      enableExactlyOnceDelivery: once.input.checked || undefined,
      retryPolicy: retry.value(), deadLetterPolicy: dead.value(), labels: labels.pairs() ?? {},
    }),
  }
}

function createSub(page) {
  return openAfter(() => subFields(null, page.id), (fields) => askIn({
    title: `Subscribe to ${page.id}`, action: "Subscribe", inside: fields.nodes, isIdempotent: true,
    async submit() {
      const id = nameIn("subscription", fields.name)
      await pubsub("PUT", subscriptionAt(id), { topic: fullName("topics", page.id), ...fields.values() })
      say(`Subscription ${id} created.`)
      page.again()
    },
  }))
}

async function confirmSubRetention(id, current, wanted) {
  const [retentionSeconds, seconds] = [current, wanted].map((sub) => secondsOf(sub.messageRetentionDuration))
  if (seconds < retentionSeconds) await confirmRetention(id, { ...await getCounts(id), retentionSeconds }, "messageRetentionDuration", seconds)
  if (!current.retainAckedMessages) return
  const what = "acknowledged messages that the subscription keeps for replay"
  if (!wanted.retainAckedMessages) await confirmShortening(id, "retainAckedMessages", deletionText(what, 0))
  else if (seconds < retentionSeconds) await confirmShortening(id, "messageRetentionDuration", deletionText(what, seconds))
}

function editSub({ id, changed }) {
  return editIn({
    title: `Settings for ${id}`, read: () => getSub(id), form: subFields,
    // A push subscription that stays one keeps the members that the form lacks.
    settingOf: (path, wanted, now) => (wanted.pushConfig.pushEndpoint && now.pushConfig.pushEndpoint ? /^(pushConfig\.)?\w+/ : /^\w+/).exec(path)[0],
    confirm: ({ changes, current }) => confirmSubRetention(id, current, { ...current, ...changes }),
    async save({ changes, settings }) {
      changed(await patchResource("subscription", id, changes, settings))
      return "Settings saved."
    },
  })
}
