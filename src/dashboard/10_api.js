
// The APIs of the server that the page comes from.

const PREFIX = document.documentElement.dataset.api
const KEPT = "ngx_queues.session"
const SESSION_ENDED = "Your API key or token is no longer valid. Log in again."

// What a call goes to, unless it says another one: root is what its paths stand behind,
// project what it takes for the name of one.

const QUEUES = {
  name: "Queues API", at: `${PREFIX}/v1/`, project: /^[A-Za-z0-9_-]{1,64}$/,
  root: (as) => `${PREFIX}/v1/organizations/${encodeURIComponent(as.organization)}/projects/${encodeURIComponent(as.project)}`,
}
const PUBSUB = {                          // the organization is its location's
  name: "Pub/Sub API", at: `${PREFIX}/v1/projects/`, project: /^[A-Za-z0-9][A-Za-z0-9._:-]{0,63}$/,
  root: (as) => `${PREFIX}/v1/projects/${encodeURIComponent(as.project)}`,
}
const QUEEN = {                           // so is the project
  name: "Queen API", at: `${PREFIX}/api/v1/`, project: /^/, root: () => `${PREFIX}/api/v1`,
}

let session = null                        // { key, organization, project }
const currentProject = () => `${session.organization}/${session.project}`

class Refused extends Error {
  /** @type {string | undefined} */
  field
  isUncertain = false                     // the request may have changed something

  constructor(status, code, message, more = {}) {
    super(message)
    Object.assign(this, { status, code, ...more })
  }

  // worth another try later on, by itself
  get passing() { return this.status === 0 || this.status === 429 || this.status >= 500 }
}

function keptSession() {
  try {
    return JSON.parse(sessionStorage.getItem(KEPT))
  } catch {
    return null
  }
}

function keep(value) {
  session = value
  if (value) sessionStorage.setItem(KEPT, JSON.stringify(value))
  else sessionStorage.removeItem(KEPT)
}

const queueAt = (id) => `/queues/${encodeURIComponent(id)}`
const subscriptionAt = (id) => `/subscriptions/${encodeURIComponent(id)}`

const lostDeletes = new Set()             // URLs

// body: what becomes JSON, or a text that is; has: what every answer of that kind has,
// if some other server answers as well; needs: the permission, where the API does not
// name it when it is lacking; read: makes something of the answer's text

async function call(method, path, body, { as = session, headers = {}, api = QUEUES, has, needs, read = JSON.parse } = {}) {
  if (!as) throw new Refused(401, "unauthenticated", SESSION_ENDED)        // in the middle of an action of several requests
  const text = body === undefined || typeof body === "string" ? body : JSON.stringify(body)
  const given = { ...headers }
  if (as.key) given.Authorization = `Bearer ${as.key}`
  if (text !== undefined) given["Content-Type"] = "application/json"

  const root = api.root(as)
  setScope(api, await identify(api, root))
  const marked = (error, response) => {
    const isUncertain = method !== "GET" && !isRejection(response)
    if (isUncertain && method === "DELETE") lostDeletes.add(root + path)
    return Object.assign(error, { isUncertain })
  }
  const { response, answer } = await exchange(root + path, { method, headers: given, body: text }).catch((error) => { throw marked(error) })

  let parsed = null
  try {
    parsed = answer === "" ? null : read(answer)
  } catch { /* not the API's */ }

  const right = parsed === null ? response.status === 204 && !has : !has || parsed[has] !== undefined
  if (response.ok && right) return parsed
  const told = refusal(response.status, parsed ?? {}, needs)
  if (response.ok || !told) {             // of somebody before the server, who may be busy as well
    identified.delete(root)               // a reload may have given the path to an application
    throw marked(foreignResponse(api, response), response)
  }
  // The repeat of a delete has reached its goal if it finds nothing.
  if (method === "DELETE" && response.status === 404 && lostDeletes.delete(root + path)) return {}
  const error = new Refused(response.status, told.code, told.message, { field: told.field, retryAfter: retryAfterOf(response) })
  if (error.status === 401 && as === session) leave(SESSION_ENDED)
  throw marked(error, response)
}

