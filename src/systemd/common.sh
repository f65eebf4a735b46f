# shellcheck shell=bash
#
# What queues-setup and queues-restore share: errors, the lock, and safe writes.
#
# Both run as root, but the users of Redis and nginx control Redis's configuration and
# data, the backups and the backlog directory. So those are read and written as their
# owner, and nothing from them is evaluated, not even as arithmetic.

shopt -s inherit_errexit

export LC_ALL=C PATH=$PATH:/usr/sbin:/sbin
umask 077

LOCK=/run/ngx-queues.lock

# Every failure ends with this sentence.
changes='Nothing has changed.'

warn() {
    echo "${0##*/}: $*" >&2
}

die() {
    warn "$@"
    exit 1
}

# The comment at the top of the program

print_help() {
    sed -n '3,/^$/s/^# \{0,1\}//p' "$0"
}

# After a failure, this calls the program's function clean_up, if it has one.

on_exit() {
    [ $? != 0 ] || return 0

    set +e
    trap '' HUP INT PIPE TERM

    ! declare -F clean_up >/dev/null || clean_up
    warn "$changes"
}

trap on_exit EXIT
trap 'exit 1' HUP INT PIPE TERM

require_root() {
    [ "$(id -u)" = 0 ] || die 'run this as root.'
}

# The commands of a run that was killed keep the lock until they end.

take_lock() {
    [ -d /run/systemd/system ] || die 'this machine does not run systemd; see docs/operate/redis.md instead.'

    exec 9>"$LOCK"
    flock -w 5 9 || die 'another queues-setup or queues-restore is running; wait until it ends.'
}

# as_user USER GROUP COMMAND...

as_user() {
    setpriv --reuid="$1" --regid="$2" --init-groups --no-new-privs -- env -C / "${@:3}"
}

# as_owner PATH COMMAND...
#
# The owner of a copy from another machine need not have an account here.

as_owner() {
    local owner

    owner=$(stat -L -c %u -- "$1") || return
    setpriv --reuid="$owner" --regid=nogroup --clear-groups --no-new-privs -- "${@:2}"
}

# write_file PATH MODE TEXT [PREFIX...]
#
# The file appears whole or not at all. PREFIX runs the commands as another user.

write_file() {
    local path=$1 mode=$2 text=$3
    shift 3

    if ! { "$@" dd status=none conv=fsync of="$path.part" <<<"$text" \
           && "$@" chmod "$mode" "$path.part" \
           && "$@" mv -fT "$path.part" "$path" \
           && "$@" sync "${path%/*}"; }
    then
        die "cannot write $path; check its disk and the permissions of its directory."
    fi
}

# require_space DIR BYTES PREFIX...
#
# With "appendfsync always", Redis would exit if a copy filled its disk.

require_space() {
    local dir=$1 needed=$(($2 / 1024 / 1024 + 16)) free
    shift 2

    free=$("$@" df -BM --output=avail "$dir" | tr -dc 0-9)

    [ "$free" -ge "$needed" ] \
        || die "$dir needs $needed MiB of free space, and has $free MiB; free some, and repeat this command."
}

# unit_property UNIT NAME

unit_property() {
    systemctl show --value -p "$2" -- "$1"
}

has_unit() {
    [ "$(unit_property "$1" LoadState)" = loaded ]
}

is_enabled() {
    systemctl -q is-enabled -- "$1" 2>/dev/null
}

is_active() {
    systemctl -q is-active -- "$1"
}

# A plain stop also stops the units that require this one, and a start leaves them stopped.

stop_alone() {
    systemctl stop --job-mode=ignore-dependencies -- "$1"
}
