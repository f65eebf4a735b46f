"use strict"

// A subset of BullMQ. A call behaves as in BullMQ, throws and logs, warns once, or is a difference that docs/jobs/migrate.md lists.

const { Job } = require("./job")
const { settings } = require("./options")
const { Queue } = require("./queue")
const { unsupported } = require("./unsupported")
const { Worker } = require("./worker")

// BullMQ's own would keep using Redis, where no worker runs.
const [FlowProducer, JobScheduler, QueueEvents, QueueEventsProducer, QueueGetters, Repeat, withBackend] =
  ["FlowProducer", "JobScheduler", "QueueEvents", "QueueEventsProducer", "QueueGetters", "Repeat", "withBackend()"]
    .map((name) => function () { throw unsupported(name) })

module.exports = { FlowProducer, Job, JobScheduler, Queue, QueueEvents, QueueEventsProducer, QueueGetters, Repeat, Worker, settings, withBackend }
