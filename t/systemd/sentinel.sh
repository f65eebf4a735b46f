# shellcheck shell=bash
#
# The helpers of NgxQueues::SentinelHost. Server N and its sentinel have the address 127.0.0.N.
# Server 1 is Debian's main Redis. The others and the sentinels are instances of its template.

export REDISCLI_AUTH=sesame

unit() { if [ "$1" = 1 ]; then echo redis-server; else echo "redis-server@$1"; fi; }
name() { if [ "$1" = 1 ]; then echo redis; else echo "redis-$1"; fi; }
server() { redis-cli -h "127.0.0.$1" "${@:2}"; }
sentinel() { redis-cli -h "127.0.0.$1" -p 26379 sentinel "${@:2}"; }
primary() { sentinel 1 get-master-addr-by-name queues | sed -n '1s/.*\.//p'; }
replicas() { seq 3 | grep -vx "$(primary)"; }

# The log of a unit's latest start

unit_log() {
    journalctl --sync
    journalctl -o cat "_SYSTEMD_INVOCATION_ID=$(systemctl show --value -p InvocationID "$1")"
}

start_log() { unit_log "$(unit "$1")"; }
has_logged() { [[ $(start_log "$1") == *"$2"* ]]; }
priority() { server "$1" config get replica-priority | tail -n 1; }
responds() { [ "$(server "$1" ping)" = PONG ]; }
drop_in() { echo "/etc/systemd/system/$(unit "$1").service.d/sentinel.conf"; }

# sentinels ACTION [N...]

