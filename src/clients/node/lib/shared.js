"use strict"

const { version } = require("../package.json")

/**
 * Returns one value for all copies of this version. A bundler or a monorepo can load the package twice.
 * @template T @param {string} name @param {T} initial @returns {T}
 */
function shared(name, initial) {
  const key = Symbol.for(`ngx-queues@${version}.${name}`)
  if (!(key in globalThis)) Object.defineProperty(globalThis, key, { value: initial })
  return Reflect.get(globalThis, key)
}

module.exports = { shared }
