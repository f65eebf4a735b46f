
// Who asks: a key of the tab, until it is closed or logged out.

// The key is asked of an API that takes the project's name.

const known = (as) => QUEUES.project.test(as.project) ? get("/queues?pageSize=1", { as, has: "queues" }) : lookForTopics(as)

function misnamed(organization, project) {
  const empty = [organization, project].find(({ text }) => text === "")
  if (empty) return [empty, "Enter a name."]
  if (!QUEUES.project.test(organization.text)) return [organization, "Use 1 to 64 letters, digits, “_” or “-”."]
  if ([QUEUES, PUBSUB].some((api) => api.project.test(project.text))) return null
  return [project, "Use 1 to 64 letters, digits, “_” or “-”. A Pub/Sub-only project may also use “.” and “:” and must start with a letter or digit."]
}

function loginPage(message) {
  const linked = urlParameters().get("project")?.split("/") ?? []
  const before = session ?? { organization: linked[0], project: linked[1] }
  const key = field("key", "API key or token", {
    type: "password", autocomplete: "off", hint: "Stored in this tab until you log out. Leave empty if authentication is off.",
  })
  const organization = field("organization", "Organization", { value: before.organization ?? "" })
  const project = field("project", "Project", { value: before.project ?? "" })
  const problem = h("div", { "aria-live": "assertive" })
  if (message) problem.append(note(message, "warn"))
  const go = h("button", { type: "submit", class: "first" }, "Log in")
  const chooser = projectChooser(key.input, (chosen) => {
    organization.input.value = chosen.organization
    project.input.value = chosen.project
    go.click()
  })

  function rejectKey() {
    key.node.field.wrong("This API key or token is invalid or has expired.")
    key.input.focus()
  }

  async function onsubmit(event) {
    event.preventDefault()
    identified.clear()                    // nginx may have been reloaded since the last login
    problem.replaceChildren()
    for (const f of [key, organization, project]) f.node.field.wrong("")
    if (!organization.text && !project.text) {
      if (!await chooser.load()) return rejectKey()
      const first = chooser.node.querySelector("button")
      if (first) return first.focus()
    }
    const wrong = misnamed(organization, project)
    if (wrong) {
      const [f, why] = wrong
      f.node.field.wrong(why)
      f.input.focus()
      return
    }
    const as = { key: key.text, organization: organization.text, project: project.text }
    go.disabled = true
    try {
      if (/[^\x21-\x7e]/.test(as.key)) throw new Refused(401, "unauthenticated", "A key cannot contain spaces or non-ASCII characters.")
      await known(as)
    } catch (error) {
      go.disabled = false
      if (error.status === 401) return rejectKey()
      if (error.code !== "permission_denied") {          // else the key is known, and may do other things
        problem.replaceChildren(note(inWords(error)))
        return
      }
    }
    keep(as)
    route()
  }

  show("Log in", h("section", { class: "card login stack", "aria-labelledby": "login-title" },
    h("h1", { id: "login-title", tabindex: "-1" }, "Queues"),
    h("p", { class: "muted" }, "Enter your key, then choose one of its projects or type a name."),
    h("form", { class: "stack", novalidate: true, onsubmit }, key.node,
      h("div", { class: "fields" }, organization.node, project.node), problem, go), chooser.node))
  key.input.focus()
}

function leave(message) {
  keep(null)
  forget()
  past.clear()
  kinds.clear()
  scopes.clear()
  identified.clear()
  resting = wait = 0
  closeDialogs()
  bar()
  loginPage(message)
}
