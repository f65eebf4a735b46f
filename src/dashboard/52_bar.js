
// The bar: where one is, and what else there is. A kind is there where its API takes
// the project's name and answers, also when it is to say that this key may not see it.
// That of queues is taken to be there.

const KINDS = [
  { title: "Queues", href: "#/", api: QUEUES, pages: /^#\/queues\// },
  { title: "Logs", href: "#/logs", api: QUEEN, pages: /^#\/logs($|\/)/, look: (as) => get("/resources/queues?limit=1", { as, api: QUEEN, has: "queues" }) },
  { title: "Topics", href: "#/topics", api: PUBSUB, pages: /^#\/(topics|subs)($|\/)/, look: lookForTopics },
  { title: "Gates", href: "#/gates", api: QUEUES, pages: /^#\/gates$/, look: lookForGates },
]

function lookForTopics(as) {
  return get("/topics?pageSize=1", { as, api: PUBSUB })
}

const possible = ({ api }) => session !== null && api.project.test(session.project)
const homeOf = () => (possible(KINDS[0]) ? "#/" : "#/topics")

const kinds = new Map()                   // title → whether it is there, once that is known
let askedBy = null                        // the session for which it is being asked
let asked = 0

const kindOfPage = () => KINDS.find(({ pages }) => pages.test(location.hash)) ?? KINDS[0]

async function askForKinds() {
  const as = session
  const unknown = KINDS.filter((kind) => kind.look && possible(kind) && !kinds.has(kind.title))
  if (as === askedBy || unknown.length === 0) return
  askedBy = as
  asked = Date.now()
  await Promise.all(unknown.map(async ({ title, look }) => {
    const there = await look({ ...as }).then(() => true, isThere)         // one that refuses the key is no reason to leave
    if (as === session && there !== undefined) kinds.set(title, there)
  }))
  if (as === askedBy) askedBy = null
  if (as === session) kindLinks()
}

// What an error tells of that. Nothing, where there was no answer or somebody before
// the server gave it: it is asked again as something else is answered.

function isThere(error) {
  if (error.status === 0 || error.code === "unknown") return error.passing ? undefined : false
  return error.status !== 401 && error.status !== 404
}

function askAgainForKinds() {
  if (session && Date.now() >= asked + EVERY) askForKinds()
}

// the links stay the same elements: somebody may have the focus in one

function kindLinks() {
  for (const kind of KINDS) {
    kind.link ??= at("kinds").appendChild(h("a", { href: kind.href }, kind.title))
    kind.link.hidden = !possible(kind) || (kind.look !== undefined && !kinds.get(kind.title))
    if (kind === kindOfPage()) kind.link.setAttribute("aria-current", kind.href === (location.hash || "#/") ? "page" : "true")
    else kind.link.removeAttribute("aria-current")
  }
}

// The location decides the project of the logs and the organization of the topics, whatever the login.

const scopes = new Map()                  // API → its location's Queues-Scope

function projectOfPage() {
  const { api } = kindOfPage()
  const scope = scopes.get(api)
  if (!scope) return currentProject()
  return api === PUBSUB ? `${scope}/${session.project}` : scope
}

const shownProject = () => projectOfPage().replace("/", " / ")

function otherProjectNote() {
  if (!session || projectOfPage() === currentProject()) return null
  return note(`The ${kindOfPage().title.toLowerCase()} are in ${projectOfPage()}, not in ${currentProject()}.`, "warn")
}

function setScope(api, scope) {
  if (!session || api === QUEUES || scope === scopes.get(api)) return
  scopes.set(api, scope)
  at("shown-project").textContent = shownProject()
}

function bar() {
  at("leave").hidden = session === null
  resetDiagnostics(session)
  kindLinks()
  at("what").replaceChildren(...(session === null ? [] : [
    h("span", { id: "shown-project" }, shownProject()),
    h("span", { class: "badge ok", id: "live", "aria-hidden": "true", hidden: true })]))
}
