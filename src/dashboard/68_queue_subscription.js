
// The subscription of a queue: one at most.

const subscriptionOf = async ({ queue }) => (await get(`/subscriptions?${new URLSearchParams({ queue })}`)).subscriptions[0] ?? null

function subscriptionCard(page, onChange) {
  const box = h("div", {}, card("Subscription", { "aria-busy": "true" }, h("p", { class: "muted" }, "…")))
  let is
  let drawn = ""
  let reportQueue = {}

  // only what has changed is drawn anew: somebody may have the focus in it

  function draw(now, force) {
    const text = JSON.stringify(now)
    is = page.subscription = now
    onChange()
    if (text === drawn && !force) return
    const inside = box.contains(document.activeElement) ? document.activeElement.textContent : null
    drawn = text
    if (now?.reportQueueId && now.reportQueueId !== reportQueue.id) reportQueue = { id: now.reportQueueId, node: reportQueueLink(now.reportQueueId) }
    box.replaceChildren(card("Subscription", { head: now ? badges(now) : [] },
      now ? described(now, reportQueue.node) : unsubscribed(), now && actions(now)))
    if (inside) [...box.querySelectorAll("button")].find((b) => b.textContent === inside)?.focus()
  }

  async function load() {
    draw(await readLatest(() => is, () => subscriptionOf(page.queue)))
  }

  const unsubscribed = () => h("div", { class: "empty" },
    h("p", {}, "No subscription. A subscription POSTs messages to your endpoint in signed batches and retries failed deliveries."),
    button("Subscribe an endpoint", () => subscribe(page, draw)))

  const badges = (s) => h("span", { class: "row" },
    h("span", { class: `badge ${s.state === "active" ? "ok" : "warn"}` }, s.state === "active" ? "Active" : "Paused"),
    healthBadge(s.status))

  const turn = (s, to) => async () => {
    const hadFocus = box.contains(document.activeElement)
    try {
      draw(await post(`${subscriptionAt(s.subscription)}/${to}`))
      say(to === "pause" ? "Deliveries paused." : "Deliveries resumed.")
      if (hadFocus) [...box.querySelectorAll("button")].find((b) => /^(Pause|Resume)$/.test(b.textContent))?.focus()
      page.again()
    } catch (error) {
      sayFailure(error)
    }
  }

  const actions = (s) => h("div", { class: "row" },
    s.state === "active" ? button("Pause", turn(s, "pause"), "plain") : button("Resume", turn(s, "resume"), "first plain"),
    button("Edit…", () => editSubscription(page.queue, draw), "plain"),
    button("Rotate secret…", () => rotate(is), "plain"),
    button("Delete…", () => unsubscribe(page, is, () => draw(null)), "danger plain"))

  // The page's health depends on it, so it is watched wherever the page is scrolled to.
  watch(page.node, load, (error) => {
    if (error.passing && drawn !== "") return
    drawn = ""
    box.replaceChildren(card("Subscription", {}, note(inWords(error))))
  })
  return { node: box, resume: () => turn(is, "resume")() }
}

const PAUSE_CAUSES = { request: "A request", pauseOn: "A status in “Pause on”", pauseAfterSeconds: "Failures that lasted for “Pause after”" }

/** @param {string} id */
function reportQueueLink(id) {
  const node = h("span", {}, id)
  get(queueAt(id)).then((queue) => node.replaceChildren(queueLink(queue)), (error) => {
    if (error.status === 404) node.textContent = "a deleted queue"
  })
  return node
}

