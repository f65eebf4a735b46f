// The dashboard in a real Chromium: the stories of t/client/dashboard, one per core (at most four).
// The last ones change or stop Redis, so they run alone. Environment: URL, CHROMIUM, MODULES,
// KEY (may all), LIMITED (may little), READER (may look at logs alone), BACKLOG (the queues_backlog_path), SPOOL (the queues_spool),
// NO_PEEK (may only get queues), WEBHOOK_SECRET, APP_IS_UP (the inbox's application fails until this file exists),
// ENDPOINT_CERTIFICATE, ENDPOINT_KEY, REDIS_PID, REDIS_SOCKET, REDIS_SOCKETS (of all primaries), REDIS_CLOCK, SHOTS (a folder for pictures, to be looked at; may be missing), ONLY (names
// of stories, with commas; all where it is missing), WAITING_RETRIES (the size of twoCauses; default: 1100).
// Lines "ok - what" and "not ok - what" tell how it went.

import { createRequire } from "node:module"
import { availableParallelism } from "node:os"

import { backlog } from "./dashboard/backlog.mjs"
import { Browser } from "./dashboard/browser.mjs"
import { bulk, large, scheduled, vectors, workers } from "./dashboard/bulk.mjs"
import { deadLetterTopics, fullNames, scrolledSubscription } from "./dashboard/topic_checks.mjs"
import { deduplication, jobKeys } from "./dashboard/deduplication.mjs"
import { fairGroups } from "./dashboard/fair_groups.mjs"
import { gates } from "./dashboard/gates.mjs"
import { diagnostics } from "./dashboard/diagnostics.mjs"
import { readable } from "./dashboard/readable.mjs"
import { reading } from "./dashboard/hostile.mjs"
import { correctedUrl, fewFailures, partlyShared, sendsRejected } from "./dashboard/health.mjs"
import { history } from "./dashboard/history.mjs"
import { inbox } from "./dashboard/inbox.mjs"
import { finished, jobOptions, projectSchedules, unfinished } from "./dashboard/jobs.mjs"
import { keyboard } from "./dashboard/keyboard.mjs"
import { late } from "./dashboard/late.mjs"
import { logDeadLetters, logListing, logPartitions, logRates, logStatuses } from "./dashboard/log_page.mjs"
import { logs, logsReadable } from "./dashboard/logs.mjs"
import { moves } from "./dashboard/moves.mjs"
import { jobSummaries, namedJobs, packages } from "./dashboard/named_jobs.mjs"
import { policies, policyWarning, queueRate } from "./dashboard/policies.mjs"
import { full, manyQueues, noRetryDelay, problems, unreachable } from "./dashboard/problems.mjs"
import { pushes } from "./dashboard/pushes.mjs"
import { pause, queuePolicy, schedules } from "./dashboard/queue_status.mjs"
import { allFailed, allStates, twoCauses, waiting } from "./dashboard/retries.mjs"
import { kinds, names, prefix, rights, unchecked } from "./dashboard/rights.mjs"
import { replay } from "./dashboard/replay.mjs"
import { sampling } from "./dashboard/sampling.mjs"
import { spool } from "./dashboard/spool.mjs"
import { sqs } from "./dashboard/sqs.mjs"
import { staleRefresh } from "./dashboard/stale_refresh.mjs"
import { targets } from "./dashboard/targets.mjs"
import { topics, topicsReadable } from "./dashboard/topics.mjs"
import { attention, binary, selection, triage } from "./dashboard/triage.mjs"
import { away, story } from "./dashboard/story.mjs"
import { fullProject, outages, retention, stoppedWorker } from "./dashboard/verdicts.mjs"

const require = createRequire(`${process.env.MODULES}/package.json`)
const browser = new Browser(require("playwright-core").chromium, require("axe-core").source)

await browser.start()
try {
  const only = process.env.ONLY?.split(",")
  const all = Object.entries({ story, reading, keyboard, moves, rights, unchecked, prefix, kinds, names, late, logs, logsReadable, topics, topicsReadable, pushes, targets, policies, policyWarning, queueRate, sampling, sqs, deduplication, jobKeys, readable, triage, selection, binary, attention, vectors, bulk, workers, large, scheduled,
    twoCauses, waiting, allFailed, allStates, queuePolicy, pause, fairGroups, schedules, replay, backlog, history,
    deadLetterTopics, fullNames, scrolledSubscription,
    problems, inbox, noRetryDelay, unreachable, full, manyQueues, gates, staleRefresh, outages, jobOptions, finished, projectSchedules,
    packages, namedJobs, jobSummaries, unfinished,
    fewFailures, correctedUrl, partlyShared })
  const wanted = all.filter(([name]) => !only || only.includes(name))
  await Promise.all(Array.from({ length: Math.min(4, availableParallelism()) }, async () => {
    while (wanted.length) await browser.play(...wanted.shift())
  }))
  // The story "logs" pauses the pops of the one project that has logs, so these run after it.
  for (const [name, play] of Object.entries({ logStatuses, logListing, logPartitions, logDeadLetters, logRates })) {
    if (!only || only.includes(name)) await browser.play(name, play)
  }
  // These change Redis's settings, its clock or the diagnostics, so they run alone.
  for (const [name, play] of Object.entries({ sendsRejected, diagnostics, away, fullProject, stoppedWorker, retention, spool })) {
    if (!only || only.includes(name)) await browser.play(name, play)
  }
} finally {
  await browser.stop()
}
console.log("done")
