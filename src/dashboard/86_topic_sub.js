
// A subscription's page.

async function subPage(id) {
  const crumb = crumbOf("#/subs", "Subscriptions")
  const read = () => Promise.all([getSub(id), getCounts(id)])
  const first = await opened("Subscription", crumb, read, () => subPage(id))
  if (!first) return

  const page = { id, sub: null }
  const head = h("div", { class: "head" })
  const health = new HealthPanel()
  const overview = h("section", { class: "card", "aria-label": "Counts" })
  const charts = h("section", { class: "charts", "aria-label": `Last ${MINUTES} minutes` })
  const settings = h("div", {})
  const delivery = h("div", { class: "delivery" })
  const messages = h("div", {})
  const snapshots = h("div", {})
  // One refresh draws all of these, so it runs while any of them is on the screen.
  const sections = h("div", { class: "stack" }, health.node, overview, charts,
    h("div", { class: "halves" }, h("div", {}, delivery, messages), h("div", { class: "stack" }, settings, snapshots)))

  page.again = () => watchAgain(sections)
  page.changed = (sub) => {                // only then it is drawn anew: somebody may have the focus in it
    if (JSON.stringify(sub) === JSON.stringify(page.sub)) return
    const before = page.sub
    page.sub = sub
    head.replaceChildren(...subHead(page, crumb))
    settings.replaceChildren(subSettings(page))
    if (before?.detached === sub.detached && before?.topic === sub.topic && samePull(before, sub)) return
    messages.replaceChildren(pulledCard(page))
    snapshots.replaceChildren(snapshotsCard(page))
  }

  const see = ([sub, counted]) => {
    page.counts = counted.counts
    page.changed(sub)
    health.show(counted.problems.length ? counted.problems : [allClear(counted)])
    syncDiagnostics(hasSharedProblem(counted))
    overview.replaceChildren(...subTiles(counted))
    delivery.replaceChildren(...(counted.pushStatus ? [deliveryCard(counted.pushStatus)] : []))
    const samples = remember(countsOf(id, counted))
    showCharts(charts, [ratesChart(samples), depthChart(samples, SUB_DEPTHS)])
  }
  see(first)
  show(id, head, sections)
  watch(sections, async () => see(await readLatest(() => page.sub, read)), (error) => {
    if (!error.passing) health.show([])
    toldIn(overview, "subscription")(error)
  })
}

const samePull = (a, b) => [a, b].every(({ pushConfig }) => !pushConfig.pushEndpoint) || [a, b].every(({ pushConfig }) => pushConfig.pushEndpoint)

const SUB_DEPTHS = [["in", "visible", "visible"], ["out", "in flight", "inFlight"]]

function subHead(page, crumb) {
  const { id, sub } = page
  return [
    h("div", {}, crumb, h("h1", { tabindex: "-1" }, id), h("p", { class: "under" }, subBadges(sub), h("code", {}, sub.name), " ",
      button("Copy name", () => copy(sub.name, "Name"), "link"))),
    h("div", { class: "row", role: "group", "aria-label": "Actions" },
      !sub.detached && button("Seek…", () => seekTo(page)), !sub.detached && button("Detach…", () => detachSub(page), "danger"),
      button("Delete…", () => deleteSub(page), "danger")),
  ]
}

function subTiles({ counts, totals: t }) {
  const { visible, inFlight, oldestMessageAgeSeconds: age } = counts
  return [
    h("dl", { class: "tiles" }, tile("Visible", count(visible)), tile("In flight", count(inFlight), "Awaiting acknowledgement or retry"),
      tile("Oldest message age", visible + inFlight ? duration(age) : "–", `${count(age)} seconds`), memoryTile(counts)),
    h("p", { class: "totals" }, `Since creation or last seek: ${count(t.sent)} published, ${count(t.acknowledged)} acknowledged, ${count(t.expired)} expired, `
      + `${count(t.deadLettered)} dead-lettered, ${count(t.dropped)} dropped`),
  ]
}

const SENT_AS = { wrapped: "", bare: ", unwrapped", headers: ", unwrapped, metadata in headers" }

