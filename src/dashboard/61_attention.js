
// The "Needs attention" card on the first page.

/**
 * @typedef {Monitored & { name: string, queue?: string }} Resource
 * @typedef {Problem & { resource: Resource }} Finding
 * @typedef {{ resources: Resource[], requests: number, more: boolean }} Survey
 */

const ATTENTION_PAGES = 10
const ATTENTION_ROWS = 6

/**
 * @param {(query: URLSearchParams) => Promise<{ queues?: Resource[], subscriptions?: Resource[], nextPageToken?: string }>} read
 * @param {number} maxPages
 * @returns {Promise<Survey>}
 */
async function survey(read, maxPages) {
  const query = new URLSearchParams({ pageSize: "100" })
  const resources = []
  for (let requests = 1; ; requests++) {
    const page = await read(query)
    resources.push(...page.queues ?? page.subscriptions ?? [])
    if (!page.nextPageToken || requests === maxPages) return { resources, requests, more: Boolean(page.nextPageToken) }
    query.set("pageToken", page.nextPageToken)
  }
}

/**
 * The Pub/Sub API may be absent or reject the key. A copy of the session keeps a 401 from logging the user out.
 * @param {URLSearchParams} query
 */
async function pubsubCounts(query) {
  if (!possible({ api: PUBSUB }) || kinds.get("Topics") === false) return {}
  return await get(`/subscriptions:counts?${query}`, { api: PUBSUB, as: keptSession() }).catch((error) => {
    if (error.passing && kinds.get("Topics")) throw error
  }) ?? {}
}

function findingsTable() {
  return liveTable({
    caption: "Problems, most urgent first",
    columns: [["Name"], ["Problem", "problem"], ["Details", "details"]],
    key: (/** @type {Finding} */ { resource, label }) => `${resource.queue ?? resource.name} ${label}`,
    title: (/** @type {Finding} */ { resource }) =>
      (resource.queue ? queueLink(resource) : [subLink(idOf(resource.name)), badge("Pub/Sub", "")]),
    put(/** @type {Finding} */ finding, /** @type {HTMLElement[]} */ [problem, details]) {
      problem.replaceChildren(badge(finding.label, finding.tone))
      const deadLetterQueue = finding.label === "Failing" && finding.resource.redrivePolicy?.deadLetterQueueId
      const { queue, counts } = finding.resource
      const hasRetries = ["Failing", "Retrying"].includes(finding.label) && counts?.retrying
      if (details.contains(document.activeElement)) return
      details.replaceChildren(...errorText(finding.detail),
        queue && hasRetries ? retriesLink(queue, { class: "excerpt" }) : "",
        deadLetterQueue ? h("a", { class: "excerpt", href: messagesHref(deadLetterQueue, {}) }, "Open dead letters") : "")
    },
  })
}

function attentionCard() {
  const box = h("div", { class: "attention" })
  const table = findingsTable()
  const coverage = h("span", {})
  let expanded = false
  const expand = button("Show all", () => {
    expanded = true
    watchAgain(box)
  }, "link")
  const footer = h("p", { class: "under" }, coverage, " ", expand)
  const problems = card("Needs attention", { class: "table" }, h("div", {}, table.node))
  const allClear = note("No failing subscriptions, waiting retries, dead letters or old backlogs found. No messages expired recently.", "ok")

  watch(box, async () => {
    const surveys = await Promise.all([listQueuesWithStatus, pubsubCounts].map((read) => survey(read, expanded ? Infinity : ATTENTION_PAGES)))
    const resources = surveys.flatMap((result) => result.resources)
    const findings = resources.flatMap((resource) => problemsOf(resource).map((problem) => ({ ...problem, resource })))
      .sort((a, b) => a.rank - b.rank)
    const shown = expanded ? findings : findings.slice(0, ATTENTION_ROWS)
    const more = surveys.some((result) => result.more)
    const unknown = resources.filter(({ queue, counts, subscription }) => !counts || (queue && subscription === undefined)).length

    table.show(shown)
    coverage.textContent = [
      shown.length < findings.length && `Showing ${shown.length} of ${count(findings.length)} problems.`,
      more && `Checked the first ${count(resources.length)} queues and subscriptions.`,
      unknown && `${plural(unknown, "queue")} could not be fully checked. This needs queues.get and queues.subscriptions.list.`,
    ].filter(Boolean).join(" ")
    expand.hidden = !more && shown.length === findings.length
    footer.hidden = coverage.textContent === ""
    problems.hidden = findings.length === 0
    allClear.hidden = findings.length > 0 || unknown > 0
    if (resources.length === 0) box.replaceChildren()
    else if (!box.firstChild) box.append(problems, allClear, footer)

    return { intervals: Math.max(...surveys.map((result) => result.requests)) }
  }, () => { allClear.hidden = true })
  return box
}
