
// A topic's page.

async function topicPage(id) {
  const crumb = crumbOf("#/topics", "Topics")
  const topic = await opened("Topic", crumb, () => getTopic(id), () => topicPage(id))
  if (!topic) return

  const page = { id, topic }
  const settings = h("div", {})
  const subs = topicSubs(page)
  const changed = (now) => {
    page.topic = now
    settings.replaceChildren(topicSettings(page, changed))
  }

  show(id,
    h("div", { class: "head" },
      h("div", {}, crumb, h("h1", { tabindex: "-1" }, id), h("p", { class: "under" }, h("code", {}, topic.name), " ",
        button("Copy name", () => copy(topic.name, "Name"), "link"))),
      h("div", { class: "row", role: "group", "aria-label": "Actions" },
        button("Publish message", () => publishMessage(page), "first"), button("Subscribe…", () => createSub(page)),
        button("Delete…", () => deleteTopic(page), "danger"))),
    h("div", { class: "stack" }, subs, settings))
  changed(topic)
  watch(settings, async () => {
    const now = await readLatest(() => page.topic, () => getTopic(id))
    if (!isSame(now, page.topic)) changed(now)
  }, undefined, EVERY)
}

function topicSettings({ id, topic }, done) {
  return card("Settings", { head: button("Edit settings", () => editTopic(id, done), "plain") },
    pairs(
      ["Message retention", topic.messageRetentionDuration
        ? `${span(topic.messageRetentionDuration)}, including acknowledged messages`
        : "off (each subscription retains its own messages)"],
      ["Labels", topic.labels ? labelBadges(topic.labels) : "none"]))
}

// The names of its subscriptions, asked for again as others make some; a row stays the
// same element as long as its subscription is there: somebody may have the focus in it.

function topicSubs(page) {
  const box = h("div", {})
  const walk = { from: [null] }
  let rows = new Map()
  let drawn = ""

  async function load() {
    const token = walk.from[walk.from.length - 1]
    const query = new URLSearchParams({ pageSize: PAGE, ...(token && { pageToken: token }) })
    const { subscriptions: names = [], nextPageToken: next } = await pubsub("GET", `${topicAt(page.id)}/subscriptions?${query}`)
    const text = JSON.stringify([walk.from, names, next])
    if (text === drawn) return
    drawn = text
    rows = new Map(names.map((name) => [name, rows.get(name) ?? subRow(idOf(name))]))
    const inside = document.activeElement
    box.replaceChildren(
      names.length ? tableOf("Subscriptions of this topic with current counts and recent rates", SUB_HEADS, [...rows.values()])
        : h("div", { class: "card empty" }, h("h3", {}, "No subscriptions"),
          h("p", {}, "Published messages are not delivered yet. A subscription receives messages published after it is created."),
          button("Create the first subscription", () => createSub(page), "first")),
      ...pager(walk, next, () => load().catch(refused)))
    if (inside.isConnected) inside.focus()
  }

  const refused = (error) => {
    if (error.passing && drawn !== "") return
    drawn = ""
    rows = new Map()
    box.replaceChildren(note(error.status === 404 ? "This topic has been deleted." : inWords(error)))
  }

  box.append(h("p", { class: "muted" }, "…"))
  page.again = () => watchAgain(box)
  const node = h("section", { class: "stack", "aria-label": "Subscriptions" }, h("h2", {}, "Subscriptions"), box)
  watch(box, load, refused)
  return node
}

function topicFields(topic) {
  const name = !topic && nameField()
  const kept = spanField("messageRetentionDuration", "Message retention", {
    wide: true, optional: true, value: topic?.messageRetentionDuration,
    hint: "Optional, 600 to 2,678,400. Keeps all messages in Redis memory so that subscriptions can replay them.",
  })
  const labels = labelsField(topic?.labels)
  return {
    name, nodes: [h("div", { class: "fields" }, name && name.node, kept.node), labels.node],
    values: () => ({ messageRetentionDuration: kept.span(), labels: labels.pairs() ?? {} }),
  }
}