sentinels() {
    local numbers=("${@:2}")

    [ $# != 1 ] || numbers=(1 2 3)
    systemctl "$1" "${numbers[@]/#/redis-server@sentinel-}"
}

# Other builds of the server cannot notify systemd.

install_other_server() {
    install -T "$1-server" /usr/bin/redis-check-rdb
    install -T "$1-cli" /usr/bin/redis-cli
    sed -i '/^Type=notify/d; /^PIDFile=/d' /usr/lib/systemd/system/redis-server{,@}.service
}

# for_server N: adapts the manual's drop-in

for_server() {
    sed -E "s#/(lib|run|etc/redis)/redis\\b#/\\1/$(name "$1")#g
            s/0\\.1:6379/0.N:6379/; s/0\\.$1:6379/0.1:6379/; s/0\\.N:/0.$1:/"
}

# create_server N: from the manual's blocks in settings.conf and drop-in.conf

create_server() {
    local name

    name=$(name "$1")

    cat - settings.conf <<END | install -m 640 -o redis -g redis /dev/stdin "/etc/redis/$name.conf"
bind 127.0.0.$1
replica-announce-ip 127.0.0.$1
unixsocket /run/$name/redis.sock
dir /var/lib/$name
requirepass $REDISCLI_AUTH
masterauth $REDISCLI_AUTH
appendonly yes
END
    for_server "$1" <drop-in.conf | install -D -m 644 /dev/stdin "$(drop_in "$1")"

    [ "$1" != 1 ] || return 0

    install -d -o redis -g redis "/var/lib/$name"
    echo 'replicaof 127.0.0.1 6379' >>"/etc/redis/$name.conf"
    printf '[Service]\nReadWritePaths=/var/lib/%s\n' "$name" >"$(dirname "$(drop_in "$1")")/directory.conf"
}

# start_sentinel N: from the manual's blocks in sentinel.conf, sentinel-drop-in.conf and
# sentinel-commands. It then starts no failover until a test lowers down-after-milliseconds.

start_sentinel() {
    sed -E "/^(bind|sentinel announce-ip) /s/1\$/$1/; s/PASSWORD/$REDISCLI_AUTH/" sentinel.conf \
        >"/etc/redis/redis-sentinel-$1.conf"
    install -D -m 644 sentinel-drop-in.conf "/etc/systemd/system/redis-server@sentinel-$1.service.d/sentinel.conf"
    sed "s/sentinel/&-$1/" sentinel-commands | bash -e

    await sentinel "$1" set queues down-after-milliseconds 600000 failover-timeout 5000
}

set_password() {
    echo "REDISCLI_AUTH=$1" | install -m 600 /dev/stdin /etc/default/queues-await-failover
}

configure_nginx() {
    write_queues_conf
    sed -i /queues_backlog/d /etc/nginx/conf.d/queues.conf
    (umask 077; echo "$REDISCLI_AUTH" >/etc/nginx/redis.password)
    printf '%s redis.password;\n' queues_redis_{,sentinel_}password_file | cat - directives.conf >/etc/nginx/conf.d/queues-redis.conf
    systemctl restart nginx
}

set_down_after() {
    for n in 1 2 3; do sentinel $n set queues down-after-milliseconds "$1" >/dev/null; done
}

# Whether both replicas have copied the primary, and every sentinel knows that it can promote them

is_healthy() {
    local n

    for n in $(replicas); do
        [[ $(server "$n" info) == *aof_rewrite_in_progress:0*"master_host:127.0.0.$(primary)"*master_link_status:up* ]] || return
    done

    for n in 1 2 3; do
        [[ $(sentinel $n master queues) == *$'flags\nmaster\n'*$'num-other-sentinels\n2\n'* ]] || return
        [ "$(sentinel $n replicas queues | grep -A 1 -x flags | grep -cx slave)" = 2 ] || return
        [ "$(sentinel $n replicas queues | grep -A 1 -x slave-priority | grep -c '^[1-9]')" = 2 ] || return
        systemctl is-active "$(unit $n)" || return
    done
}

# Whether the failover from server N has ended

has_replaced() {
    local n

    for n in 1 2 3; do
        [[ $(sentinel $n master queues) == *$'\nip\n127.0.0.'[^$1]$'\n'*$'flags\nmaster\n'* ]] || return
    done
}

is_subjectively_down() { [[ $(sentinel 1 master queues) == *s_down* ]]; }
is_objectively_down() { [[ $(sentinel 1 master queues) == *o_down* ]]; }

# The unit restarts the server by itself.

crash_with_empty_disk() {
    systemctl kill -s STOP "$(unit "$1")"
    find "/var/lib/$(name "$1")" -mindepth 1 -delete
    systemctl kill -s KILL "$(unit "$1")"
    await has_logged "$1" 'waiting for a failover, without a limit'
}

# crash UNIT...: they stay down.

crash() {
    systemctl kill -s STOP "$@"
    systemctl kill -s KILL "$@"
    systemctl stop "$@"
}

# Starts these servers, and returns before they have a copy of the primary.

start_replicas() {
    local n

    for n; do
        systemctl start --no-block "$(unit "$n")"
        await responds "$n"
    done
}

failover_outcome() {
    local n

    for n in 1 2 3; do unit_log redis-server@sentinel-$n; done | grep -Eo -- '\+switch-master|no-good-slave' | sort -u | grep .
}

# Restarts the sentinels, lets them attempt a failover, and prints how that ended.

attempt_failover() {
    sentinels restart
    await knows_replicas
    set_down_after 2000
    await failover_outcome
    set_down_after 600000
    failover_outcome
}

# Whether every sentinel has read the INFO of both replicas

knows_replicas() {
    [ "$(for n in 1 2 3; do sentinel $n replicas queues; done | grep -A 1 -x runid | grep -Ecx '[0-9a-f]{40}')" = 6 ]
}

# While the primary is down, Sentinel rejects an INFO that is older than 5 seconds. It
# requests one every second only once it knows that the replica's link is down.

polls_replicas() {
    [ "$(sentinel 1 replicas queues | grep -A 1 -x master-link-down-time | grep -Ec '^-?[1-9]')" = 2 ]
}

# One sentinel is no quorum, so this starts no failover.

notice_crash() {
    sentinel 1 set queues down-after-milliseconds 2000 >/dev/null
    await is_subjectively_down
    await polls_replicas
}

# Lets the sentinels notice that server N is down, until it has started.

fail_over() {
    set_down_after 2000
    await systemctl is-active "$(unit "$1")"
    set_down_after 600000
    await is_healthy
}

# Crashes server N, which stays down, and lets the sentinels fail over.

replace_primary() {
    crash "$(unit "$1")"
    set_down_after 2000
    await has_replaced "$1"
    set_down_after 600000
}

# A send that gets 503 can be stored too.

accept() { await queuectl --retries 0 send jobs "$1"; }

words() {
    accept last
    queuectl receive jobs --max 100 --ack --raw | awk NF | uniq | paste -s -d ' '
}