/**
 * Whether a failed request certainly changed nothing.
 * @param {Response} [response]
 */
const isRejection = (response) => response !== undefined && (response.status < 500 || response.headers.get("Queues-Outcome") === "rejected")

const CODES = { 403: "permission_denied", 429: "rate_limited", 503: "unavailable" }

// What an error says: { error: code, message, field } is the Queues API's,
// { error: text } the Queen API's, { error: { status, message, details } } the Pub/Sub
// API's.

function refusal(status, { error, message, field }, needs) {
  if (typeof error === "string" && typeof message === "string") return { code: error, message, field }
  const code = CODES[status] ?? "refused"
  if (error && needs && status === 403) return { code, message: `The credential lacks the permission ${needs} on this resource.` }
  if (typeof error === "string") return { code, message: error }
  return typeof error?.message === "string" ? { code, message: error.message, field: violated(error.details) } : null
}

// the field, of what is sent: a patch has the resource in a member of its name

function violated(details) {
  const [first] = details ?? []
  const field = first?.fieldViolations?.[0]?.field ?? first?.violations?.[0]?.subject
  return field?.replace(/^(topic|subscription)\./, "")
}

const get = (path, options) => call("GET", path, undefined, options)
const post = (path, body = {}, options) => call("POST", path, body, options)

function inWords(error) {
  if (!(error instanceof Refused)) return `Unexpected dashboard error: ${error.message}`
  switch (error.code) {
    case "permission_denied":
      return `Permission denied. ${error.message}`
    case "unavailable":
      return `Service unavailable. ${error.message}`
    case "rate_limited":
      return error.retryAfter ? `Too many requests. ${error.message} Try again in ${duration(error.retryAfter)}.` : error.message
    default:
      return error.message
  }
}

/**
 * Reports the failure of a button that has no dialog.
 * @param {any} error
 */
const sayFailure = (error) => say(`${inWords(error)}${error.isUncertain ? " The request may have succeeded." : ""}`)

// One dialog's idempotency keys: the same body always gets the same key.

function idempotencyKeys() {
  const keys = new Map()
  return (body) => {
    const text = JSON.stringify(body)
    if (!keys.has(text)) keys.set(text, Array.from(crypto.getRandomValues(new Uint8Array(16)), (b) => b.toString(16).padStart(2, "0")).join(""))
    return keys.get(text)
  }
}

function idempotentPost(path) {
  const keyOf = idempotencyKeys()
  return (body) => post(path, body, { headers: { "Idempotency-Key": keyOf(body) } })
}

// Waits out a rate limit or a short outage. If a request must not happen twice, a lost response ends the wait.

async function withPatience(act, stopped, isIdempotent = true) {
  let wasUncertain = false
  for (let tries = 0; ; tries++) {
    try {
      return await act()
    } catch (error) {
      wasUncertain = error.isUncertain ||= wasUncertain       // a rejected retry says nothing about the earlier attempts
      if (!error.passing || error.status === 0 || tries === 5 || (error.isUncertain && !isIdempotent)) throw error
      const end = Date.now() + 1000 * Math.max(error.retryAfter || 1, tries)
      while (Date.now() < end && !stopped()) await new Promise((done) => { setTimeout(done, 100) })
      if (stopped()) throw error
    }
  }
}

// the names of the first queues, as suggestions

async function someQueues(pages = 1) {
  const found = []
  let token = null
  for (let i = 0; i < pages; i++) {
    const query = new URLSearchParams({ pageSize: 100, ...(token && { pageToken: token }) })
    const page = await get(`/queues?${query}`, { has: "queues" })
    found.push(...page.queues)
    token = page.nextPageToken
    if (!token) break
  }
  return { found, more: token !== null }
}