function described(s, reportQueue) {
  return [
    lastErrorNote(s.status),
    s.warning && note(s.warning, "warn"),
    pairs(
      [s.target.kind === "location" ? "Location" : "Endpoint", h("span", { class: "mono" }, s.target.name ?? s.target.url)],
      ["Format", s.unwrap ? "Original request (unwrap)" : s.target.format === "raw" ? "Raw" : "Batch"],
      ["Headers", s.target.headerNames?.join(", ") ?? "none"],
      s.target.attributeHeaders && ["Attribute headers", Object.entries(s.target.attributeHeaders)
        .map(([header, attribute]) => h("div", {}, `${header} from `, h("code", {}, attribute)))],
      s.target.signature && ["Signature", s.target.signature.name],
      s.reportQueueId && ["Report queue", reportQueue],
      ["Last success", moment(s.status.lastSuccessAt)],
      s.status.failingSince && ["Failing since", moment(s.status.failingSince)],
      s.status.pausedBy && ["Paused by", PAUSE_CAUSES[s.status.pausedBy] ?? s.status.pausedBy],
      s.status.nextAttemptAt && ["Next attempt", moment(s.status.nextAttemptAt)],
      ["Timeout", duration(s.target.timeoutSeconds)],
      !s.unwrap && s.target.format !== "raw" && ["Batch size", `up to ${count(s.batchSize)}`],
      ["Max concurrency", count(s.maxConcurrency)],
      ...policyRows(s),
      ["ID", h("code", {}, s.subscription)]),
  ]
}

// The API returns no header's value, so any update of a subscription may have changed its headers.
const STORED_HEADERS = "target.headers.stored"

function subscriptionFields(s, secret) {
  const kind = field("target.kind", "Deliver to", {
    wide: true, options: [["https", "A URL"], ["location", "An nginx location"]], value: s?.target.kind ?? "https",
  })
  const name = field("target.name", "Location name", {
    wide: true, value: s?.target.name ?? "", hint: "The name in a queues_push_target directive that allows this queue.",
  })
  const url = field("target.url", "Endpoint", {
    wide: true, type: "url", value: s?.target.url ?? "", placeholder: "https://hooks.example.com/queues/orders",
    hint: "An HTTPS URL with a public hostname and a trusted certificate, or an http:// URL if the server allows it.",
  })
  const keep = s?.target.headerNames && field(STORED_HEADERS, "Keep the stored headers", {
    type: "checkbox", wide: true, value: true,
    hint: `${s.target.headerNames.join(", ")}. Clear this to replace or remove them. A new host or location needs new headers.`,
  })
  const headers = pairsField("target.headers", "Header", "Optional, such as Authorization. Values are stored encrypted and never shown again.")
  headers.node.classList.add("wide")
  ;(keep || headers).node.field.describe = () =>
    `“Headers” is now ${s.target.headerNames?.join(", ") ?? "empty"} (their values are hidden, so any update of the subscription counts)`
  const format = field("target.format", "Format", {
    wide: true, options: [["batch", "Batch"], ["raw", "Raw"]], value: s?.target.format ?? "batch",
    hint: "Batch sends messages in a JSON envelope. Raw sends each message's body as its own request."
      + (s?.target.attributeHeaders || s?.target.signature || s?.reportQueueId
        ? " Attribute headers, a signature and a report queue need Raw. To remove them, use queuectl subscriptions update." : ""),
  })
  const batch = field("batchSize", "Batch size", {
    type: "number", value: String(s?.batchSize ?? 10), hint: "Maximum messages per delivery: 1 to 10.",
  })
  const showRelevant = () => {
    format.node.hidden = Boolean(s?.unwrap) && kind.text === "location" && name.text === s.target.name
    batch.node.hidden = format.node.hidden || format.text === "raw"
    url.node.hidden = kind.text !== "https"
    name.node.hidden = kind.text !== "location"
    headers.node.hidden = Boolean(keep?.input.checked)
  }
  kind.input.addEventListener("change", showRelevant)
  name.input.addEventListener("input", showRelevant)
  format.input.addEventListener("change", showRelevant)
  keep?.input.addEventListener("change", showRelevant)
  showRelevant()
  const timeout = field("target.timeoutSeconds", "Timeout", {
    type: "number", unit: "seconds", value: String(s?.target.timeoutSeconds ?? 30), hint: "Time limit for each delivery: 1 to 60.",
  })
  const open = field("maxConcurrency", "Max concurrency", {
    type: "number", value: String(s?.maxConcurrency ?? 10), hint: "Maximum concurrent deliveries: 1 to 100.",
  })
  const policies = policyFields(s ?? {})
  const paused = !s && field("state", "Start paused", {
    type: "checkbox", wide: true, hint: "Lets you configure the signing secret on the endpoint before deliveries start.",
  })
  return {
    nodes: h("div", { class: "fields" }, kind.node, url.node, name.node, format.node, keep?.node, headers.node,
      timeout.node, batch.node, open.node, policies.nodes, secret?.existing.node, paused && paused.node),
    values: () => ({
      target: {
        ...(kind.text === "location" ? { name: name.text } : { url: url.text }),
        ...(!headers.node.hidden && { headers: headers.pairs() ?? (keep && {}) }),
        ...(s && { kind: kind.text, "headers.stored": [s.updatedAt, s.target, keep?.input.checked] }),
        format: format.text,
        timeoutSeconds: timeout.number,
      },
      batchSize: format.node.hidden ? undefined : batch.node.hidden ? 1 : batch.number,
      maxConcurrency: open.number, ...policies.values(),
      ...(paused && paused.input.checked && { state: "paused" }),
    }),
  }
}

