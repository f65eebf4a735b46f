# Part of queues-entrypoint: reads the Redis addresses, completes their host names
# with the search domains, and writes them to redis.conf.

# shellcheck shell=bash disable=SC2154  # the entrypoint sets dir

# Sets the array "redis" to the addresses: Cluster and Sentinel have several.

read_redis() {
    local list=${QUEUES_REDIS-}

    if [ -n "${QUEUES_REDIS_FILE-}" ]; then
        [ -z "$list" ] || die 'set QUEUES_REDIS or QUEUES_REDIS_FILE, not both'
        check_file QUEUES_REDIS_FILE

        # read succeeds only if it finds a NUL byte, as in UTF-16
        if read -r -d '' list <"$QUEUES_REDIS_FILE"; then
            die 'QUEUES_REDIS_FILE must be UTF-8 text'
        fi

        list=$(sed '/^[[:space:]]*#/d' <<<"${list#$'\xef\xbb\xbf'}")
        clean list
    fi

    read -r -a redis <<<"${list//[$'\r\n']/ }"
    unset QUEUES_REDIS

    [ ${#redis[@]} != 0 ] || die 'set QUEUES_REDIS or QUEUES_REDIS_FILE to the' \
                                 'address of Redis, such as redis:6379'
}

# Prints the name under which the system resolver finds the host, if it does.

full_name() {
    local name

    getent -s files hosts "$1" >/dev/null && echo "$1" && return

    while read -r name; do
        RES_OPTIONS='timeout:2 attempts:1' getent -s dns hosts "$name." >/dev/null \
            && echo "$name" && return

    done < <(awk -v host="$1" -v ndots="$ndots" '
        $1 == "search" || $1 == "domain" { count = split($0, domains) }
        END {
            first = gsub(/\./, ".", host) >= ndots
            if (first) print host
            for (i = 2; i <= count; i++) {
                sub(/\.$/, "", domains[i])
                if (domains[i] != "") print host "." domains[i]
            }
            if (!first) print host
        }' /etc/resolv.conf)

    return 1
}

# nginx's resolver ignores search domains, so it could not find a short name that
# appears after the start. Completes the addresses whose indexes are in
# "pending", and leaves there those that do not resolve yet.

complete_redis() {
    local i prefix host rest name unresolved=()
    local address='^([[:alpha:]]+://(.*@)?)?([[:alnum:]_.-]*[[:alnum:]_])([:/?].*)?$'
    local tls='^(rediss|valkeys)://|[?&](ssl|tls)=true'

    for i in "${pending[@]}"; do
        [[ ${redis[i]} != unix:* && ${redis[i]} =~ $address ]] || continue

        prefix=${BASH_REMATCH[1]} host=${BASH_REMATCH[3]} rest=${BASH_REMATCH[4]}

        # Skip IP addresses, and text that may be part of a mistyped password.
        [[ $host == *[!0-9.]* && $prefix != *\?* && $rest != *@* && $rest != ://* ]] \
            || continue

        if ! name=$(full_name "$host"); then
            unresolved+=("$i")
            continue
        fi

        [ "$name" != "$host" ] || continue

        # The certificate must still match the name as it was written.

        if { [[ ${redis[0],,} =~ $tls ]] || configured 'queues_redis_tls\s+on'; } \
           && ! configured queues_redis_tls_name
        then
            if [ "${QUEUES_REDIS_MODE:-standalone}" != standalone ]; then
                warn "with TLS, write $name instead of $host," \
                     'or nginx cannot follow it to a new address'
                continue
            fi

            tls_name=$host
        fi

        echo "queues-entrypoint: the Redis host $host is $name" >&2
        redis[i]=$prefix$name$rest
    done

    pending=("${unresolved[@]}")
}

redis_directives() {
    echo "queues_redis$(quote "${redis[@]}");"
    [ -z "$tls_name" ] || echo "queues_redis_tls_name$(quote "$tls_name");"
}

# Runs in the background, and reloads nginx when a pending name appears. nginx
# takes over this script's process id, and handles signals once it is the master.

watch_redis() {
    local before

    while [ ${#pending[@]} != 0 ] && sleep 2 && kill -0 $$ 2>/dev/null; do
        grep -aqs '^nginx: master' /proc/$$/cmdline || continue

        before=${redis[*]}
        complete_redis

        if [ "${redis[*]}" != "$before" ]; then
            redis_directives >"$dir/redis.new"
            mv "$dir/redis.new" "$dir/redis.conf"
            kill -HUP $$
        fi
    done
}

configure_redis() {
    local ndots=1 pending=() tls_name=

    # Docker sets ndots:0 and knows short names. Its search domains are the
    # host's, which could lead to another Redis while its own is starting.

    if grep -Eqs '^(search|domain)\s+[^.[:space:]]' /etc/resolv.conf; then
        ndots=$(awk '$1 == "options" && sub(/.*[ \t]ndots:/, "") { ndots = $1 + 0 }
                     END { print ndots }' ndots=$ndots /etc/resolv.conf)

        [ "$ndots" = 0 ] || pending=("${!redis[@]}")
        complete_redis
    fi

    redis_directives >"$dir/redis.conf"

    [ ${#pending[@]} = 0 ] || { watch_redis & }
}
