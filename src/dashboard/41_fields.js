
// The fields of forms, and their errors.

/** @typedef {{ name: string, label: string, hidden: () => boolean, focus: () => void, wrong: (text: string) => void, describe: () => string }} Field name is that of the API */

/** @type {(name: string, message: string) => Refused} */
const invalid = (name, message) => new Refused(400, "invalid_argument", message, { field: name })

/** @type {(root: Element) => Field[]} */
const fieldsIn = (root) => [...root.querySelectorAll(".field")].map((node) => /** @type {FieldNode} */ (node).field)

/** @param {string} path in a request */
const plainName = (path) => path.replace(/^(messages\[0\]|topic|subscription|options)\./, "").replace(/\[\d+\]$/, "")

/**
 * The field of an API name, or else that of its parent or its first member.
 * @param {Field[]} fields
 * @param {string} [path]
 */
function fieldNamed(fields, path = "") {
  const name = plainName(path)
  return fields.find((f) => f.name === name) ?? fields.find((f) => name.startsWith(`${f.name}.`) || f.name.startsWith(`${name}.`))
}

// Errors also name settings that are outside their form.
const OTHER_LABELS = new Map([
  ["retentionSeconds", "Retention"], ["maxMessageBytes", "Max message size"], ["maxBacklog", "Max backlog"], ["deliverAt", "Deliver at"],
  ["target.attributeHeaders", "Attribute headers"], ["target.signature", "Signature"], ["reportQueueId", "Report queue"],
])

/**
 * Replaces the API's field names in an error by their labels. A plain word is a field name only if the error is about that field.
 * @param {string} message
 * @param {Field[]} fields
 * @param {string} [subject]
 */
