
// The projects that a key may use, offered on the login page.

/** @typedef {{ organization: string, project: string }} Project */

const PROJECT_PAGES = 5

/** @param {string} key */
async function listProjects(key) {
  const api = { ...QUEUES, root: () => `${PREFIX}/v1/organizations/-` }
  /** @type {Project[]} */
  const projects = []
  const query = new URLSearchParams({ pageSize: "100" })
  for (let i = 0; i < PROJECT_PAGES; i++) {
    const page = await get(`/projects?${query}`, { as: { key }, api, has: "projects" })
    projects.push(...page.projects)
    if (!page.nextPageToken) return { projects, more: false }
    query.set("pageToken", page.nextPageToken)
  }
  return { projects, more: true }
}

/**
 * @param {HTMLInputElement} keyInput
 * @param {(project: Project) => void} choose
 */
function projectChooser(keyInput, choose) {
  const node = h("div", { class: "projects", "aria-live": "polite" })
  let typing = 0

  /** @returns {Promise<boolean>} false if the server rejects the key */
  async function load() {
    clearTimeout(typing)
    if (!node.isConnected) return true
    const key = keyInput.value.trim()
    try {
      const { projects, more } = await listProjects(key)
      if (key !== keyInput.value.trim()) return true
      if (projects.length === 0) {
        if (!more) node.replaceChildren(h("h2", {}, "No projects yet"), h("p", { class: "under" }, "Enter any names that your key allows. A project exists once it has a queue, topic or log."))
        return true
      }
      node.replaceChildren(h("h2", {}, "Choose a project"), h("ul", {}, projects.map((entry) =>
        h("li", {}, button(`${entry.organization} / ${entry.project}`, () => choose(entry), "")))))
      if (more) node.append(h("p", { class: "under" }, "If your project is not listed, enter its name above."))
      return true
    } catch (error) {
      // Without the list, the names can still be typed. The login then reports an outage.
      return /** @type {{ status?: number }} */ (error).status !== 401
    }
  }

  keyInput.addEventListener("input", () => {
    node.replaceChildren()
    clearTimeout(typing)
    if (keyInput.value) typing = window.setTimeout(load, 400)
  })
  return { node, load }
}
