// Lets a test fail when the dashboard gets a form or dialog that it does not cover.

import { readdirSync, readFileSync } from "node:fs"

const folder = new URL("../../../src/dashboard/", import.meta.url)

/** The top-level declarations that call one of these functions, apart from those functions. */
export function callersOf(...names) {
  const source = readdirSync(folder).filter((file) => file.endsWith(".js")).map((file) => readFileSync(new URL(file, folder), "utf8")).join("")
  const call = new RegExp(`\\b(${names.join("|")})\\(`)
  return source.split(/^(?:async function|function|const|class) /m).filter((text) => call.test(text))
    .map((text) => /^\w+/.exec(text)[0]).filter((name) => !names.includes(name)).sort()
}
