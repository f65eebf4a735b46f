# shellcheck shell=bash
#
# The helpers of sentinel.t. Server N and its sentinel have the address 127.0.0.N.
# Server 1 is Debian's main Redis, and the others are instances of its template.

export REDISCLI_AUTH=sesame

unit() { if [ "$1" = 1 ]; then echo redis-server; else echo "redis-server@$1"; fi; }
name() { if [ "$1" = 1 ]; then echo redis; else echo "redis-$1"; fi; }
server() { redis-cli -h "127.0.0.$1" "${@:2}"; }
sentinel() { env -u REDISCLI_AUTH redis-cli -h "127.0.0.$1" -p 26379 sentinel "${@:2}"; }
primary() { sentinel 1 get-master-addr-by-name queues | sed -n '1s/.*\.//p'; }
replicas() { seq 3 | grep -vx "$(primary)"; }

# The log of the unit's latest start

start_log() {
    journalctl --sync
    journalctl -o cat "_SYSTEMD_INVOCATION_ID=$(systemctl show --value -p InvocationID "$(unit "$1")")"
}

has_logged() { [[ $(start_log "$1") == *"$2"* ]]; }

# Other builds of the server cannot notify systemd.

install_other_server() {
    install -T "$1-server" /usr/bin/redis-check-rdb
    install -T "$1-cli" /usr/bin/redis-cli
    sed -i '/^Type=notify/d; /^PIDFile=/d' /usr/lib/systemd/system/redis-server{,@}.service
}

# create_server N: from the manual's blocks in settings.conf and drop-in.conf

create_server() {
    local name drop_ins

    name=$(name "$1")
    drop_ins=/etc/systemd/system/$(unit "$1").service.d

    cat - settings.conf <<END | install -m 640 -o redis -g redis /dev/stdin "/etc/redis/$name.conf"
bind 127.0.0.$1
replica-announce-ip 127.0.0.$1
unixsocket /run/$name/redis.sock
dir /var/lib/$name
requirepass $REDISCLI_AUTH
masterauth $REDISCLI_AUTH
appendonly yes
END
    mkdir -p "$drop_ins"
    sed "s|/var/lib/redis|/var/lib/$name|; s/0\.1:6379/0.N:6379/; s/0\.$1:6379/0.1:6379/; s/0\.N:/0.$1:/" \
        drop-in.conf >"$drop_ins/sentinel.conf"

    [ "$1" != 1 ] || return 0

    install -d -o redis -g redis "/var/lib/$name"
    echo 'replicaof 127.0.0.1 6379' >>"/etc/redis/$name.conf"
    printf '[Service]\nReadWritePaths=/var/lib/%s\n' "$name" >"$drop_ins/directory.conf"
}

create_sentinel() {
    cat >"/run/sentinel-$1.conf" <<END
bind 127.0.0.$1
sentinel announce-ip 127.0.0.$1
sentinel monitor queues 127.0.0.1 6379 2
sentinel auth-pass queues $REDISCLI_AUTH
sentinel down-after-milliseconds queues 600000
sentinel failover-timeout queues 5000
END
    printf '[Service]\nExecStart=/usr/bin/redis-server /run/sentinel-%s.conf --sentinel\n' "$1" \
        >"/etc/systemd/system/sentinel-$1.service"
}

set_password() {
    echo "REDISCLI_AUTH=$1" | install -m 600 /dev/stdin /etc/default/queues-await-failover
}

configure_nginx() {
    write_queues_conf
    sed -i /queues_backlog/d /etc/nginx/conf.d/queues.conf
    (umask 077; echo "$REDISCLI_AUTH" >/etc/nginx/redis.password)
    echo 'queues_redis_password_file redis.password;' | cat - directives.conf >/etc/nginx/conf.d/queues-redis.conf
    systemctl restart nginx
}

set_down_after() {
    for n in 1 2 3; do sentinel $n set queues down-after-milliseconds "$1" >/dev/null; done
}

# Whether both replicas have copied the primary, and every sentinel knows that

is_healthy() {
    local n

    for n in $(replicas); do
        [[ $(server "$n" info) == *aof_rewrite_in_progress:0*"master_host:127.0.0.$(primary)"*master_link_status:up* ]] || return
    done

    for n in 1 2 3; do
        [[ $(sentinel $n master queues) == *$'flags\nmaster\n'*$'num-other-sentinels\n2\n'* ]] || return
        [ "$(sentinel $n replicas queues | grep -A 1 -x flags | grep -cx slave)" = 2 ] || return
    done
}

sentinels_know_priority_0() {
    [ "$(for n in 1 2 3; do sentinel $n replicas queues; done | grep -A 1 -x slave-priority | grep -cx 0)" = 6 ]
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

# While the primary is down, Sentinel rejects an INFO that is older than 5 seconds. It
# requests one every second only once it knows that the replica's link is down.

polls_replicas() {
    [ "$(sentinel 1 replicas queues | grep -A 1 -x master-link-down-time | grep -c '^[1-9]')" = 2 ]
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

# A send that gets 503 can be stored too.

accept() { await queuectl --retries 0 send jobs "$1"; }

words() {
    accept last
    queuectl receive jobs --max 100 --ack --raw | awk NF | uniq | paste -s -d ' '
}
