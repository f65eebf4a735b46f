// Replaces BullMQ's classes with those of ngx-queues. Node.js needs this exact form to find the names for an import.
module.exports = { ...require("bullmq-original"), ...require("ngx-queues/bullmq") }

// Give a queue its settings here:
// module.exports.settings["mail"] = { priorities: true }
