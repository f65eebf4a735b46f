
// A job's name, and finished jobs grouped by it.

/**
 * @typedef {{ name: string, search: string }} JobName the search finds the jobs of that name
 * @typedef {JobName & { time: number, isDeadLettered: boolean, milliseconds?: number }} Run
 * @typedef {JobName & { total: number, deadLettered: number, median?: number, longest?: number }} NameGroup
 */

const NAME_ATTRIBUTE = "job.name"
const GROUPED_RECORDS = 1000
const NAME_ROWS = 5

const JOB_CLASSES = [
  /^\{"uuid":"[^"]*","displayName":"((?:[^"\\]|\\.){1,500})"/,            // Laravel
  /^\{"job_class":"((?:[^"\\]|\\.){1,500})"/,                             // Active Job
  /Envelope\\0message\\";O:\d+:\\"((?:[^"\\]|\\\\){1,500})\\"/,           // Symfony Messenger
]

/**
 * @param {Message} message
 * @returns {JobName} with empty strings if it has no name
 */
function jobName({ attributes = {}, body: text = "" }) {
  const attribute = [NAME_ATTRIBUTE, "ezgh.schedule"].find((key) => attributes[key])
  if (attribute) return { name: attributes[attribute], search: `${attribute}=${attributes[attribute]}` }
  const name = unescapeJson(JOB_CLASSES.map((pattern) => pattern.exec(text)?.[1]).find(Boolean) ?? "")
  return { name, search: name }
}

/** @param {number} [milliseconds] */
function runTime(milliseconds) {
  if (milliseconds === undefined) return "–"
  if (milliseconds < 1000) return `${Math.round(milliseconds)} ms`
  return milliseconds < 10000 ? `${Math.round(milliseconds / 100) / 10} s` : duration(milliseconds / 1000)
}

/** @type {(record: Message) => Run} */
const runOf = (record) => ({ ...jobName(record), time: messageTime(record), isDeadLettered: record.state === "deadLettered", milliseconds: record.runMilliseconds })

/**
 * @param {Run[]} runs
 * @returns {NameGroup[]} the slowest first
 */
function groupByName(runs) {
  return [...new Set(runs.map((run) => run.name))].sort().map((name) => {
    const members = runs.filter((run) => run.name === name)
    const times = members.flatMap((run) => run.milliseconds ?? []).sort((a, b) => a - b)
    const middle = (times.length - 1) / 2
    return {
      name, search: members.every((run) => run.search === members[0].search) ? members[0].search : name,
      total: members.length, deadLettered: members.filter((run) => run.isDeadLettered).length,
      median: times.length ? (times[Math.floor(middle)] + times[Math.ceil(middle)]) / 2 : undefined, longest: times.at(-1),
    }
  }).sort((a, b) => (b.median ?? -1) - (a.median ?? -1))
}

class NameTable {
  limit = NAME_ROWS

  /** @param {MessagesCard} owner */
  constructor(owner) {
    const choose = (/** @type {string} */ search) => async () => {
      await owner.reset({ state: "finished", search })
      moveTo(owner.node)
    }

    this.table = liveTable({
      caption: "Job names, slowest first", columns: [["Name"], ["Jobs", "n"], ["Dead-lettered", "n"], ["Median duration", "n"], ["Longest", "n"]],
      key: (/** @type {NameGroup} */ { name, search }) => `${name} ${search}`,
      title: (/** @type {NameGroup} */ { name, search }) => (name ? button(h("span", {}, oneLine(name)), choose(search), "link") : "(no name)"),
      put(/** @type {NameGroup} */ group, /** @type {HTMLElement[]} */ [total, deadLettered, median, longest]) {
        putNumber(total, group.total)
        putNumber(deadLettered, group.deadLettered)
        median.textContent = runTime(group.median)
        longest.textContent = runTime(group.longest)
      },
    })
    this.more = button("", () => {
      this.limit = Infinity
      owner.draw()
    }, "link")
    this.period = h("span", { class: "muted small" })
    this.footer = h("p", {}, this.more)
    this.node = card("Finished jobs by name", { class: "table names", hidden: true, head: this.period }, h("div", {}, this.table.node, this.footer))
  }

  /** @param {Run[]} runs the newest first */
  show(runs) {
    const groups = groupByName(runs)
    this.table.show(groups.slice(0, this.limit))
    this.node.hidden = runs.length === 0
    this.footer.hidden = groups.length <= this.limit
    if (runs.length === 0) return
    this.more.textContent = `Show all ${count(groups.length)} names`
    this.period.replaceChildren(`The newest ${plural(runs.length, "job")}, from `, timeAt(runs[runs.length - 1].time), " to ", timeAt(runs[0].time))
  }
}
