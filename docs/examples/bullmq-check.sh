#!/bin/sh
#
# Run this in an application's directory. It prints the lines of JavaScript and
# TypeScript that may use a part of BullMQ that the switch does not support.
# See "Keep your code" in docs/jobs/migrate.md.
#
# It searches for text, so it can miss a call or report an unrelated one. The exit
# status is 0 without matches, 1 with matches, and 2 after an error.

if [ $# -gt 0 ]; then
    echo "$0: unexpected argument \"$1\". Run it in your application's directory, without arguments." >&2
    exit 2
fi

# Classes and options for queue events, flows, sandboxed processors and manual moves
set -- "$@" -e '\b(QueueEvents|(Inject)?FlowProducer|useWorkerThreads|Sandboxed(Job|Processor)|(Delayed|Waiting|WaitingChildren)Error)'

# Methods that wait for a job, process or move it manually, or change many jobs
set -- "$@" -e '\.(waitUntilFinished|getNextJob|extendLock|moveTo(Completed|Delayed|Failed|Wait\w*)|changePriority|obliterate|(promote|retry)Jobs|trimEvents)\('

# Getters and setters for global limits, deduplication keys, children and special counts
set -- "$@" -e '\.(get|set|remove)(Global(Concurrency|RateLimit)|(Debounce|Deduplication|RateLimit)(JobId|Key|Ttl)|ChildrenValues|CountsPerPriority|JobSchedulersCount)\('

# Methods of a job. Other objects have such names too, so the variable must contain "job".
set -- "$@" -e '[jJ]ob\w*\W?\.(updateData|promote|discard|asJSON|clearLogs|getDependencies\w*|isWaitingChildren)\('

# Members of a queue or worker, such as its Redis client. The variable must end in
# "queue" or "worker".
set -- "$@" -e '([qQ]ueue|[wW]orker)\)?\W?\.(client|backend|getBackend|toKey|rateLimit|RateLimitError|cancel(Job|AllJobs)|updateJobProgress|(add|get)JobLogs?|\w+Metrics|getWorkers\w*)\b'

# Unsupported options, deduplication with more than an id, and BullMQ's Redis keys
set -- "$@" -e '\b(lifo|sizeLimit|repeatStrategy|maxStartedAttempts|skipLockRenewal)\b|\bdebounce:\s*\{|\bdeduplication:\s*\{[^}]*(,|$)|\bbull:\S'

# Schedulers with a limit, dates or the option "cron". A "repeat" that continues on the
# next line matches too, because grep cannot see its options.
set -- "$@" -e '(repeat:|upsertJobScheduler).*\b(limit|startDate|endDate|cron):|\brepeat:\s*\{\s*$'

grep -rnE --include='*.js' --include='*.[cm]js' --include='*.ts' --include='*.[cm]ts' --include='*.tsx' \
    --exclude-dir=node_modules --exclude-dir=dist --exclude-dir=.next "$@" .

case $? in
    0) exit 1 ;;
    1) echo "Found no common unsupported calls in $PWD." ;;
    *) exit 2 ;;
esac
