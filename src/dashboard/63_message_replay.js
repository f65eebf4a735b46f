
// Replays an archive's messages. They have no source queue, so a destination is required.

/** @param {Selection} selection */
function replayMessages(selection) {
  const { queue, ids } = selection
  const destination = field("destinationQueueId", "Destination", { hint: "For webhooks, the queue that they arrived in. Only that queue signs them again." })
  const send = async (/** @type {string[]} */ messageIds) => (await post(`${queueAt(queue.queue)}/redrive`,
    { messageIds, destinationQueueId: destination.text }, { has: "failed" })).failed

  confirmBulk(selection, new BulkRun(ids, "moved", send), {
    title: `Replay ${plural(ids.length, "message")}?`, action: "Replay", kind: "first",
    inside: [h("p", {}, "A replay moves each message out of this queue, with its body and attributes."), destination.node],
    validate() {
      if (!destination.text) throw new Refused(400, "invalid_argument", "Enter the name of a queue.", { field: "destinationQueueId" })
    },
  })
}