function withLabels(message, fields, subject) {
  return message.replace(/(["'])([a-z][^"'\s]*)\1|(?<![\w.-])([a-z]+[A-Z]\w*(?:\.\w+)*)/g, (text, quote, quoted, bare) => {
    const name = plainName(quoted ?? bare)
    const isSubject = name === plainName(subject ?? "")
    if (!isSubject && !/[A-Z.]/.test(name)) return text
    const found = fieldNamed(fields, name) ?? fields.find((f) => f.name.endsWith(`.${name}`))
    if (found && name.startsWith(`${found.name}.`)) return isSubject ? `“${name.slice(found.name.length + 1)}” of “${found.label}”` : text
    const label = found?.label ?? OTHER_LABELS.get(name)
    return label ? `“${label}”` : text
  })
}

/** @type {Record<string, number>} */
const DELAY_UNITS = { d: 86400, h: 3600, m: 60, s: 1 }

/**
 * @param {string} text a whole number; seconds can also be written as in "14d"
 * @param {string} [unit]
 * @returns {number | undefined}
 */
function parseAmount(text, unit) {
  const parts = /^(\d{1,15})$/.exec(text) ?? (unit === "seconds" && /^(\d{1,9}) ?([smhd])$/.exec(text))
  return parts ? Number(parts[1]) * DELAY_UNITS[parts[2] ?? "s"] : undefined
}

/**
 * A label, an input, a hint and a place for an error.
 * @param {string} name
 * @param {string} label
 * @param {Record<string, any>} [settings] A number is required, unless it is optional, or off gives the value that an empty field means.
 */
function field(name, label, { hint, type = "text", value = "", unit, wide, options, list, off, optional, ...rest } = {}) {
  const id = newId("field")
  const wrong = h("p", { class: "error", id: `${id}-error`, hidden: true })
  const told = hint && h("p", { class: "hint", id: `${id}-hint` }, hint)
  const about = [told && `${id}-hint`, `${id}-error`].filter(Boolean).join(" ")
  const given = { id, "aria-describedby": about, ...rest }
  const names = list && h("datalist", { id: `${id}-list` }, list.map((/** @type {string} */ n) => h("option", { value: n })))
  let input
  if (type === "textarea") input = h("textarea", { ...given, value, spellcheck: "false" })
  else if (options) input = h("select", given, options.map((/** @type {string[]} */ [v, text]) => h("option", { value: v }, text)))
  else if (type === "checkbox") input = h("input", { ...given, type, checked: value === true })
  else input = h("input", { type: type === "number" ? "text" : type, inputmode: type === "number" && unit !== "seconds" ? "numeric" : null,
                            autocomplete: "off", spellcheck: "false", list: list && `${id}-list`, ...given, value })
  if (options) input.value = value

  const echo = unit && h("span", { "aria-hidden": "true" })
  const words = () => {
    const n = parseAmount(input.value.trim(), unit)
    echo.textContent = n === undefined ? "" : unit === "bytes" ? bytes(n) : unit === "seconds" ? duration(n) : ""
  }
  if (unit) {
    input.addEventListener("input", words)
    words()
  }

  const box = type === "checkbox"
    ? h("label", { for: id }, input, label)
    : [h("label", { for: id }, unit ? `${label} (${unit})` : label), unit ? h("div", { class: "unit" }, input, echo) : input]
  const node = h("div", { class: `field${type === "checkbox" ? " check" : ""}${wide ? " wide" : ""}` },
    box, names, told, wrong)

  node.field = {
    name, label,
    hidden: () => node.closest("[hidden]") !== null,
    describe: () => `“${label}” is now ${type === "checkbox" ? input.checked ? "on" : "off" : options ? input.selectedOptions[0].text : input.value || "empty"}`,
    focus() {
      input.focus()
      node.scrollIntoView({ block: "nearest" })       // with its error
    },
    wrong(/** @type {string} */ text) {
      wrong.textContent = text
      wrong.hidden = text === ""
      if (text) input.setAttribute("aria-invalid", "true")
      else input.removeAttribute("aria-invalid")
    },
  }

  return {
    node, input,
    get text() { return input.value.trim() },

    get number() {
      const text = input.value.trim()
      if (text === "" && (optional || off !== undefined)) return off
      const amount = text !== "" && text === value ? Number(text) : parseAmount(text, unit)
      if (amount !== undefined) return amount
      throw invalid(name, unit === "seconds" ? "Enter whole seconds, or a duration such as 5m, 2h or 14d." : "Enter a whole number.")
    },
  }
}

/**
 * Shows fields only while the one that they depend on is filled in or checked, so that nothing is typed in vain.
 * @param {{ input: HTMLInputElement, text: string }} source
 * @param {{ node: HTMLElement }[]} dependents
 */
function revealWith(source, ...dependents) {
  const update = () => {
    for (const { node } of dependents) node.hidden = source.input.type === "checkbox" ? !source.input.checked : source.text === ""
  }
  source.input.addEventListener("input", update)
  update()
}

/**
 * A row for each name and value, as of attributes or labels. pairs() is undefined if there are none.
 * @param {string} name
 * @param {string} one what a row is called
 * @param {string} hint
 * @param {Record<string, string>} [given]
 */
function pairsField(name, one, hint, given = {}) {
  const rows = h("div", {})
  const wrong = h("p", { class: "error", hidden: true })
  const add = button(`Add ${one.toLowerCase()}`, () => addRow("", "").focus(), "plain")
  const node = h("fieldset", { class: "field" }, h("legend", {}, `${one}s`), rows,
    h("p", { class: "hint" }, hint), wrong, add)

  function addRow(/** @type {string[]} */ ...texts) {
    const [key, value] = ["name", "value"].map((what, i) => h("input", {
      "aria-label": `${one} ${what}`, placeholder: what, autocomplete: "off", spellcheck: "false", value: texts[i],
    }))
    const row = h("div", { class: "pair" }, key, value, button("Remove", () => {
      row.remove()
      add.focus()
    }, "plain"))
    rows.append(row)
    return key
  }

  node.field = {
    name, label: `${one}s`, hidden: () => node.hidden, focus: () => (rows.querySelector("input") ?? add).focus(),
    describe: () => `“${one}s” is now ${Object.entries(given).map((pair) => pair.join("=")).join(", ") || "empty"}`,
    wrong(/** @type {string} */ words) {
      wrong.textContent = words
      wrong.hidden = words === ""
    },
  }
  for (const pair of Object.entries(given)) addRow(...pair)

  return {
    node,
    pairs() {
      const all = [...rows.children].map((row) => [...row.querySelectorAll("input")].map((input) => input.value)).filter(([key, value]) => key || value)
      if (new Set(all.map(([key]) => key)).size < all.length) throw invalid(name, `${one} names must be unique.`)
      return all.length ? Object.fromEntries(all) : undefined
    },
  }
}
