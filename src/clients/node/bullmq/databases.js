"use strict"

// Redis databases keep queues of one name apart, but here they would share their jobs.

const { shared } = require("../lib/shared")
const { logged } = require("./unsupported")

/** @import { Options } from "./options" */

/** @type {Map<string, number>} By the queue's name on the server. */
const databases = shared("bullmqDatabases", new Map())

/** As in ioredis, the path takes precedence over the query. @param {string} url */
const databaseInUrl = (url) => (/^(?:rediss?:)?\/\/[^/?#]*\/([^?#]+)/i.exec(url) ?? /[?&]db=([^&#]*)/.exec(url))?.[1]

/** Returns nothing if the connection does not show its database. @param {Options} [connection] */
function databaseOf(connection) {
  if (!connection) return undefined
  const { options, url, db } = connection
  const isClient = typeof connection.duplicate === "function"
  if (isClient && !options) return undefined
  // A client has already parsed its URL: ioredis into `db`, and node-redis into `database`.
  return parseInt(isClient ? options.db ?? options.database : databaseInUrl(url) ?? db, 10) || 0
}

/** Hosts are not compared, because one server can have several names. @param {string} queueName @param {Options} [connection] */
function claimDatabase(queueName, connection) {
  const database = databaseOf(connection)
  if (database === undefined) return
  const claimed = databases.get(queueName) ?? database
  if (claimed !== database) {
    throw logged(new Error(`queue ${queueName} is opened with the Redis databases ${claimed} and ${database}, which would share its jobs; `
      + 'give each database its own "prefix"'))
  }
  databases.set(queueName, database)
}

module.exports = { claimDatabase }
