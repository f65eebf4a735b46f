
// The queues of the project.

const QUEUE_LIST = {
  one: "queue", many: "queues", search: "Search by name prefix", notFound: notBegun, show: showQueues,
  href: (name) => `#/queues/${encodeURIComponent(name)}`,
  none: "A queue stores messages until a consumer acknowledges them or they are delivered to a webhook.",
  first: () => button("Create the first queue", () => createQueue(), "first"),
}

/**
 * The label and name of each count to show. An older node cannot separate running from retrying.
 * @param {{ retrying?: number }} [counts]
 */
const queueCounts = (counts) => [
  ["Visible", "visible"],
  ...(counts?.retrying === undefined ? [["In flight", "inFlight"]] : [["Running", "running"], ["Retrying", "retrying"]]),
  ["Delayed", "delayed"],
]

/**
 * @param {string} queueId
 * @param {Record<string, unknown>} [properties]
 */
const retriesLink = (queueId, properties) =>
  h("a", { href: messagesHref(queueId, { state: "inFlight", only: "waiting" }), ...properties }, "Show failure reasons")

function queueLink(queue, text = queue.name) {
  return h("a", { href: `#/queues/${queue.queue}` }, text)
}

const kindBadge = (queue) => queue.kind === "fifo" && h("span", { class: "badge" }, "FIFO")

async function listPage() {
  const list = h("div", {})
  show("Queues",
    h("div", { class: "head" }, h("div", {}, h("h1", { tabindex: "-1" }, "Queues"))),
    attentionCard(), listTools(QUEUE_LIST, list, button("Create queue", () => createQueue(), "first")), list)
  await showQueues(list)
}

function showQueues(list) {
  const walk = walkOf(QUEUE_LIST)
  return fillList(QUEUE_LIST, list, () => someQueuesOf(walk), ({ queues, nextPageToken: next }) => [
    queues.length ? queueTable(queues) : emptyList(QUEUE_LIST, next),
    ...pager(walk, next, () => showQueues(list)),
  ])
}

// the next page with something on it, of the first ten

async function someQueuesOf({ text, from }) {
  let token = from[from.length - 1]
  for (let i = 0; ; i++) {
    const query = new URLSearchParams({ pageSize: PAGE, ...(text && { prefix: text }), ...(token && { pageToken: token }) })
    const page = await listQueuesWithStatus(query)
    if (page.queues.length || !page.nextPageToken || i === 9) return page
    token = page.nextPageToken
  }
}

// By queue id. The attention card's polling keeps it current, which saves each row a request.

const listedSubscriptions = new Map()

/** @param {URLSearchParams} query */
async function listQueuesWithStatus(query) {
  const page = await get(`/queues?${query}&view=full`, { has: "queues" }).catch((error) => {
    if (error.status !== 400) throw error
    return get(`/queues?${query}`, { has: "queues" })       // older servers reject "view"
  })
  for (const queue of page.queues) listedSubscriptions.set(queue.queue, queue.subscription)
  return page
}

/** @param {Resource[]} queues */
function queueTable(queues) {
  const columns = queueCounts(queues.find((queue) => queue.counts)?.counts)
  return tableOf("Queues with current counts and recent rates", countsHeads(columns), queues.map((queue) => queueRow(queue, columns)))
}

function queueRow(queue, columns) {
  const status = h("span", {}, statusBadges(queue))
  return countsRow([queueLink(queue), kindBadge(queue), status], columns, async () => {
    const current = await get(queueAt(queue.queue))
    status.replaceChildren(...statusBadges({ ...queue, ...current, subscription: listedSubscriptions.get(queue.queue) }))
    return current
  }, { retrying: retriesLink(queue.queue, { title: "Show failure reasons" }) })
}
