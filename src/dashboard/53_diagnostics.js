
// The banner above every page: the server's warnings and errors about its setup.

/** @typedef {{ check: string, level: string, shard?: string | null, message: string, fix: string }} Diagnostic */

const DIAGNOSTICS_EVERY = 30000

/** @type {object | null} the session that the banner belongs to */
let diagnosedSession = null
let diagnosticsAvailable = false
let diagnosticsShown = "[]"
let diagnosticsTimer = 0
let showsSharedProblem = false

/** @param {Diagnostic} finding */
function diagnosticItem({ check, level, shard, message, fix }) {
  return h("li", {},
    h("p", { class: "row" }, level === "error" ? badge("Error", "bad") : badge("Warning", "warn"),
      h("code", {}, check), shard ? h("span", { class: "muted small" }, shard) : null),
    h("p", {}, message),
    h("p", {}, h("strong", {}, "Fix: "), fix))
}

/** @param {Diagnostic[]} findings */
function showDiagnostics(findings) {
  const problems = findings.filter(({ level }) => level !== "note" && level !== "unknown")
  const text = JSON.stringify(problems)
  if (text === diagnosticsShown) return // Redrawing would clear a selection.
  diagnosticsShown = text

  const banner = /** @type {HTMLElement} */ (at("diagnostics"))
  const [details, summary, list] = banner.querySelectorAll("details, summary, ul")
  banner.hidden = problems.length === 0
  details.className = problems.some(({ level }) => level === "error") ? "bad" : ""
  summary.textContent = `The server's setup has ${plural(problems.length, "problem")}`
  list.replaceChildren(...problems.map(diagnosticItem))
}

// This does not use watch(): a response here must not end the backoff of requests that need Redis.
async function loadDiagnostics() {
  clearTimeout(diagnosticsTimer)
  if (!diagnosticsAvailable || document.hidden) return
  diagnosticsTimer = window.setTimeout(loadDiagnostics, DIAGNOSTICS_EVERY)

  const owner = diagnosedSession
  const api = { ...QUEUES, root: () => `${PREFIX}/v1/organizations/-` }
  try {
    // A copy of the session keeps a 401 from logging the user out.
    const { findings } = await get("/diagnostics", { as: { ...owner }, api, has: "findings" })
    if (owner === diagnosedSession) showDiagnostics(findings)
  } catch (error) {
    if (owner !== diagnosedSession || /** @type {Refused} */ (error).passing) return
    // The key lacks the permission, or a proxy does not serve the path.
    diagnosticsAvailable = false
    showDiagnostics([])
  }
}

/**
 * The banner has the cause of a shared problem, so it reloads when one begins or ends. It is not polled as often as the pages,
 * because each request makes the server inspect Redis.
 * @param {boolean} isShown whether the page now shows a shared problem
 */
function syncDiagnostics(isShown) {
  if (isShown === showsSharedProblem) return
  showsSharedProblem = isShown
  clearTimeout(diagnosticsTimer)
  diagnosticsTimer = window.setTimeout(loadDiagnostics)
}

/**
 * Restarts the banner after a login or logout.
 * @param {object | null} current the session
 */
function resetDiagnostics(current) {
  if (current === diagnosedSession) return
  diagnosedSession = current
  diagnosticsAvailable = current !== null
  showDiagnostics([])
  loadDiagnostics()
}

document.addEventListener("visibilitychange", loadDiagnostics)
