# Which make target runs which test files. A new file joins "make test-all",
# "make sanitize" and CI without being listed here.

tests = $(wildcard $(patsubst %,t/%.t,$(1)))

# t/deb needs root: see "make deb-test", "make distro-test" and "make image-test".
# "make kubernetes-test" runs t/deb/kubernetes.t.

ALL_TESTS := $(filter-out t/deb/%,$(call tests,*/* */*/*))

# These need Node.js, Python, Go, PHP, Chromium, Prometheus, systemd or
# third-party nginx modules.

TOOL_TESTS := $(call tests,dashboard/dashboard dashboard/site docs/readme compat/*/*package* \
    docs/guides_* docs/docs \
    docs/cli_docs docs/shapes docs/run docs/examples docs/backup* docs/harness \
    docs/node docs/python packages/* docs/openapi pubsub/grpc_* compat/grpc \
    admin/prometheus admin/agreement pubsub/*client pubsub/push_oidc push/clients \
    push/location_modules \
    push/location_php push/*client queen/client sqs/*client queues/consumer_loop \
    enqueue/*client replies/*client gates/apps*)

# These take long: soaks, model runs, C programs to compile, exhaustive fault
# injection, large backlogs, and waits for leases and backoffs to expire.

SLOW_TESTS := $(call tests,soak/* packages/* redis/registry queues/maintenance \
    push/lost pubsub/push_switch queen/histories queues/history fuzz/fuzz \
    engine/*/model engine/*/history engine/log/moves engine/log/runs \
    engine/*/planted* engine/queue/wrong_types compat/* compat/*/* unit/* \
    engine/queue/bounded* engine/queue/fifo engine/queue/redrive \
    engine/queue/maintain engine/queue/waiting_retries \
    engine/push/push engine/push/delivery \
    engine/log/pop engine/log/list engine/pubsub/seek pubsub/memory \
    enqueue/outage docs/run_topologies redis/slow_link push/unserved \
    redis/fencing* redis/cluster_fencing redis/replicas_all \
    cli/triage cli/doctor_nodes cli/retries gates/failover gates/nodes gates/redis gates/idle \
    pubsub/push_rejected push/breaker enqueue/declared_failures \
    redis/loss_history redis/background_errors config/slow_reload \
    redis/wrong_server push/distant_messages)

# "make test": the main path of every feature, and the files that check more
# without sanitizers (secret_memory, body_limits and queen/metrics).

QUICK_TESTS := $(call tests,admin/health admin/log_variables admin/metrics \
    admin/rejections \
    auth/auth auth/jwt auth/keys_file auth/secret_memory \
    backlog/cleanup backlog/read backlog/send \
    cli/doctor cli/story \
    config/config config/locations config/parameters config/project_limit \
    config/reload dashboard/page directives/* \
    docs/links docs/log_lines docs/settings \
    engine/queue/delivery engine/queue/functions \
    enqueue/copy enqueue/enqueue enqueue/fallback \
    enqueue/groups enqueue/mirror enqueue/request enqueue/unwrap enqueue/verify \
    gates/gate_routes gates/limits gates/reconnect \
    http/body_limits http/cors \
    pubsub/ack pubsub/dead_letter pubsub/filter pubsub/ordering pubsub/publish \
    pubsub/push pubsub/snapshots \
    push/groups push/headers push/location_request push/on push/push push/raw \
    push/subscriptions push/subscription_routes push/raw_settings \
    push/signed_location \
    queen/dlq queen/metrics queen/tx queen/walkthrough \
    queues/dead_letters queues/deduplication queues/failing_jobs \
    queues/failure_reasons queues/fifo \
    queues/groups queues/import queues/job_costs queues/job_keys queues/max_backlog \
    queues/finished queues/priorities queues/pause queues/peek \
    queues/queues queues/receipts queues/receive queues/receive_ack \
    queues/redrive queues/retries queues/schedule queues/send queues/send_calls \
    queues/starvation queues/visibility queues/waiters queues/*_routes \
    redis/cluster_coalescing redis/failover redis/full redis/modes redis/tls \
    replies/pull replies/push schedule/runs schedule/setting \
    source/build source/format source/*_blocks \
    sqs/interfaces sqs/queues sqs/receipts sqs/signature)

# With REDIS=cluster or REDIS=sentinel, "make test" runs the API tests, except
# those that need a single server's transactions, files or statistics.

ifneq ($(filter cluster sentinel,$(REDIS)),)
QUICK_TESTS := $(filter-out $(call tests,pubsub/damage queen/damage \
    queen/faults queen/limits push/headers push/subscription_secrets) \
    $(TOOL_TESTS) $(SLOW_TESTS), \
    $(filter $(patsubst %,t/%/%,admin queues queen pubsub push sqs) \
             t/replies/nodes.t t/gates/limits.t t/gates/nodes.t \
             t/gates/gate_routes.t,$(ALL_TESTS)))
endif

# "make cluster-test" runs this sample on a cluster. On the newer server it adds
# the tests that start their own topology.

CLUSTER_TESTS := $(call tests,admin/metrics admin/totals queues/fifo \
    queues/receipts queues/waiters queues/wake_ups queues/failed_node \
    queues/mixed_jobs queues/finished queues/redrive queen/tx queen/walkthrough \
    pubsub/snapshots pubsub/grpc_calls push/location push/reports_nodes sqs/interfaces \
    sqs/queues queues/project_limit queues/failure_reasons queues/pause \
    queues/job_keys queues/groups replies/nodes replies/pull backlog/same_results \
    queues/stored_history queues/failing_jobs dashboard/dashboard gates/limits)

TOPOLOGY_TESTS := $(call tests,redis/cluster* redis/sentinel redis/modes \
    redis/fencing* redis/replicas_all gates/failover \
    redis/findings* soak/cluster soak/reshard)

# These gain nothing from an nginx with sanitizers: they run no nginx, have
# sanitizers of their own, test other programs, or need dynamic modules.

UNSANITIZED_TESTS := $(call tests,engine/*/* source/* docs/* packages/* \
    compat/* compat/*/* unit/* fuzz/fuzz cli/help dashboard/dashboard dashboard/site \
    push/clients push/location_modules */*client)

VALKEY_TESTS ?= $(call tests,redis/* engine/*/* queues/history)

# "make release-test" runs one of each kind on Valkey.

VALKEY_SAMPLE := $(call tests,redis/acl redis/replicas redis/libraries \
    engine/queue/functions engine/queue/metrics engine/queue/model \
    engine/pubsub/history engine/log/model engine/log/runs)

# CI runs fewer histories of these, and "make release-test" all.

MODEL_TESTS := $(call tests,engine/queue/model engine/gates/model queen/histories)

# "make release-test" runs these instead of CI: the topology, backlog, mounts,
# replies, reloads, gates and packages soaks, and upgrades from the releases
# before the last.

TOPOLOGY_SOAKS := $(call tests,soak/cluster soak/reshard soak/sentinel \
    redis/fencing_quorum)

BACKLOG_SOAK := $(call tests,soak/backlog)
MOUNTS_SOAK  := $(call tests,soak/mounts)
REPLIES_SOAK := $(call tests,soak/replies soak/reloads soak/gates)

PACKAGES_SOAK := $(call tests,packages/faults)

OLD_UPGRADE_TESTS := $(filter-out t/compat/0.6.0/%, \
                         $(call tests,compat/* compat/*/*))

# It also runs these, whose npm packages take minutes to install.

SENDER_TESTS := $(call tests,enqueue/senders_client push/customers_client)

# These start nginx, queuectl or an application very often, or send a flood, which
# sanitizers slow down most. CI runs them without, and "make release-test" with.

HEAVY_TESTS := $(filter-out $(UNSANITIZED_TESTS) $(QUICK_TESTS), \
    $(sort $(call tests,cli/* config/* */*config gates/apps*)))

# CI runs "make test", HEAVY_TESTS and the three lists below. So the files of
# "make test" run with and without sanitizers, and every other file runs once.

CI_TESTS := $(filter-out $(TOPOLOGY_SOAKS) $(OLD_UPGRADE_TESTS) \
                         $(BACKLOG_SOAK) $(MOUNTS_SOAK) $(REPLIES_SOAK) \
                         $(PACKAGES_SOAK) $(SENDER_TESTS) $(HEAVY_TESTS), \
                         $(ALL_TESTS))

CI_SANITIZED := $(filter-out $(UNSANITIZED_TESTS),$(CI_TESTS))
CI_REMAINING := $(filter-out $(QUICK_TESTS) $(CI_SANITIZED),$(CI_TESTS))
CI_COMPUTING := $(filter t/engine/% t/unit/% t/fuzz/% t/source/%,$(CI_REMAINING))
CI_WAITING   := $(filter-out $(CI_COMPUTING),$(CI_REMAINING))

# Long files start first, so that none runs alone at the end.

FIRST := $(SLOW_TESTS) $(call tests,dashboard/dashboard pubsub/pull \
    pubsub/push_retry pubsub/dead_letter redis/away redis/replicas push/dns)

ordered = $(filter $(1),$(FIRST)) $(filter-out $(FIRST),$(sort $(1)))

# TESTS, with its folders expanded; by default the suite given as the argument

selected = $(call ordered,$(or $(foreach path,$(TESTS), \
    $(or $(filter $(path:/=)/%,$(ALL_TESTS)),$(path))),$(1)))