function subscribe(page, draw) {
  const secret = new SecretField()
  const fields = subscriptionFields(null, secret)
  const create = idempotentPost("/subscriptions")
  secret.showAfter(askIn({
    title: `Subscribe an endpoint to ${page.queue.name}`, action: "Subscribe", inside: fields.nodes, isIdempotent: true,
    async submit() {
      const values = { queueId: page.queue.queue, ...fields.values() }
      const created = await secret.send((signingSecret) => create({ ...values, signingSecret }))
      draw({ ...created, signingSecret: undefined, standardWebhooksSecret: undefined })
      say("Subscription created.")
    },
  }))
}

// The API updates a target by its members, of which kind, name and url are one setting.
const subscriptionSettingOf = (path) => /^(target\.)?\w+/.exec(path)[0].replace(/^target\.(kind|name)$/, "target.url")

function editSubscription(queue, draw) {
  const { declared } = queue
  return editIn({
    title: "Edit subscription", declared: declared?.subscription ? ["target.kind", ...declared.subscriptionSettings ?? []] : [],
    form: subscriptionFields, settingOf: subscriptionSettingOf,
    async read() {
      const current = await subscriptionOf(queue)
      if (!current) throw new Refused(404, "not_found", "The subscription has been deleted.")
      return current
    },
    async save({ changes, settings, current }) {
      changes.target &&= membersAt(changes.target, ["url", "name", "headers", "format", "timeoutSeconds"]
        .filter((name) => settings.includes(subscriptionSettingOf(`target.${name}`))))
      draw(await call("PATCH", subscriptionAt(current.subscription), changes).catch((error) => {
        if (error.field !== "target.headers" || changes.target?.headers || !current.target.headerNames) throw error
        throw invalid(STORED_HEADERS, "The stored headers cannot go to another host or location. Clear this, and enter any headers again.")
      }))
      return "Subscription saved. Changes apply from the next delivery."
    },
  })
}

function rotate(s) {
  const secret = new SecretField()
  secret.showAfter(confirmIn({
    title: "Rotate the signing secret?", action: "Rotate secret", kind: "first", isIdempotent: true,
    inside: [h("p", {}, "The new secret is shown only once. Deliveries are also signed with the old one for up to 24 hours, so add the new one to your endpoint within that time."),
      h("p", {}, "At most four secrets are active. If this is the fourth rotation within 24 hours, the oldest stops immediately."),
      s.target.signature && note(`The secret of the signature ${s.target.signature.name} is not rotated. To change it, use queuectl subscriptions update.`, "warn"),
      secret.existing.node],
    submit: () => secret.send((signingSecret) => post(`${subscriptionAt(s.subscription)}/rotate-secret`, { signingSecret })),
  }))
}

function unsubscribe(page, s, gone) {
  confirmIn({
    title: "Delete the subscription?", action: "Delete subscription", isIdempotent: true,
    inside: [h("p", {}, "Deliveries will stop. The queue and its messages are not affected."), page.queue.declared?.subscription && note(
      "nginx.conf declares this subscription, so nginx creates it again. To stop deliveries, pause it, or first remove push= and reload.", "warn")],
    async submit() {
      await call("DELETE", subscriptionAt(s.subscription))
      gone()
      say("Subscription deleted.")
      page.again()
    },
  })
}
