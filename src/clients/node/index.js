"use strict"

// CommonJS, so that import and require get the same classes in Node.js 20.

const { JobError, PermanentError, Postpone, QueuesError } = require("./lib/errors")
const { Queue } = require("./lib/queue")
const { Worker } = require("./lib/worker")

module.exports = { Queue, Worker, JobError, PermanentError, Postpone, QueuesError }
