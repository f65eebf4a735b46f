
// Warnings about changes that the next reload of nginx undoes.

/**
 * @typedef {{ settings: string[], subscription: boolean, subscriptionSettings?: string[] }} Declared
 * @typedef {HTMLElement & { field: Field }} FieldNode
 */

const UNDONE = "nginx.conf sets this, so the next reload undoes a change."

// A reload keeps these, although it restores the policies that contain them.
const KEPT_BY_RELOAD = ["redrivePolicy.onExpiry", "retryPolicy.pauseOn", "retryPolicy.pauseAfterSeconds", "retryPolicy.acknowledgeOn", "rateLimit.burst"]

/** @type {(names: string[], name: string) => boolean} */
const isRestored = (names, name) => names.includes(name) || (!KEPT_BY_RELOAD.includes(name) && names.includes(name.split(".")[0]))

/**
 * Marks the fields of a dialog that nginx.conf sets, and relabels its button while one of them is changed.
 * @param {{ dialog: HTMLElement, go: HTMLElement }} asked
 * @param {string[]} [names] API fields
 * @returns {() => string} a sentence for the confirmation; empty if all changes last
 */
function markDeclared({ dialog, go }, names = []) {
  const action = go.textContent
  const inputs = /** @type {FieldNode[]} */ ([...dialog.querySelectorAll(".field")])
    .filter((node) => isRestored(names, node.field.name)).map((node) => {
      const input = /** @type {HTMLInputElement} */ (node.querySelector("input, select"))
      const id = newId("declared")
      node.append(h("p", { id, class: "hint caution" }, UNDONE))
      input.setAttribute("aria-describedby", `${id} ${input.getAttribute("aria-describedby")}`)
      return input
    })
  const state = (/** @type {HTMLInputElement} */ input) => (input.type === "checkbox" ? input.checked : input.value.trim())
  const before = inputs.map(state)
  const changed = () => inputs.filter((input, i) => state(input) !== before[i]).map((input) => input.labels?.[0].textContent?.replace(/ \(.*/, ""))

  dialog.addEventListener("input", () => { go.textContent = changed().length ? `${action} until the next reload` : action })
  return () => (changed().length ? ` The next reload restores: ${changed().join(", ")}. For a lasting change, edit queues_queue in nginx.conf.` : "")
}

/** @type {(declared: Declared | undefined, name: string) => HTMLElement | false} */
const declaredMark = (declared, name) =>
  Boolean(declared?.settings.includes(name)) && h("span", { class: "source", title: UNDONE }, "nginx.conf")
