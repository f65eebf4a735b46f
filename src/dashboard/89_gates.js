
// The project's gates: their problems, limits and pauses.

/**
 * @typedef {"maxConcurrency" | "maxConcurrencyPerGroup" | "maxWaiting"} GateLimit
 * @typedef {Record<GateLimit, number> & { name: string, state: string, pausedUntil?: string, problems: Problem[], counts: { running: number, waiting: number } }} Gate
 */

/** @type {[GateLimit, string, string][]} field, label and hint */
const GATE_LIMITS = [
  ["maxConcurrency", "Max concurrency", "Running requests across all nodes, 1 to 10,000."],
  ["maxConcurrencyPerGroup", "Max per group", "Running requests per group, up to 10,000. 0 means no limit."],
  ["maxWaiting", "Max waiting", "1 to 10,000. Further requests get 503."],
]

const GATE_PAUSES = [["60", "For 1 minute"], ["600", "For 10 minutes"], ["3600", "For 1 hour"], ["", "Until resumed"]]

/** @param {Gate} gate */
const gateAt = ({ name }) => `/gates/${encodeURIComponent(name)}`

/** @type {(gate: Gate) => Promise<Gate>} as it is now. A key that sees the page may lack the permission to get one gate. */
const currentGate = async (gate) => (await get("/gates", { has: "gates" })).gates.find((/** @type {Gate} */ { name }) => name === gate.name) ?? gate

/**
 * A project without gates has no tab for them, and neither has a key that may not list them.
 * @param {object} as a copy of the session
 * @returns {Promise<Gate[]>}
 */
async function lookForGates(as) {
  const { gates } = await get("/gates", { as, has: "gates" }).catch((error) => {
    if (error.passing) throw error
    return { gates: [] }
  })
  if (gates.length === 0) throw new Refused(404, "not_found", "The project has no gates.")
  return gates
}

/** @returns {Promise<Gate[] | null>} null if the project has gates that cannot be read now */
async function surveyGates() {
  try {
    const project = currentProject()
    const gates = await lookForGates(keptSession())
    if (project === currentProject()) kinds.set("Gates", true)      // a reload can add the first one
    kindLinks()
    return gates
  } catch (error) {
    return /** @type {Refused} */ (error).passing && kinds.get("Gates") ? null : []
  }
}

/**
 * @param {Gate} gate
 * @param {() => Promise<void>} refresh
 */
function pauseGate(gate, refresh) {
  const length = field("durationSeconds", "Duration", { options: GATE_PAUSES, value: "600", optional: true })
  let wasLost = false
  confirmIn({
    title: `Pause ${gate.name}?`, action: "Pause gate", isIdempotent: true,
    inside: [h("p", {}, "Running requests finish. New requests wait, and get 503 after the timeout of queues_wait (default: 30 seconds)."), length.node],
    async submit() {
      // A second pause replaces the first, and so could end it early.
      const { state, pausedUntil } = await currentGate(gate)
      if (state === "paused") {
        const fact = `${gate.name} is already paused until ${pausedUntil ? moment(pausedUntil).textContent : "it is resumed"}.`
        await refresh()
        if (wasLost) return say(`Gate ${fact}`)
        throw new Refused(409, "conflict", `Nothing was changed, because ${fact}`)
      }
      await post(`${gateAt(gate)}/pause`, { durationSeconds: length.number }).catch((error) => {
        wasLost ||= error.isUncertain
        throw error
      })
      await refresh()
      say(`Gate ${gate.name} paused.`)
    },
  })
}

/**
 * @param {Gate} gate
 * @param {() => Promise<void>} refresh
 */
async function resumeGate(gate, refresh) {
  try {
    await post(`${gateAt(gate)}/resume`)
    await refresh()
    say(`Gate ${gate.name} resumed.`)
  } catch (error) {
    askIn({ title: `${gate.name} ${/** @type {Refused} */ (error).isUncertain ? "may not have been" : "was not"} resumed`, inside: note(inWords(error)), cancel: "Close" })
  }
}

