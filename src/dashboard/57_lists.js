
// What the lists of queues, logs, topics and subscriptions share. Of each there is a
// record:
//   one, many   what it is of, in words; many names it
//   search      what its field looks for
//   exact       blanks belong to its names
//   href        the page of a name; throws if it has none
//   none        what one is, where there is none yet
//   notFound    (text, next): why no name is shown, if it is for the text
//   first       a button that makes the first one; may be missing
//   show        (list): asks for it and shows it

const PAGE = 25

// Where somebody is in each, for as long as the same one is logged in: the text that is
// looked for, and what each page so far is asked for by.

let walks = { of: null }

function walkOf(kind) {
  if (walks.of !== session) walks = { of: session }
  return walks[kind.many] ??= { text: "", from: [null] }
}

function listTools(kind, list, ...actions) {
  const walk = walkOf(kind)
  const search = field("text", kind.search, { value: walk.text, type: "search" })
  let typing

  search.node.querySelector("label").className = "hidden"
  search.node.classList.add("search")
  search.input.placeholder = `${kind.search} …`
  search.input.addEventListener("input", () => {
    clearTimeout(typing)
    typing = setTimeout(() => {
      if (!list.isConnected) return
      Object.assign(walk, { text: textOf(kind, search), from: [null] })
      kind.show(list)
    }, 250)
  })
  return h("div", { class: "tools" }, search.node, button("Refresh", () => kind.show(list)),
    actions.length > 0 && h("span", { class: "end row" }, actions))
}

const textOf = ({ exact }, { text, input }) => (exact ? input.value : text)

// Fills list with what draw() makes of what ask() has found; the last asking counts.

let newest = 0

async function fillList(kind, list, ask, draw) {
  const mine = ++newest
  list.setAttribute("aria-busy", "true")
  const found = await ask().then((page) => () => draw(page), (error) => () => listRefused(kind, error, list))
  if (mine !== newest || !list.isConnected) return
  list.removeAttribute("aria-busy")
  list.replaceChildren(...found())
}

function tableOf(caption, heads, rows) {
  return h("div", { class: "card table" }, h("table", { role: "table" },
    h("caption", { class: "hidden" }, caption),
    h("thead", {}, h("tr", {}, heads.map(([text, kind]) => h("th", { scope: "col", class: kind }, text)))),
    h("tbody", { role: "rowgroup" }, rows)))
}

const cellOf = (label, text = "…", kind = "n") => h("td", { class: kind, role: "cell", "data-label": label }, text)

const countsHeads = (kinds) => [["Name"], ...kinds.map(([label]) => [label, "n"]),
  ["Oldest message", "n"], ["Memory", "n"], [`Rates, ${MINUTES} min`]]

// A row of counts, with the age of the oldest message, the memory and a chart of the rates.
// kinds: the label and the name of each count; look() asks for a sample.
// links: by a count's name, the link that shows it unless it is zero.
// listed: a sample that is already remembered, and saves the first request.

function countsRow(title, kinds, look, links = {}, listed = null) {
  const cells = [...kinds.map(([label]) => cellOf(label)), cellOf("Oldest message"), cellOf("Memory")]
  const chart = h("td", { class: "rates", role: "cell" })
  const row = h("tr", { role: "row" }, h("th", { scope: "row", role: "rowheader" }, title), cells, chart)

  function put(sample, samples) {
    const { counts } = sample
    const age = counts.oldestMessageAgeSeconds
    kinds.forEach(([, name], i) => {
      if (links[name] && counts[name]) putLinkedNumber(cells[i], counts[name], links[name])
      else putNumber(cells[i], counts[name])
    })
    putNumber(cells[kinds.length], age, kinds.some(([, name]) => counts[name]) ? duration(age) : "–")
    putNumber(cells[kinds.length + 1], counts.approximateBytes, bytes(counts.approximateBytes))
    if (counts.approximateDiskBytes) cells[kinds.length + 1].append(h("div", { class: "small muted" }, `${bytes(counts.approximateDiskBytes)} on disk`))
    chart.replaceChildren(spark(samples))
  }

  if (listed) put(listed, past.get(listed.queueId))
  watch(row, async () => {
    const sample = await look()
    put(sample, remember(sample))
  }, (error) => {
    if (error.passing) return
    for (const cell of cells) putNumber(cell, 0, "–")
    chart.replaceChildren(h("span", { class: "small muted" },
      error.status === 404 ? "Deleted" : error.status === 403 ? "No permission to view counts." : inWords(error)))
  }, listed ? EVERY : 0)
  return row
}

// A page may be empty for a key that may see some only, and not be the last.

function emptyList(kind, next) {
  const box = (title, text, ...more) => h("div", { class: "card empty" }, h("h2", {}, title), h("p", {}, text), more)
  const { text } = walkOf(kind)
  const why = text && kind.notFound(text, next)
  if (why) return box(`No matching ${kind.many}`, why)
  if (next) return box("No results on this page", `You do not have permission to view the ${kind.many} on this page. Try the next page.`)
  return box(`No ${kind.many} yet`, kind.none, kind.first?.())
}

const notBegun = (text, next) => !next && `No name starts with “${text}”.`

// next: what the page after this one is asked for by, if there is one

function pager({ from }, next, again) {
  const turn = (change) => async () => {
    change()
    await again()
    focusTitle()
  }
  const back = from.length > 1 && button("Previous", turn(() => from.pop()))
  const on = next && button("Next", turn(() => from.push(next)))
  return back || on ? [h("nav", { class: "pages", "aria-label": "Pages" },
    h("span", { class: "muted small" }, `Page ${from.length}`), h("span", { class: "row" }, back, on))] : []
}

// who may not list may still know a name

function listRefused(kind, error, list) {
  if (error.code !== "permission_denied") return refusedNote(error, () => kind.show(list))
  const name = field("name", `Open a ${kind.one} by name`)
  return [note(inWords(error)), h("form", {
    class: "tools again", novalidate: true, onsubmit: (event) => {
      event.preventDefault()
      const text = textOf(kind, name)
      try {
        if (text) location.hash = kind.href(text)
      } catch (rejection) {
        name.node.field.wrong(inWords(rejection))
      }
    },
  }, h("div", { class: "search" }, name.node), h("button", { type: "submit" }, "Open"))]
}
