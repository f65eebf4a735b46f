
// Forms that edit a resource. They open with its current values, and save only what the user has changed.

/**
 * @typedef {Record<string, any>} Values in the shape of the API
 * @typedef {{ nodes: unknown, values: () => Values }} Form
 * @typedef {{ changes: Values, settings: string[], current: any }} Edit settings are the paths of what the user has changed
 */

/** @type {(a: unknown, b: unknown) => boolean} */
const isSame = (a, b) => JSON.stringify(a) === JSON.stringify(b)

/** @type {(a: any, b: any, path?: string) => string[]} the paths at which two values differ, such as "rateLimit.burst" */
function differences(a, b, path = "") {
  if (![a, b].some((value) => value && typeof value === "object" && !Array.isArray(value))) return isSame(a, b) ? [] : [path]
  return Object.keys({ ...a, ...b }).flatMap((name) => differences(a?.[name], b?.[name], path ? `${path}.${name}` : name))
}

/** @type {(values: Values, paths: string[]) => Values} */
const membersAt = (values, paths) => Object.fromEntries(paths.map((path) => path.split(".")[0]).map((name) => [name, values[name]]))

/**
 * Saves nothing if someone else has changed a setting that the save would write. confirm() asks before a loss, and save() returns the confirmation.
 * @param {{ title: string, read: () => Promise<any>, form: (resource: any) => Form | Promise<Form>, confirm?: (edit: Edit) => Promise<void>,
 *   save: (edit: Edit) => Promise<string>, settingOf?: (path: string, wanted: Values, now: Values) => string, declared?: string[] }} options
 *   settingOf names the part that the API replaces as a whole; declared are the API fields that nginx.conf sets
 */
function editIn({ title, read, form, confirm, save, settingOf = (path) => path.split(".")[0], declared }) {
  return openAfter(async () => form(await read()), ({ nodes, values }) => {
    const known = [values()]               // and the values of each save whose response was lost
    const undone = markDeclared(askIn({ title, action: "Save", inside: nodes, isIdempotent: true, submit }), declared)

    /** @type {(wanted: Values, edited: string[]) => Promise<Edit>} */
    async function prepare(wanted, edited) {
      const current = await read()
      const fresh = await form(current)
      const now = fresh.values()
      const settings = [...new Set(edited.map((path) => settingOf(path, wanted, now)))]
      const foreign = differences(wanted, now).filter((path) => known.every((before) => differences(before, now).includes(path)))
      const conflicts = foreign.filter((path) => settings.includes(settingOf(path, wanted, now)))
      if (conflicts.length === 0) return { changes: membersAt(wanted, edited), settings, current }

      const fields = fieldsIn(h("div", {}, fresh.nodes)).filter((f) => !f.hidden())
      const describe = (/** @type {string[]} */ paths) => [...new Set(paths.flatMap((path) => fieldNamed(fields, path)?.describe() ?? []))].join("; ")
      throw new Refused(409, "conflict", `Nothing was saved, because a setting has changed since this form opened${known.length > 1 ? ", perhaps by your earlier save" : ""}. `
        + `${describe(conflicts) || describe(foreign)}. To change it, open the form again.`)      // another change can have hidden its field
    }

    async function submit() {
      const wanted = values()
      const edited = known.flatMap((before) => differences(before, wanted))
      if (edited.length === 0) return say("Nothing was changed.")
      await confirm?.(await prepare(wanted, edited))        // the user can take long to answer, so the save checks again
      say(await save(await prepare(wanted, edited)).catch((error) => {
        if (error.isUncertain) known.push(wanted)
        throw error
      }) + undone())
    }
  })
}

// The server rejects a retention that is too short for a longer delay.
const UNPROTECTED_DELAY_SECONDS = 900

/**
 * A shorter retention applies to stored messages, so it can need the same confirmation as a purge.
 * If the user cancels, this throws an error for the field of the settings dialog, which stays open.
 * @param {string} name of the queue or subscription
 * @param {{ retentionSeconds: number, counts: Counts }} current
 * @param {string} fieldName
 * @param {number} seconds the new retention
 */
async function confirmRetention(name, { retentionSeconds, counts: { nextExpiryInSeconds = retentionSeconds, delayed } }, fieldName, seconds) {
  const age = retentionSeconds - nextExpiryInSeconds
  if (age >= seconds) {
    await confirmShortening(name, fieldName, `All messages older than ${duration(seconds)} expire immediately. The oldest is ${duration(age)} old.`)
  } else if (delayed && seconds <= UNPROTECTED_DELAY_SECONDS) {
    await confirmShortening(name, fieldName, "Delayed messages may expire before they are due.")
  }
}

/** @type {(name: string, fieldName: string, loss: string) => Promise<void>} */
async function confirmShortening(name, fieldName, loss) {
  let isConfirmed = false
  const { dialog } = confirmByName({
    title: `Shorten the retention of ${name}?`, name, action: "Shorten retention", warning: `${loss} This cannot be undone.`,
    submit() { isConfirmed = true },
  })
  await new Promise((resolve) => { dialog.addEventListener("close", resolve) })
  if (!isConfirmed) throw new Refused(400, "cancelled", "Nothing was saved. To keep the messages, undo this change.", { field: fieldName })
}

/** @type {(what: string, seconds: number) => string} 0 seconds keeps none */
const deletionText = (what, seconds) => `All ${what}${seconds ? ` older than ${duration(seconds)}` : ""} are deleted immediately.`
