
// The parts of a queue's page that show its pause, its in-flight limit and its schedules.

/** @typedef {{ name: string, nextRunAt: string, lastRunAt: string | null }} Schedule */

/** @param {Monitored} queue */
const stoppageNotes = (queue) => stoppagesOf(queue).map(({ label, tone, detail }) =>
  h("p", { class: `note stoppage ${tone}` }, badge(label, tone), " ", detail))

/**
 * @param {QueuePage} page
 * @param {(queue: Queue) => void} onChanged
 */
function queueStatus(page, onChanged) {
  const isPaused = () => page.queue.state === "paused"
  const toggle = button("", async () => {
    try {
      const at = queueAt(page.queue.queue)
      const queue = await post(`${at}/${isPaused() ? "resume" : "pause"}`, {}, { has: "state" })
      onChanged({ ...page.queue, ...queue })
      say(`Queue ${queue.name} ${isPaused() ? "paused" : "resumed"}.`)
    } catch (error) {
      say(inWords(error))
    }
  }, "")
  const table = liveTable({
    caption: "Schedules that send to this queue",
    columns: [["Name"], ["Next run", "n"], ["Last run", "n"]],
    key: (/** @type {Schedule} */ { name }) => name,
    title: (/** @type {Schedule} */ { name }) => name,
    put(/** @type {Schedule} */ { nextRunAt, lastRunAt }, /** @type {HTMLElement[]} */ [next, last]) {
      next.replaceChildren(moment(nextRunAt))
      last.replaceChildren(moment(lastRunAt))
    },
  })
  const schedules = card("Schedules", { class: "table schedules" }, h("div", {}, table.node))

  function update() {
    toggle.textContent = isPaused() ? "Resume queue" : "Pause queue"
    table.show(page.queue.schedules ?? [])
    schedules.hidden = !page.queue.schedules?.length
  }
  return { toggle, schedules, update }
}
