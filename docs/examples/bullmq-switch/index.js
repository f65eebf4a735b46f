// Replaces BullMQ's classes with those of ngx-queues. Node.js needs this exact form to find the names for an import.
module.exports = { ...require("bullmq-original"), ...require("ngx-queues/bullmq") }

// The defaults of all queues: getJob() finds a completed job for a day, with its data and result.
// This costs CPU, and up to 64 MiB of Redis per project. The data and results stay in Redis even with removeOnComplete.
// Any key that may peek can read them, and you cannot erase a single job's.
// To turn this off, set finishedRetentionSeconds: 0. If you only delete the line, existing queues keep the settings.
module.exports.settings["*"] = { finishedRetentionSeconds: 86400, finishedBodies: true }

// Give a queue its own settings here:
// module.exports.settings["mail"] = { priorities: true }
