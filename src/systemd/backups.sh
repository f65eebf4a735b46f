# shellcheck shell=bash disable=SC2034,SC2154    # the files share their variables
#
# The hourly backups: their timer, their directory and their settings.

BACKUPS=/var/backups/queues
BACKUP_TIMER=queues-backup.timer
BACKUP_SERVICE=queues-backup.service

has_snapshots() {
    compgen -G "$BACKUPS/dump-*.rdb" >/dev/null
}

# A drop-in, because an upgrade overwrites the unit.

set_backup_backlog() {
    local drop_in=/etc/systemd/system/$BACKUP_SERVICE.d/backlog.conf escaped

    [[ $backlog_dir == /* && ${backlog_dir%/} != /var/lib/nginx/queues ]] || return 0
    [[ $(unit_property "$BACKUP_SERVICE" Environment) != *BACKLOG_DIR=* ]] || return 0

    escaped=$(sed 's/["\\]/\\&/g; s/%/%%/g' <<<"$backlog_dir")

    install -d -m 755 "${drop_in%/*}"
    write_file "$drop_in" 644 $'[Service]\n'"Environment=\"BACKLOG_DIR=$escaped\""
    systemctl daemon-reload
}

prepare_backups() {
    local user

    user=$(unit_property "$BACKUP_SERVICE" User)
    user=${user:-root}

    # Copies from another machine have another owner, and could not be rotated.

    if [ -d "$BACKUPS" ] && [ -n "$(find "$BACKUPS/" ! -user "$user" -print -quit)" ]; then
        chown -hR "$user:" "$BACKUPS/" || die "cannot give $BACKUPS to $user, who makes the backups; correct its mount."
    fi

    set_backup_backlog
}

start_backup_timer() {
    systemctl start "$BACKUP_TIMER" || die "$BACKUP_TIMER does not start; see \"systemctl status $BACKUP_TIMER\"."
}

report_missing_backups() {
    is_enabled "$BACKUP_TIMER" \
        || echo 'This machine makes no backups. If it runs the Redis, see "Start the backups" in' \
                'docs/examples/systemd/README.md.'
}
