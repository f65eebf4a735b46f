
// Dialogs that retry or delete specific messages.

/** @type {Record<string, string>} */
const NOT_MOVED = {
  message_not_found: "no longer in this queue.",
  message_not_visible: "in flight or delayed. Try again later.",
  no_source_queue: "no source queue. Enter a destination.",
}

/**
 * @param {Queue} queue
 * @param {Message[]} messages
 * @param {(ids: string[]) => void} onRemoved
 */
function retryMessages(queue, messages, onRemoved) {
  const options = { type: "text", hint: "Leave empty to return each message to its source queue." }
  const destination = field("destinationQueueId", "Destination", options)
  let pending = messages.map((message) => message.messageId)

  const { problem, back } = confirmIn({
    title: `Retry ${plural(pending.length, "message")}?`, action: "Retry", kind: "first",
    inside: [h("p", {}, "A retried message keeps its ID, body and attributes. Its receive count restarts."), destination.node],
    async submit() {
      /** @type {{ moved: number, failed: { messageId: string, error: string }[] }} */
      const { moved, failed } = await post(`${queueAt(queue.queue)}/redrive`,
        { messageIds: pending, destinationQueueId: destination.text || undefined }, { has: "failed" })
      const left = failed.filter(({ error }) => error !== "message_not_found").map(({ messageId }) => messageId)
      const summary = [`${plural(moved, "message")} moved.`, ...[...new Set(failed.map(({ error }) => error))].map((code) =>
        `${failed.filter(({ error }) => error === code).length} not moved: ${NOT_MOVED[code] ?? code}`)].join(" ")

      onRemoved(pending.filter((id) => !left.includes(id)))
      pending = left
      if (left.length === 0) return say(summary)
      problem.replaceChildren(note(summary))
      back.textContent = "Close"
      return false
    },
  })
}

/**
 * @param {Queue} queue
 * @param {Message[]} messages
 * @param {(ids: string[]) => void} onRemoved
 */
function deleteMessages(queue, messages, onRemoved) {
  const progress = h("progress", { "aria-label": "Delete progress", max: messages.length, value: 0, hidden: true })
  let handled = 0
  let missing = 0

  const { dialog } = confirmIn({
    title: `Delete ${plural(messages.length, "message")} from ${queue.name}?`, action: "Delete",
    inside: [h("p", {}, "This cannot be undone."), progress],
    async submit() {
      progress.hidden = false
      try {
        while (handled < messages.length && dialog.open) {
          const path = `${queueAt(queue.queue)}/messages/${encodeURIComponent(messages[handled].messageId)}`
          missing += await withPatience(() => call("DELETE", path, undefined), () => !dialog.open).then(() => 0, (error) => {
            if (error.code !== "message_not_found") throw error
            return 1
          })
          progress.value = ++handled
        }
      } finally {
        onRemoved(messages.slice(0, handled).map((message) => message.messageId))
      }
      say(`${plural(handled - missing, "message")} deleted.${missing ? ` ${count(missing)} no longer in this queue.` : ""}`)
    },
  })
}
