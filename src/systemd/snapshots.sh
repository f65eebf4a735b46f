# shellcheck shell=bash disable=SC2034,SC2154    # the files share their variables
#
# Checks, describes and lists the snapshots of queues-backup.

# Reads the report of redis-check-rdb.

count_keys() {
    sed -n 's/^\[info\] \([0-9]\{1,18\}\) keys read$/\1/p' | grep .
}

print_heading() {
    printf '%-19s %9s %10s  %s\n' 'TIME (UTC)' KEYS KIB SNAPSHOT
}

# describe_snapshot FILE KEYS

describe_snapshot() {
    local time=unknown

    if [[ $1 =~ /dump-([0-9]{4})([0-9]{2})([0-9]{2})T([0-9]{2})([0-9]{2})([0-9]{2})Z\.rdb$ ]]; then
        printf -v time '%s-%s-%s %s:%s:%s' "${BASH_REMATCH[@]:1}"
    fi

    printf '%-19s %9s %10s  %q\n' "$time" "$2" $(($(stat -c %s -- "$1") / 1024)) "$1"
}

list_snapshots() {
    local files=("${1%/}"/dump-*.rdb) checker file keys

    [ -e "${files[0]}" ] || [ -L "${files[0]}" ] || die "$1 has no snapshots; copy your backups there."

    checker=$(command -v "${REDIS_CHECK_RDB:-redis-check-rdb}" || command -v "${REDIS_CHECK_RDB:-valkey-check-rdb}") \
        || die "${REDIS_CHECK_RDB:-redis-check-rdb} is missing; install Redis, or set REDIS_CHECK_RDB."

    print_heading

    for file in "${files[@]}"; do
        # The owner is that of the open file, which nobody can exchange.

        [[ -f $file && ! -L $file ]] && keys=$(as_owner /dev/stdin "$checker" /dev/stdin <"$file" 2>&1 | count_keys) \
            || keys=unusable

        describe_snapshot "$file" "$keys"
    done

    echo 'Choose the last one from before the loss, and run: queues-restore SNAPSHOT'
}

# Root reads it, because a copy from another machine can have any owner.

read_snapshot() {
    dd status=none bs=1M iflag=nofollow,nonblock if="$snapshot"
}

# Sets snapshot and backlog_copy.

select_snapshot() {
    [ ! -L "$1" ] || die "$1 is a link; name the snapshot itself."
    [ -f "$1" ] || die "$1 is missing, or is not a file; run queues-restore without arguments to list the snapshots."

    snapshot=$(realpath -e -- "$(dirname -- "$1")")/${1##*/}
    backlog_copy=${snapshot%.rdb}.backlog
}
