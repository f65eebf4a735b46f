
// Sends a message to a queue.

function sendMessage(page) {
  const { queue } = page
  const fifo = queue.kind === "fifo"
  const text = field("body", "Body", { type: "textarea", hint: `Text, up to ${bytes(queue.maxMessageBytes)}.` })
  const attributes = pairsField("attributes", "Attribute", "Up to 10. Consumers receive them with the body.")
  const group = fifo && field("groupId", "Group ID", { hint: "Messages in a group are received in order." })
  const dedup = (fifo || queue.deduplicationWindowSeconds > 0) && field("deduplicationId", "Deduplication ID", {
    hint: queue.contentBasedDeduplication ? "Leave empty to deduplicate by body." : `Further messages with this ID are discarded for ${fifo ? "5 minutes" : duration(queue.deduplicationWindowSeconds)}.`,
  })
  const delay = !fifo && field("delaySeconds", "Delay", {
    type: "number", unit: "seconds", hint: `0 to 900. Default: the queue's delay (${duration(queue.delaySeconds)}).`,
  })

  askIn({
    title: `Send a message to ${queue.name}`, action: "Send",
    inside: [text.node, h("div", { class: "fields" }, group && group.node, dedup && dedup.node, delay && delay.node), attributes.node],
    async submit() {
      const message = { body: text.input.value, attributes: attributes.pairs() }
      if (dedup && dedup.text) message.deduplicationId = dedup.text
      if (fifo) {
        if (group.text) message.groupId = group.text
      } else {
        message.delaySeconds = delay.number
      }
      const [stored] = (await post(`${queueAt(queue.queue)}/messages`, message)).messages
      say(stored.duplicate ? `The message is a duplicate of ${stored.messageId} and was not stored again.` : `Message ${stored.messageId} stored.`)
      page.again()
    },
  })
}