/**
 * @param {Gate} gate
 * @param {() => Promise<void>} refresh
 */
function editGateLimits(gate, refresh) {
  return editIn({
    title: `Limits of ${gate.name}`,
    read: () => currentGate(gate),
    form(/** @type {Gate} */ current) {
      const inputs = GATE_LIMITS.map(([name, label, hint]) =>
        field(name, label, { type: "number", value: String(current[name]), hint, off: name === "maxConcurrencyPerGroup" ? 0 : undefined }))
      return {
        nodes: [inputs.map(({ node }) => node), h("p", { class: "under" }, "A change lasts until the numbers of queues_gate in nginx.conf change.")],
        values: () => Object.fromEntries(GATE_LIMITS.map(([name], i) => [name, inputs[i].number])),
      }
    },
    async save({ changes }) {
      await call("PATCH", gateAt(gate), changes)
      await refresh()
      return "Limits saved."
    },
  })
}

/** @param {() => Promise<void>} refresh */
function gatesTable(refresh) {
  return liveTable({
    caption: "Gates with their requests on all nodes, and their limits",
    columns: [["Name"], ["State", "state"], ["Running", "n"], ["Waiting", "n"], ...GATE_LIMITS.map(([, label]) => [label, "n"]), ["Actions", "acts"]],
    key: (/** @type {Gate} */ gate) => gate.name,
    title: (/** @type {Gate} */ gate) => gate.name,
    put(/** @type {Gate} */ gate, /** @type {HTMLElement[]} */ [state, running, waiting, ...cells]) {
      const isPaused = gate.state === "paused"
      state.replaceChildren(h("span", { class: "row" },
        gate.problems.length === 0 ? badge("Active", "ok") : problemBadges(gate.problems),
        gate.pausedUntil && h("span", { class: "small muted" }, "until ", moment(gate.pausedUntil))))
      putNumber(running, gate.counts.running)
      putNumber(waiting, gate.counts.waiting)
      GATE_LIMITS.forEach(([name], i) => putNumber(cells[i], gate[name], gate[name] ? count(gate[name]) : "no limit"))

      // The buttons stay the same elements, because one may have the focus.
      const actions = cells[GATE_LIMITS.length]
      if (!actions.firstChild) actions.append(button("", null, "plain"), button("Edit limits…", null, "plain"))
      const [toggle, edit] = actions.querySelectorAll("button")
      toggle.textContent = isPaused ? "Resume" : "Pause…"
      toggle.onclick = () => (isPaused ? resumeGate : pauseGate)(gate, refresh)
      edit.onclick = () => editGateLimits(gate, refresh)
    },
  })
}

function gatesPage() {
  const health = new HealthPanel()
  const box = h("div", { class: "stack" }, h("p", { class: "muted", "aria-busy": "true" }, "…"))
  const table = gatesTable(() => load().catch(fail))
  const frame = h("div", { class: "card table gates" }, table.node)
  const none = h("div", { class: "card empty" }, h("h2", {}, "No gates"), h("p", {}, "To create a gate, add queues_gate to nginx.conf."))
  let loads = 0

  async function load() {
    const mine = ++loads
    /** @type {{ gates: Gate[] }} */
    const { gates } = await get("/gates", { has: "gates" })
    if (mine !== loads) return
    table.show(gates.sort(worstFirst))
    health.show(gates.flatMap(({ name, problems }) => problems.map((problem) => ({ ...problem, title: `${name}: ${problem.title}` }))))
    keepChildren(box, [health.node, gates.length ? frame : none])
  }

  /** @param {Refused} [error] */
  function fail(error) {
    if (!error?.passing || !frame.isConnected) box.replaceChildren(...refusedNote(error, () => watchAgain(box)))
  }

  show("Gates", h("div", { class: "head" }, h("div", {}, h("h1", { tabindex: "-1" }, "Gates"),
    h("p", { class: "under" }, "A gate limits the concurrent requests to an application. The counts cover all nodes."))), box)
  watch(box, load, fail)
}
