
// What the pages of topics and subscriptions share: calls of the Pub/Sub API, and how it
// names and measures things.

const DELETED = "_deleted-topic_"

const pubsub = (method, path, body, options) => call(method, path, body, { ...options, api: PUBSUB })

const topicAt = (id) => `/topics/${encodeURIComponent(id)}`
const snapshotAt = (id) => `/snapshots/${encodeURIComponent(id)}`
const fullName = (kind, id) => `projects/${session.project}/${kind}/${id}`
const idOf = (name) => name.slice(name.lastIndexOf("/") + 1)

/**
 * The id in a name that a user has typed, or pasted from "Copy name".
 * @param {"topic" | "subscription" | "snapshot"} kind
 * @param {string} text
 * @param {string} [fieldName] where an error is shown
 */
function typedId(kind, text, fieldName = "name") {
  const [, project, collection, id] = /^projects\/([^/]+)\/([^/]+)\/([^/]+)$/.exec(text) ?? []
  if (!id) return text
  if (collection !== `${kind}s`) throw invalid(fieldName, `This is not a ${kind} name. Enter NAME or ${fullName(`${kind}s`, "NAME")}.`)
  if (project !== session.project) throw invalid(fieldName, `This ${kind} is in the project “${project}”. Enter a ${kind} of the project “${session.project}”.`)
  return id
}

const topicHref = (id) => `#/topics/${encodeURIComponent(id)}`
const subHref = (id) => `#/subs/${encodeURIComponent(id)}`
const topicName = (name) => (name === DELETED ? "(deleted topic)" : idOf(name))
const topicLink = (name) => (name === DELETED ? h("span", { class: "muted" }, topicName(name))
  : h("a", { href: topicHref(idOf(name)) }, topicName(name)))
const subLink = (id) => h("a", { href: subHref(id) }, id)

const getTopic = (id) => pubsub("GET", topicAt(id), undefined, { has: "name" })
const getSub = (id) => pubsub("GET", subscriptionAt(id), undefined, { has: "name" })
const getCounts = (id) => pubsub("GET", `${subscriptionAt(id)}:counts`, undefined, { has: "counts" })

// as remember() has samples of queues

const countsOf = (id, counted) => ({ queueId: `subscriptions/${id}`, ...counted })

// "600s", "1.500s"

const secondsOf = (text) => Number(text.replace(/s$/, ""))

function span(text) {
  const n = secondsOf(text)
  return Number.isInteger(n) || n >= 60 ? duration(n) : `${n} s`
}

// a field of seconds, which may have a part of one; undefined if it is optional and empty

function spanField(name, label, { value, ...rest }) {
  const is = field(name, label, { type: "number", unit: "seconds", value: value === undefined ? "" : String(secondsOf(value)), ...rest })
  is.span = () => {
    const seconds = /^\d{1,9}\.\d{1,9}$/.test(is.text) ? is.text : is.number
    return seconds === undefined ? undefined : `${seconds}s`
  }
  return is
}

const labelBadges = (labels) => Object.entries(labels ?? {}).map(([key, value]) =>
  [h("span", { class: "badge wraps" }, value ? `${key}: ${value}` : key), " "])

function subBadges(sub) {
  return [
    sub.pushConfig.pushEndpoint && ["Push"], sub.enableMessageOrdering && ["Ordered"], sub.enableExactlyOnceDelivery && ["Exactly once"],
    sub.detached && ["Detached", "warn"], sub.topic === DELETED && ["No topic", "warn"],
  ].filter(Boolean).map(([text, kind]) => [h("span", { class: `badge ${kind ?? ""}` }, text), " "])
}

// of what is new

const nameField = () => field("name", "Name", {
  wide: true, hint: "3 to 255 letters, digits and “-”, “_”, “.”, “~”, “+”, “%”, starting with a letter. Cannot be changed later.",
})

// an empty name would be another path

function nameIn(kind, name) {
  if (name.text === "") throw invalid("name", "Enter a name.")
  return typedId(kind, name.text)
}

const labelsField = (labels) => pairsField("labels", "Label", "Up to 64 labels. Use lowercase letters, digits, “_” and “-”.", labels)

const patchResource = (what, id, changes, mask = Object.keys(changes)) =>
  pubsub("PATCH", `/${what}s/${encodeURIComponent(id)}`, { [what]: changes, updateMask: mask.join(",") })
