
// Dialogs. Each sends one request at a time, and stays open until it knows the outcome.

/**
 * @typedef {object} Question
 * @property {string} title
 * @property {unknown} inside
 * @property {string} [action] the label of the button that submits
 * @property {string} [kind] that button's class
 * @property {(isStopped: () => boolean) => unknown} [submit] throws an error to show, or returns false to leave the dialog open
 * @property {string} [cancel] the label of the other button
 * @property {boolean} [ready]
 * @property {boolean} [isPinned] only its own button closes it
 * @property {boolean} [isStoppable] submit() sends many requests, and checks isStopped() between them
 * @property {boolean} [isIdempotent] a repeat after a lost response does no harm
 * @property {number} [safeSeconds] for how long that holds; default: for good
 * @property {string} [ifLost] shown after a lost response
 */

const topDialog = () => [...document.querySelectorAll("dialog")].findLast((dialog) => dialog.open)

/** @param {Element} [dialog] */
const isLocked = (dialog) => Boolean(dialog?.hasAttribute("data-locked"))

function closeDialogs() {
  for (const dialog of document.querySelectorAll("dialog")) if (!isLocked(dialog)) dialog.close()
}

// Chrome lets a second Escape through, even if the cancel event is prevented.
document.addEventListener("keydown", (event) => { if (event.key === "Escape" && isLocked(topDialog())) event.preventDefault() })

// A reload would lose a request's outcome, or a secret that the user has not saved.
window.addEventListener("beforeunload", (event) => { if (isLocked(topDialog())) event.preventDefault() })

// A double click presses a button once. Its second click could also hit what the first one has put in that place.

let hasPressedButton = false

document.addEventListener("click", (event) => {
  const pressed = /** @type {Element} */ (event.target).closest("button")
  if (event.detail <= 1) {
    hasPressedButton = pressed !== null && !pressed.closest(".pages")
  } else if (hasPressedButton) {
    event.preventDefault()
    event.stopPropagation()
  }
}, true)

/** @param {Question} question */
function askIn({ title, inside, action, kind = "first", submit, cancel = "Cancel", ready = true, isPinned = false, isStoppable = false, isIdempotent = false,
                 safeSeconds, ifLost = `The request may have succeeded. ${isIdempotent ? "It is safe to repeat." : "Check that before you repeat it."}` }) {
  const id = newId("dialog")
  const problem = h("div", { class: "stack", "aria-live": "assertive" })
  const go = action && h("button", { type: "submit", class: kind, disabled: !ready }, action)
  const back = button(cancel, () => (isRunning ? stop() : close()), "")
  const form = h("form", { novalidate: true, onsubmit },
    h("header", {}, h("h2", { id }, title)),
    h("div", { class: "inside stack" }, otherProjectNote(), inside, problem),
    h("footer", {}, back, go))
  const dialog = h("dialog", { "aria-labelledby": id, "data-locked": isPinned }, form)
  const opener = document.activeElement
  const page = pages
  let isRunning = false
  let isStopped = false
  let wasLost = false
  let submittedAt = 0

  function stop() { isStopped = true }

  function close() {
    dialog.removeAttribute("data-locked")
    dialog.close()
  }

  /** @param {boolean} running */
  function setRunning(running) {
    isRunning = go.disabled = running
    isStopped = false
    dialog.toggleAttribute("data-locked", running)
    back.disabled = running && !isStoppable
    back.textContent = running && isStoppable ? "Stop" : cancel
    if (running && isStoppable) back.focus()
  }

  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault()
    if (!go || go.disabled || isRunning) return
    setRunning(true)
    submittedAt = Date.now()
    problem.replaceChildren()
    for (const shown of fieldsIn(dialog)) shown.wrong("")
    try {
      if (await submit?.(() => isStopped) !== false) return close()
      cancel = "Close"
      setRunning(false)
      back.focus()
    } catch (error) {
      fail(/** @type {Refused} */ (error))
    }
  }

  /** @param {Refused} error */
  function fail(error) {
    // After a logout, it stays only to report what earlier requests have done, or may have done.
    if ((!session && !isStoppable && !wasLost) || (error.code === "cancelled" && page !== pages)) return close()
    if (!session) cancel = "Close"
    if (error.isUncertain) {
      wasLost = true
      cancel = "Close"
      const warnOfRepeat = () => { go.textContent = "Repeat anyway" }
      if (!isIdempotent) warnOfRepeat()
      else if (safeSeconds) setTimeout(warnOfRepeat, submittedAt + safeSeconds * 1000 - Date.now())
    }
    setRunning(false)
    go.disabled = !session

    const fields = fieldsIn(dialog)
    const named = fieldNamed(fields.filter((shown) => !shown.hidden()), error.field)
    if (!named) problem.append(note(withLabels(inWords(error), fields, error.field)))
    if (wasLost) problem.append(note(error.isUncertain ? ifLost : "The earlier request may have succeeded.", "warn"))
    if (named) {
      named.wrong(withLabels(error.message, fields, error.field))
      named.focus()
    } else {
      (error.isUncertain || !session ? back : go).focus()
      problem.scrollIntoView({ block: "nearest" })
    }
  }

  dialog.addEventListener("close", () => {
    if (isLocked(dialog)) return dialog.showModal()       // a page cannot prevent a phone's back gesture
    document.body.append(at("says"))
    dialog.remove()
    if (opener?.isConnected) opener.focus()
    else focusTitle()
  })
  document.body.append(dialog)
  dialog.showModal()
  form.querySelector("input, select, textarea")?.focus()    // Chrome would focus a form that scrolls instead
  return { dialog, go, back }
}

/**
 * Opens a dialog that needs a response first, unless the user has left the page or opened another one by then.
 * @template T
 * @param {() => Promise<T>} read
 * @param {(result: T) => void} open
 */
async function openAfter(read, open) {
  const page = pages
  try {
    const result = await read()
    if (session && page === pages && !topDialog()) open(result)
  } catch (error) {
    if (session) say(inWords(error))
  }
}

// one that only asks whether; the careful button has the focus

function confirmIn(options) {
  const asked = askIn({ kind: "first danger", ...options })
  asked.back.focus()
  return asked
}

// "Delete orders?": the button works once the name is written

function confirmByName({ name, warning, caution = "", ...options }) {
  const typed = field("typed", `Type ${name} to confirm`)
  typed.input.addEventListener("input", () => { asked.go.disabled = typed.input.value !== name })
  const asked = confirmIn({ ...options, inside: [h("p", {}, warning), Boolean(caution) && note(caution, "warn"), typed.node], ready: false })
  typed.input.focus()
  return asked
}