function subSettings(page) {
  const { id, sub } = page
  const { pushEndpoint: url, oidcToken: token } = sub.pushConfig
  const { retryPolicy: retry, deadLetterPolicy: dead, expirationPolicy: expires } = sub
  return card("Settings", { head: button("Edit settings", () => editSub(page), "plain") },
    pairs(
      ["Topic", topicLink(sub.topic)],
      ["Delivery", ...(url ? ["push to ", h("span", { class: "mono" }, visibleText(url)), SENT_AS[sentBy(sub.pushConfig)]] : ["pull"])],
      token && ["OIDC token", visibleText(token.serviceAccountEmail), token.audience && [", audience ", visibleText(token.audience)]],
      ["Ack deadline", duration(sub.ackDeadlineSeconds)],
      ["Retention", `${span(sub.messageRetentionDuration)}${sub.retainAckedMessages ? ", including acknowledged messages" : ""}`],
      ["Retry policy", retry ? `backoff from ${span(retry.minimumBackoff)} to ${span(retry.maximumBackoff)}`
        : url ? "backoff from 100 ms to 60 s" : "retry immediately"],
      ["Dead letters", ...(dead ? ["to ", topicLink(dead.deadLetterTopic), ` after ${plural(dead.maxDeliveryAttempts, "attempt")}`] : ["none"])],
      ["Ordering", sub.enableMessageOrdering ? "by ordering key" : "none"],
      ["Filter", sub.filter ? h("code", {}, visibleText(sub.filter)) : "none"],
      ["Expiration", expires?.ttl ? `after ${span(expires.ttl)} of inactivity` : "never"],
      ["Labels", sub.labels ? labelBadges(sub.labels) : "none"]))
}

// What waits is given up, or comes again: asked for before.

const SEEKS = [
  ["time", "A point in time"], ["all", "Beginning (replay retained messages)"], ["none", "End (acknowledge all messages)"],
]

function seekTo(page) {
  const what = field("what", "Seek to", { wide: true, options: SEEKS, value: "time" })
  const time = field("time", "Local time", { wide: true, type: "datetime-local", step: "1" })
  what.input.addEventListener("change", () => { time.node.hidden = what.input.value !== "time" })
  const moments = { all: "1970-01-01T00:00:00Z", none: "9999-12-31T23:59:59Z" }

  confirmIn({
    title: `Seek ${page.id}?`, action: "Seek",
    inside: [h("p", {}, "Earlier messages are marked as acknowledged, and later ones are redelivered. Acknowledged messages are replayed "
               + "only if the subscription or its topic retains them. In-flight deliveries are abandoned."), what.node, time.node],
    async submit() {
      let at = moments[what.input.value]
      if (!at) {
        if (!time.input.value) throw invalid("time", "Choose a time.")
        at = new Date(time.input.value).toISOString()
      }
      await pubsub("POST", `${subscriptionAt(page.id)}:seek`, { time: at })
      say("Seek completed.")
      page.again()
    },
  })
}

const lost = ({ counts }) => `${count(counts.visible + counts.inFlight)} at the last refresh`

function detachSub(page) {
  confirmByName({
    title: `Detach ${page.id}?`, name: page.id, action: "Detach subscription",
    warning: `This disconnects the subscription from its topic and drops its messages (${lost(page)}). This cannot be undone.`,
    async submit() {
      await pubsub("POST", `${subscriptionAt(page.id)}:detach`, {})
      say(`Subscription ${page.id} detached.`)
      page.again()
    },
  })
}

function deleteSub(page) {
  confirmByName({
    title: `Delete ${page.id}?`, name: page.id, action: "Delete subscription",
    warning: `This also deletes the subscription's messages (${lost(page)}). This cannot be undone.`,
    async submit() {
      await pubsub("DELETE", subscriptionAt(page.id))
      past.delete(`subscriptions/${page.id}`)
      say(`Subscription ${page.id} deleted.`)
      location.hash = page.sub.topic === DELETED ? SUBS.at : topicHref(idOf(page.sub.topic))
    },
  })
}
