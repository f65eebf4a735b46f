# shellcheck shell=bash disable=SC2034,SC2154    # the files share their variables
#
# Replaces the files of a stopped Redis with the snapshot.
#
# With an append-only file, Redis loads appendonlydir, and only without that directory
# the file appendonly.aof, which can be a snapshot. Without one, it loads dump.rdb. So one
# rename switches from the old data to the new, and Redis can never start empty.

# The checked copy of the snapshot, before and during the switch
CHECKED=restore.part
SWITCHING=restore.new

# From the switch to the end of the restore, this file has the snapshot's checksum.
MARKER=restore.unfinished

data_dir=

in_data_dir() {
    as_redis env -C "$data_dir" "$@"
}

data_has() {
    in_data_dir test -e "./$1"
}

uses_aof() {
    [ "${setting[appendonly],,}" = yes ]
}

select_data_dir() {
    local name dir=${setting[dir]}

    [[ $dir == /* ]] || dir=${REDIS_DIR-}
    [[ $dir == /* ]] || die "$redis_conf has no absolute \"dir\"; add it, or set REDIS_DIR to Redis's directory."

    [ "$(realpath -m -- "${REDIS_DIR:-$dir}")" = "$(realpath -m -- "$dir")" ] \
        || die "REDIS_DIR is $REDIS_DIR, but $redis_conf names $dir; unset REDIS_DIR."

    for name in dbfilename appenddirname appendfilename; do
        [[ ${setting[$name]} =~ ^[[:alnum:]][[:alnum:]._-]*$ ]] \
            || die "$name in $redis_conf is not a plain file name; remove that line to use the default."
    done

    # On a new machine, the unit's drop-in has not created it yet.

    if [ "$dir" = "$INSTANCE_DIR" ] && [ ! -e "$dir" ]; then
        install -d -m 750 -o "$redis_user" -g "$redis_group" "$dir"
    fi

    as_redis test -d "$dir" -a -w "$dir" \
        || die "$redis_user cannot write to Redis's directory $dir; mount it, or correct its owner."

    data_dir=$dir
    ! uses_aof || require_own_aof_dir
}

# The switch moves this directory as a whole.

require_own_aof_dir() {
    local aof_dir=${setting[appenddirname]} other

    data_has "$aof_dir" || return 0
    other=$(in_data_dir find "$aof_dir/" -name '*.manifest' ! -name 'temp-*' ! -name "${setting[appendfilename]}.manifest")

    [ -z "$other" ] \
        || die "$data_dir/$aof_dir also has another Redis's files. Stop $redis_unit, set another" \
               "appenddirname in $redis_conf, and repeat this command."
}

# Sets snapshot_report and snapshot_keys.

copy_and_check_snapshot() {
    command -v "$redis_check_rdb" >/dev/null || die "$redis_check_rdb is missing; install it, or set REDIS_CHECK_RDB."

    remove_checked_copy
    require_space "$data_dir" "$(stat -c %s -- "$snapshot")" as_redis

    read_snapshot | in_data_dir dd status=none bs=1M conv=fsync of="$CHECKED" \
        || die "cannot copy $snapshot to $data_dir; check both disks."

    snapshot_report=$(in_data_dir "$redis_check_rdb" "$CHECKED" 2>&1) || reject_unloadable

    snapshot_keys=$(count_keys <<<"$snapshot_report") || die "$redis_check_rdb reports no keys; correct REDIS_CHECK_RDB."
    ! uses_aof || reject_extra_bytes
}

reject_unloadable() {
    # The report can quote a damaged key.

    tail -n 20 <<<"$snapshot_report" | tr -c '[:print:]\n' '?' >&2

    case $snapshot_report in
        *'Stream listpack bad entry count'*)
            die "this Redis does not load a stream of $snapshot, which is repairable; see" \
                "\"Stream listpack bad entry count\" in docs/troubleshooting.md." ;;
        *'format version'* | *'Wrong signature'*)
            die "$snapshot is damaged or from a newer Redis; choose another, or upgrade Redis." ;;
        *)
            die "$snapshot is empty, damaged or from another kind of server; choose another."
    esac
}

# Redis would read them as commands, and fail to start.

reject_extra_bytes() {
    local extra

    [[ $snapshot_report =~ \[offset\ ([1-9][0-9]{0,17})\]\ ...\ RDB\ looks\ OK ]] || return 0
    extra=$(($(stat -c %s -- "$snapshot") - BASH_REMATCH[1]))

    [ "$extra" -le 0 ] \
        || die "$snapshot has $extra extra bytes at its end, as after \"redis-cli --rdb -\"; restore a copy without them."
}

remove_checked_copy() {
    [ -z "$data_dir" ] || in_data_dir rm -f "$CHECKED"
}

# Whether an unfinished restore has already switched to this snapshot

has_switched() {
    data_has "$MARKER" && ! data_has "$SWITCHING" || return
    [ "$(in_data_dir cat "$MARKER")" = "$(read_snapshot | cksum)" ] || return

    if ! uses_aof; then
        data_has "${setting[dbfilename]}"
    elif data_has "${setting[appenddirname]}"; then
        ! data_has "${setting[appendfilename]}"
    else
        data_has "${setting[appendfilename]}"
    fi
}

time_of_switch() {
    in_data_dir date -u -r "$MARKER" '+%F %T UTC'
}

# A service that restarts can start Redis too. It may then have loaded the old data, whose
# number of keys can equal the snapshot's, so a repeat must switch again.

require_stopped_redis() {
    [ "$(unit_property "$redis_unit" MainPID)" != 0 ] || return 0

    forget_switch
    die "something has started $redis_unit again; stop that, and repeat this command."
}

switch_data() {
    local rdb=${setting[dbfilename]} aof=${setting[appendfilename]} aof_dir=${setting[appenddirname]}
    local checksum lost file

    checksum=$(in_data_dir cat "$CHECKED" | cksum)
    lost=$(in_data_dir mktemp -d "lost-$(date -u +%Y%m%dT%H%M%SZ)-XXX")

    for file in "$rdb" "$aof"; do
        ! data_has "$file" || in_data_dir cp -l -- "$file" "$lost/"
    done

    in_data_dir rm -f "$MARKER"
    in_data_dir mv -fT "$CHECKED" "$SWITCHING"
    write_file "$data_dir/$MARKER" 600 "$checksum" as_redis

    require_stopped_redis

    if uses_aof; then
        in_data_dir ln -fT "$SWITCHING" "$rdb"
        in_data_dir mv -fT "$SWITCHING" "$aof"
        in_data_dir sync .
        ! data_has "$aof_dir" || in_data_dir mv -T -- "$aof_dir" "$lost/$aof_dir"
    else
        # Any appendonlydir stays, because it can belong to another Redis.
        in_data_dir mv -fT "$SWITCHING" "$rdb"
    fi

    require_stopped_redis
    in_data_dir sync -f .

    in_data_dir rmdir -- "$lost" 2>/dev/null \
        || printf 'The replaced data is in %q. Delete it when you no longer need it.\n' "$data_dir/$lost"
}

# Redis's "dir" is its working directory.

require_data_dir_in_use() {
    local cwd

    cwd=/proc/$(unit_property "$redis_unit" MainPID)/cwd

    [ "$cwd" -ef "$data_dir" ] \
        || die "$redis_unit keeps its data in $(printf %q "$(readlink "$cwd")") instead of $data_dir;" \
               "make \"dir\" in $redis_conf agree, or stop it."
}

# From the last reply to INFO

count_loaded_keys() {
    local loaded expired

    loaded=$(redis_number rdb_last_load_keys_loaded)
    expired=$(redis_number rdb_last_load_keys_expired)

    echo $((10#${loaded:-0} + 10#${expired:-0}))
}

verify_switch() {
    local fault

    if [[ $redis_reply == *$'\nrole:slave'* ]]; then
        fault='has started as a replica, because another server has taken over; restore the primary.'
    elif [ "$(count_loaded_keys)" != "$snapshot_keys" ]; then
        fault="has loaded $(count_loaded_keys) keys instead of the snapshot's $snapshot_keys; see its log."
    else
        return 0
    fi

    # Otherwise a repeat would finish this restore.
    forget_switch

    changes='The restore has failed, and Redis runs without the snapshot. A repeat replaces its data again.'
    die "$redis_unit $fault"
}

forget_switch() {
    in_data_dir rm -f "$CHECKED" "$MARKER"
    in_data_dir sync .
}
