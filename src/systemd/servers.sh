# shellcheck shell=bash disable=SC2034,SC2154    # the files share their variables
#
# The checks before queues-setup or queues-restore changes one of three servers.

PASSWORD_FILE=/etc/nginx/queues.password
SERVERS_PAGE=docs/operate/servers.md

OCTET='(25[0-5]|2[0-4][0-9]|1[0-9][0-9]|[1-9]?[0-9])'
PRIVATE_NETWORK="(10\.$OCTET|172\.(1[6-9]|2[0-9]|3[01])|192\.168|100\.(6[4-9]|[7-9][0-9]|1[01][0-9]|12[0-7]))"

BLANK_SECONDS=30

brings_data=

# Sets servers, from the lowest address to the highest, and own.

read_servers() {
    local server addresses locals=()

    read -r -a servers <<<"${1//,/ }"

    for server in "${servers[@]}"; do
        [[ $server =~ ^$PRIVATE_NETWORK\.$OCTET\.$OCTET$ ]] \
            || die "\"$server\" is not a private IPv4 address, such as 10.0.0.1. The servers' traffic is not encrypted," \
                   'so use a private network or WireGuard.'
    done

    mapfile -t servers < <(printf '%s\n' "${servers[@]}" | sort -V)

    [[ ${#servers[@]} = 3 && ${servers[0]} != "${servers[1]}" && ${servers[1]} != "${servers[2]}" ]] \
        || die '--servers needs three different addresses, such as 10.0.0.1,10.0.0.2,10.0.0.3.'

    addresses=$(ip -4 -o address show)

    for server in "${servers[@]}"; do
        [[ $addresses != *" inet $server"[/\ ]* ]] || locals+=("$server")
    done

    [ ${#locals[@]} = 1 ] || die "${#locals[@]} addresses in --servers belong to this machine, but exactly one must; see \"ip address\"."
    own=${locals[0]}
}

is_running() {
    [ "$(unit_property "$1" MainPID)" != 0 ]
}

is_stopped() {
    [[ $(unit_property "$1" ActiveState) == @(inactive|failed) ]]
}

read_password() {
    [ -s $PASSWORD_FILE ] || die "$PASSWORD_FILE is missing or empty. Create it on one server, and copy it to the others; see $SERVERS_PAGE."
    [ -z "$(find -L $PASSWORD_FILE -perm /o=r)" ] || die "every user can read $PASSWORD_FILE; run \"chmod 600 $PASSWORD_FILE\"."

    REDISCLI_AUTH=$(sed -E '1s/^\xef\xbb\xbf//; s/\r$//; /^$/d' $PASSWORD_FILE | tr '\0' '?')
    export REDISCLI_AUTH

    [[ $REDISCLI_AUTH =~ ^[[:alnum:]+/=_-]{32,}$ ]] \
        || die "$PASSWORD_FILE must be one line of at least 32 letters, digits or \"+/=_-\", without spaces and not in UTF-16;" \
               'create it with "openssl rand -hex 24".'
}

check_instance_login() {
    [ -z "${setting[acl]}" ] || die "$INSTANCE_CONF has ACL users, which --servers does not support; see docs/examples/systemd/README.md."
    [[ ${setting[requirepass]} != @(|"$REDISCLI_AUTH") ]] || return 0

    [ -s "$SENTINEL_CONF" ] || die "$INSTANCE_CONF has another password than $PASSWORD_FILE; make them agree."

    if ! is_stopped "$INSTANCE" || ! is_stopped "$SENTINEL"; then
        die "this server runs with another password than $PASSWORD_FILE. Put that back, or follow \"Change the password\" in $SERVERS_PAGE."
    fi
}

# Prints NGINX_REDIS_FILE with the given lines instead of those that name a Redis. Its other
# directives stay, such as the database.

redis_file_with() {
    [ ! -e "$NGINX_REDIS_FILE" ] \
        || perl -0777 -pe 's/#.*(*SKIP)(*FAIL)|\bqueues_redis(?:_mode|_user|_(?:sentinel_)?password_file)?\s[^;]*;\h*\R?//g;
                           s/[^\n]\K\z/\n/' "$NGINX_REDIS_FILE"

    printf '%s\n' "$@"
}

redis_file_for_sentinels() {
    redis_file_with "queues_redis ${servers[*]/%/:$SENTINEL_PORT};" 'queues_redis_mode sentinel=queues;' \
        "queues_redis_password_file $PASSWORD_FILE;" "queues_redis_sentinel_password_file $PASSWORD_FILE;"
}

# Sentinels that were set up by hand can have the same port.

has_redis_file_of_servers() {
    nginx_uses_sentinels && grep -qsF "queues_redis_sentinel_password_file $PASSWORD_FILE;" "$NGINX_REDIS_FILE"
}

require_shared_backlog() {
    local dir=$backlog_dir

    [ -n "$dir" ] || return 0
    [[ $dir == /* ]] || die "queues_backlog_path is relative ($dir); make it absolute."

    until [ -e "$dir" ]; do dir=$(dirname -- "$dir"); done

    [[ $(stat -f -c %T -- "$dir") != @(ext2*|xfs|btrfs|zfs|f2fs|tmpfs|overlayfs) ]] \
        || die "queues_backlog_path $backlog_dir is on this machine's disk, which Redis does not replicate;" \
               'move it to a volume that all three servers share.'
}

check_nginx() {
    local current=$nginx_redis

    nginx_uses_sentinels || [[ $nginx_redis == @(|"unix:$INSTANCE_SOCKET") ]] \
        || die "nginx uses the Redis at $nginx_redis, but --servers replicates only the queues' own, unix:$INSTANCE_SOCKET."

    [[ " $(unit_property nginx.service After) " != *" $INSTANCE "* ]] \
        || die "nginx starts after $INSTANCE, which will wait for the other servers, and so could keep your sites down." \
               'Remove it from After= in the file that "systemctl cat nginx" shows, and run "systemctl daemon-reload".'

    try_redis_file "$(redis_file_for_sentinels)"
    nginx_uses_sentinels || reject_unread_redis_file
    nginx_redis=$current

    require_nginx_user
    check_nginx_group
    require_shared_backlog
}

check_member_program() {
    local program

    program=$(sed -n 's/^ExecStartPre=.* \(.*\) before-start$/\1/p' "$here/member-redis.conf")

    as_redis "$program" --help >/dev/null 2>&1 \
        || die "$redis_user cannot run $program; install the package, or the files of docs/examples/systemd/README.md."
}

# Reads the sentinels, and checks that they are this list's.

check_sentinels() {
    local server address

    read_sentinels

    [ -z "$rejecting" ] || die "the password in $PASSWORD_FILE is wrong for$rejecting; copy that file from there."

    for server in "${servers[@]}"; do
        [[ ${view[$server]} != @(blank|silent) ]] || continue

        while read -r address; do
            [[ " ${servers[*]} " == *" $address "* ]] \
                || die "$address is one of the running servers; add it to --servers, or shut it down."
        done < <(running_sentinels "$server")
    done
}

# A server with data becomes the primary, so both others must state that they have none.

require_blank_others() {
    local deadline=$(($(seconds_since_boot) + BLANK_SECONDS)) has_waited=
    local discard="run \"systemctl stop $INSTANCE\", move $INSTANCE_DIR and $BACKUPS away, and repeat this command."

    until check_sentinels; [ "$blanks" = 2 ]; do
        [ "$votes" = 0 ] || die "the other servers already have data, and so does this one. To discard this server's, $discard"

        (($(seconds_since_boot) < deadline)) \
            || die "no reply from$silent on port $SENTINEL_PORT. This server has a Redis, so run this command on the other" \
                   "two first, and check the addresses and the firewall. If this is a new server, discard its Redis: $discard"

        [ -n "$has_waited" ] || echo "Waiting $BLANK_SECONDS seconds for$silent."
        has_waited=1
        sleep 1
    done
}

# An older Redis cannot copy a newer one. During an upgrade, the others have two versions.

require_same_redis() {
    local version server other others=

    version=$("${redis_cli%-cli}-server" --version | sed -E 's/.* v=([0-9]+\.[0-9]+).*/\1/')

    for server in $(other_servers); do
        [ "${view[$server]}" != silent ] || continue

        other=$(query_server "$server" "$SENTINEL_PORT" INFO server | sed -En 's/^redis_version:([0-9]+\.[0-9]+).*/\1/p')
        [ "$other" != "$version" ] || return 0
        others+="${other:+, but $server has $other}"
    done

    [ -z "$others" ] \
        || die "this server has Redis $version$others. An older Redis cannot copy a newer one, so install the same release of Debian."
}

check_new_server() {
    local port

    for port in $REDIS_PORT $SENTINEL_PORT; do
        [ -z "$(ss -Hltn "sport = :$port")" ] || die "port $port is in use; see \"ss -ltnp\"."
    done

    if has_data || is_running "$INSTANCE"; then
        brings_data=1
        require_blank_others
    else
        check_sentinels
        [ "$votes" != 0 ] || reject_snapshots_without_data
    fi

    require_same_redis
}

check_servers() {
    read_servers "$1"
    read_password
    select_redis "$INSTANCE"
    check_instance_unit
    check_instance_login
    check_member_program
    check_nginx

    if [ -s "$SENTINEL_CONF" ]; then
        as_redis grep -qE "^bind \"?${own//./\\.}\"?\$" "$SENTINEL_CONF" \
            || die "this server was set up with another address than $own; see \"Replace a server\" in $SERVERS_PAGE."

        check_sentinels
    else
        check_new_server
    fi
}

# Otherwise another server takes over, and its data replaces the restored data.

require_lone_primary() {
    local server

    read_servers "$(sed -n 's/^QUEUES_SERVERS=//p' "$SERVERS_ENV")"
    REDISCLI_AUTH=${setting[requirepass]}
    export REDISCLI_AUTH
    read_sentinels

    [[ $primary == @(|"$own") ]] || die "this server is a replica; restore on the primary, $primary."

    [[ $primary = "$own" && ${view[$own]} = "$own" && ($votes != 1 || $blanks = 2) ]] \
        || die "this server's sentinel and one other must name it as the primary${silent:+, but there is no reply from$silent};" \
               "start $SENTINEL on each server."

    for server in $(other_servers); do
        ! read_info "$server" || die "Redis runs on $server, and could take over; first run \"systemctl stop $INSTANCE\" there."
    done
}