function editTopic(id, done) {
  const kept = ({ messageRetentionDuration = "0s" }) => secondsOf(messageRetentionDuration)
  return editIn({
    title: `Settings for ${id}`, read: () => getTopic(id), form: topicFields,
    async confirm({ changes, current }) {
      const seconds = kept({ ...current, ...changes })
      if (seconds < kept(current)) await confirmShortening(id, "messageRetentionDuration", deletionText("messages that the topic keeps for replay", seconds))
    },
    async save({ changes }) {
      done(await patchResource("topic", id, changes))
      return "Settings saved."
    },
  })
}

function createTopic() {
  const fields = topicFields(null)
  askIn({
    title: "Create a topic", action: "Create topic", inside: fields.nodes, isIdempotent: true,
    async submit() {
      const id = nameIn("topic", fields.name)
      await pubsub("PUT", topicAt(id), fields.values())
      say(`Topic ${id} created.`)
      location.hash = topicHref(id)
    },
  })
}

const NAMED_SOURCES = 10

/**
 * Names the subscriptions that a topic's deletion would leave without a dead-letter topic, or returns "".
 * @param {string} id
 */
async function deadLetterCaution(id) {
  const sources = []
  const query = new URLSearchParams({ pageSize: "1000" })
  try {
    do {
      const { subscriptions = [], nextPageToken = "" } = await pubsub("GET", `/subscriptions?${query}`)
      for (const { name, detached, deadLetterPolicy } of subscriptions) {
        if (!detached && deadLetterPolicy?.deadLetterTopic === fullName("topics", id)) sources.push(idOf(name))
      }
      query.set("pageToken", nextPageToken)
    } while (query.get("pageToken"))
  } catch (error) {
    return `Could not check whether this is a subscription's dead-letter topic. ${inWords(error)}`
  }
  const rest = sources.length - NAMED_SOURCES
  return sources.length === 0 ? ""
    : `This is the dead-letter topic of ${plural(sources.length, "subscription")}: ${sources.slice(0, NAMED_SOURCES).join(", ")}`
      + `${rest > 0 ? ` and ${count(rest)} more` : ""}. Without it, failing messages are redelivered until they expire.`
}

function deleteTopic({ id }) {
  return openAfter(() => deadLetterCaution(id), (caution) => confirmByName({
    title: `Delete ${id}?`, name: id, action: "Delete topic", caution,
    warning: "The topic's subscriptions keep their backlog but receive no new messages, even if you recreate the topic. This cannot be undone.",
    async submit() {
      await pubsub("DELETE", topicAt(id))
      say(`Topic ${id} deleted.`)
      location.hash = "#/topics"
    },
  }))
}

// bytes of UTF-8 in base64, some thousand at a time, as so many may be arguments

function base64(text) {
  const data = new TextEncoder().encode(text)
  let out = ""
  for (let i = 0; i < data.length; i += 8192) out += String.fromCharCode(...data.subarray(i, i + 8192))
  return btoa(out)
}

function publishMessage(page) {
  const data = field("data", "Data", { type: "textarea", hint: "Text, sent as UTF-8." })
  const key = field("orderingKey", "Ordering key", {
    wide: true, hint: "Optional. Ordered subscriptions deliver messages with the same key in publish order.",
  })
  const attributes = pairsField("attributes", "Attribute", "Up to 100, used by subscription filters. A message needs data or at least one attribute.")
  askIn({
    title: `Publish to ${page.id}`, action: "Publish", inside: [data.node, h("div", { class: "fields" }, key.node), attributes.node],
    ifLost: "The message may have been stored. Publishing it again can store a second copy.",
    async submit() {
      const message = { data: base64(data.input.value) || undefined, orderingKey: key.input.value || undefined, attributes: attributes.pairs() }
      const { messageIds: [id] } = await pubsub("POST", `${topicAt(page.id)}:publish`, { messages: [message] }, { has: "messageIds" })
      say(`Message ${id} published.`)
      page.again()
    },
  })
}
