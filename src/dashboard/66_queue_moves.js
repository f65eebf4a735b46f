
// Purge and redrive.

function purge(page) {
  const { queue } = page
  const { visible, inFlight, delayed } = queue.counts
  confirmByName({
    title: `Purge ${queue.name}?`, name: queue.name, action: "Purge queue",
    warning: `This deletes all visible, in-flight and delayed messages (${count(visible + inFlight + delayed)} at the last refresh). `
             + `${queue.finishedRetentionSeconds ? "It also deletes the finished jobs. " : ""}This cannot be undone.`,
    async submit() {
      await post(`${queueAt(queue.queue)}/purge`)
      say(`Queue ${queue.name} purged.`)
      page.again()
    },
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
  if (!isConfirmed) throw new Refused(400, "invalid_argument", "Nothing was saved. To keep the messages, enter a longer retention.", { field: fieldName })
}

// A call moves up to 1,000. It ends when what was there at the beginning is moved:
// what fails again comes back, and would be moved for ever.
// queue is the page's own or its dead-letter queue. Live messages move only to a named destination.

function redrive(page, queue) {
  const isLive = !queue.counts.deadLetterSource
  const to = field("destinationQueueId", "Destination", {
    hint: isLive ? "The name of a queue of the same kind." : "Leave empty to return each message to its source queue. "
      + "To move messages that were sent here directly or whose source was deleted, enter a queue of the same kind.",
  })
  const bar = h("progress", { "aria-label": "Redrive progress", value: 0 })
  const told = h("p", { role: "status" })
  const progress = h("div", { class: "stack", hidden: true }, bar, told)
  let stopped = false

  const asked = confirmIn({
    title: isLive ? `Move the messages of ${queue.name}?` : `Redrive ${queue.name}?`, action: isLive ? "Move messages" : "Redrive", kind: "first",
    inside: [
      isLive && note(`${queue.name} is not a dead-letter queue. This moves its own waiting messages, so its consumers will not get them.`
        + (queue.redrivePolicy ? ` Its dead letters are in ${page.deadLetterName}.` : ""), "warn"),
      h("p", {}, queue.counts.visible
        ? `${plural(queue.counts.visible, "visible message")} at the last refresh. They keep their IDs, bodies and attributes, and their receive counts restart.`
        : "The queue had no visible messages at the last refresh."), to.node, progress],
    async submit() {
      if (isLive && !to.text) throw new Refused(400, "invalid_argument", "Enter the name of a queue.", { field: "destinationQueueId" })
      const body = to.text ? { destinationQueueId: to.text } : {}
      const { counts } = await get(queueAt(queue.queue))
      let moved = 0
      let answer
      progress.hidden = false
      bar.max = Math.max(counts.visible, 1)
      asked.back.textContent = "Stop"
      try {
        do {
          answer = await withPatience(() => post(`${queueAt(queue.queue)}/redrive`, body), () => stopped)
          moved += answer.moved
          bar.value = moved
          told.textContent = `${count(moved)} moved, ${count(answer.remaining)} left`
        } while (!stopped && answer.moved && answer.remaining && moved < counts.visible)
      } finally {
        asked.back.textContent = "Close"
        progress.hidden = moved === 0 && !answer
        page.again()
      }
      if (answer.remaining && !stopped) {
        told.textContent += answer.moved && moved >= counts.visible
          ? ": they arrived during the redrive." : ": they have no source queue. Enter a destination to move them."
        asked.back.focus()
        return false
      }
      say(`${plural(moved, "message")} moved.`)
    },
  })
  asked.dialog.addEventListener("close", () => { stopped = true })
}

// what comes of a full minute of calls, or of a store that is away, passes

async function withPatience(act, stopped) {
  for (let tries = 0; ; tries++) {
    try {
      return await act()
    } catch (error) {
      if (!error.passing || error.status === 0 || tries === 5 || stopped()) throw error
      await new Promise((done) => { setTimeout(done, 1000 * Math.max(error.retryAfter || 1, tries)) })
    }
  }
}
