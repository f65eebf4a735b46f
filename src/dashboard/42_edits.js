
// Forms that edit a resource. They open with its current values, and save only what the user has changed.

/**
 * @typedef {Record<string, any>} Values in the shape of the API
 * @typedef {{ nodes: unknown, values: () => Values }} Form
 * @typedef {{ changes: Values, current: any, before: Values, after: Values }} Edit before and after are the form's values
 */

/** @type {(a: unknown, b: unknown) => boolean} */
const isSame = (a, b) => JSON.stringify(a) === JSON.stringify(b)

/** @param {unknown} value */
const isRecord = (value) => value !== null && typeof value === "object" && !Array.isArray(value)

/**
 * The APIs replace whole objects, such as labels or a policy. So this applies the user's change to the current one.
 * If that has been removed meanwhile, the form's own is saved whole: the API would complete a part with its defaults.
 * @type {(before: any, after: any, current: any) => any}
 */
function rebased(before, after, current) {
  if (isSame(before, after)) return current
  if (!isRecord(after) || !isRecord(current) || Array.isArray(before)) return after
  return Object.fromEntries(Object.keys({ ...current, ...before, ...after })
    .map((name) => [name, rebased(before?.[name], after[name], current[name])]).filter(([, value]) => value !== undefined))
}

/** @type {(before: Values, after: Values, current: Values) => Values} a setting that after lacks stays as it is */
const changesOf = (before, after, current) => Object.fromEntries(Object.keys(after)
  .filter((name) => !isSame(before[name], after[name])).map((name) => [name, rebased(before[name], after[name], current[name])]))

/**
 * After a lost response, a changed value may be either one. This makes it differ from both, so that the next save sends it.
 * @type {(before: any, after: any) => any}
 */
function withUnknowns(before, after) {
  if (isSame(before, after)) return before
  if (!isRecord(before) || !isRecord(after)) return ["unknown"]
  return Object.fromEntries(Object.keys({ ...before, ...after }).map((name) => [name, withUnknowns(before[name], after[name])]))
}

/**
 * @param {object} options
 * @param {string} options.title
 * @param {() => Promise<any>} options.read
 * @param {(resource: any) => Form | Promise<Form>} options.form
 * @param {(edit: Edit) => Promise<string>} options.save returns the confirmation
 * @param {string[]} [options.declared] the API fields that nginx.conf sets
 */
function editIn({ title, read, form, save, declared }) {
  return openAfter(async () => form(await read()), ({ nodes, values }) => {
    let before = values()
    const undone = markDeclared(askIn({
      title, action: "Save", inside: nodes, isIdempotent: true,
      async submit() {
        const after = values()
        if (isSame(before, after)) return say("Nothing was changed.")
        const current = await read()
        const confirmation = await save({ changes: changesOf(before, after, current), current, before, after }).catch((error) => {
          if (error.isUncertain) before = withUnknowns(before, after)
          throw error
        })
        say(confirmation + undone())
      },
    }), declared)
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
