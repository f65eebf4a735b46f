
// What of a subscription can be looked at: some of its messages, by a pull, and its
// snapshots.

const PULLED = [1, 5, 10]

function pulledCard(page) {
  const { sub } = page
  const list = h("div", { class: "looks" })
  const why = sub.detached ? "A detached subscription has no messages."
    : sub.pushConfig.pushEndpoint && "Messages are pushed to the endpoint. You can view messages only in pull subscriptions."
  if (why) return card("Messages", {}, h("div", { class: "empty" }, h("p", {}, why)))
  const limit = h("select", { "aria-label": "Number of messages" }, PULLED.map((n) => h("option", { value: n, selected: n === 5 }, `Up to ${n}`)))
  const pull = () => lookInto(page, Number(limit.value), list)
  const go = async () => {
    try {
      await pull()
    } catch (error) {
      list.replaceChildren(note(inWords(error)))
    }
  }
  const ask = ({ deadLetterTopic, maxDeliveryAttempts }) => openAfter(() => deadLetterFate(deadLetterTopic), (fate) => confirmIn({
    title: `Pull from ${page.id}?`, action: "Pull", kind: "first",
    inside: h("p", {}, "Pulling counts as a delivery attempt for each message shown. After ", plural(maxDeliveryAttempts, "attempt"), ", a message is ", fate, "."),
    submit: pull,
  }))
  return card("Messages", { head: [limit, button("Pull and release", () => page.sub.deadLetterPolicy ? ask(page.sub.deadLetterPolicy) : go(), "plain")] },
    note("Viewing messages pulls them and releases them immediately. This counts as a delivery attempt. "
         + "The messages are hidden from other consumers briefly, or until their retry backoff ends.", "warn"), list)
}

async function deadLetterFate(name) {
  const link = topicLink(name)
  try {
    const [topic, { subscriptions = [] }] = await Promise.all([getTopic(idOf(name)), pubsub("GET", `${topicAt(idOf(name))}/subscriptions?pageSize=1`)])
    return subscriptions.length > 0 || topic.messageRetentionDuration ? ["dead-lettered to ", link]
      : [h("strong", {}, "dropped"), ", because its dead-letter topic ", link, " has no subscription or retention"]
  } catch {
    return ["dead-lettered to ", link, ", or dropped if that topic has no subscription or retention"]
  }
}

async function lookInto(page, most, list) {
  const at = subscriptionAt(page.id)
  const { receivedMessages: got = [] } = await pubsub("POST", `${at}:pull`, { maxMessages: most, returnImmediately: true })
  let back = "; released"
  try {
    if (got.length) await pubsub("POST", `${at}:modifyAckDeadline`, { ackIds: got.map(({ ackId }) => ackId), ackDeadlineSeconds: 0 })
  } catch (error) {
    back = null
    list.replaceChildren(note(`The messages could not be released and will be redelivered in ${duration(page.sub.ackDeadlineSeconds)}. ${inWords(error)}`))
  }
  if (back) list.replaceChildren()
  list.append(...(got.length
    ? [h("p", { class: "muted small" }, `${plural(got.length, "message")}, as of `, moment(new Date().toISOString()), back ?? ""),
       h("ol", {}, got.map(pulledItem))]
    : [h("div", { class: "empty" }, h("p", {}, page.counts.visible + page.counts.inFlight
        ? "No messages are available. The backlog is in flight, in backoff or waiting for earlier ordered messages." : "No messages."))]))
  page.again()
}

function pulledItem({ message: m, deliveryAttempt: attempt }) {
  const { text, note: binary } = dataOf(m.data ?? "")
  return h("li", { class: "message" },
    h("header", {}, h("code", {}, m.messageId), h("span", {}, "published ", moment(m.publishTime)),
      attempt !== undefined && h("span", {}, `attempt ${attempt}`),
      m.orderingKey && h("span", {}, "key ", h("bdi", {}, visibleText(m.orderingKey))), binary && h("span", {}, binary)),
    attributeList(m.attributes),
    m.data ? body(text) : h("p", { class: "muted small" }, "No data"))
}

// data is bytes: a text where it is UTF-8, else it stays base64

function dataOf(data) {
  try {
    const all = Uint8Array.from(atob(data), (c) => c.charCodeAt(0))
    return { text: new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(all) }
  } catch {
    return { text: data, note: "binary data, shown as base64" }
  }
}

// Those of its topic, of which it may seek to each.

function snapshotsCard(page) {
  const list = h("div", {})
  const { topic, detached } = page.sub
  let size = 10

  const load = loader(list, async () => {
    const { snapshots: names = [], nextPageToken: more } = await pubsub("GET", `${topicAt(idOf(topic))}/snapshots?pageSize=${size}`)
    const all = await Promise.all(names.map((name) => pubsub("GET", snapshotAt(idOf(name))).catch((error) => ({ name, error }))))
    return [
      names.length ? h("ol", {}, all.map((snapshot) => snapshotItem(page, snapshot, load)))
        : h("p", { class: "muted" }, "This topic has no snapshots. A snapshot saves a subscription's acknowledgement state so that you can seek back to it."),
      more && button("Show more", () => {
        size += 20
        load()
      }, "plain"),
    ]
  }, (error) => refusedNote(error, () => load()))

  if (topic === DELETED || detached) {
    return card("Snapshots", {}, h("p", { class: "muted" },
      detached ? "A detached subscription cannot seek to a snapshot." : "Snapshots cannot be listed because the topic was deleted."))
  }
  load()
  return card("Snapshots", { head: button("Create a snapshot", () => makeSnapshot(page, load), "plain") }, list)
}

function snapshotItem(page, { name, expireTime, error }, done) {
  const id = idOf(name)
  return h("li", { class: "message" },
    h("header", {}, h("code", {}, id), error ? h("span", {}, inWords(error)) : h("span", {}, "expires ", moment(expireTime))),
    h("div", { class: "row" }, button("Seek to snapshot…", () => seekToSnapshot(page, id), "plain"),
      button("Delete…", () => deleteSnapshot(id, done), "danger plain")))
}

function makeSnapshot(page, done) {
  const name = nameField()
  askIn({
    title: `Create a snapshot of ${page.id}`, action: "Create snapshot", isIdempotent: true,
    inside: [h("p", {}, "The snapshot retains all unacknowledged messages, and all messages published later, for up to 7 days."), name.node],
    async submit() {
      const id = nameIn("snapshot", name)
      await pubsub("PUT", snapshotAt(id), { subscription: page.sub.name })
      say(`Snapshot ${id} created.`)
      await done()
    },
  })
}

function seekToSnapshot(page, id) {
  confirmIn({
    title: `Seek ${page.id} to ${id}?`, action: "Seek",
    inside: h("p", {}, "Messages in the snapshot or published after it are redelivered. All others are marked as acknowledged. "
                       + "In-flight deliveries are abandoned."),
    async submit() {
      await pubsub("POST", `${subscriptionAt(page.id)}:seek`, { snapshot: fullName("snapshots", id) })
      say(`Subscription reset to snapshot ${id}.`)
      page.again()
    },
  })
}

function deleteSnapshot(id, done) {
  confirmIn({
    title: `Delete the snapshot ${id}?`, action: "Delete snapshot",
    inside: h("p", {}, "You will no longer be able to seek to this snapshot. Subscriptions and their messages are not affected."),
    async submit() {
      await pubsub("DELETE", snapshotAt(id))
      say(`Snapshot ${id} deleted.`)
      await done()
    },
  })
}
