package NgxQueues::Docs::Operations;

# How the examples are run in the pages about installation and operations.
# NgxQueues::Docs describes the three tables.

use strict;
use warnings;

my @elsewhere = (
    (map { ['docs/deploy.md', $_, qr/./, 't/deb/deploy.t'] } qw/sh nginx yaml/),
    ['docs/install/install.md', 'sh', qr/./, 't/deb/packages.t'],
    ['docs/upgrading.md', 'sh', qr/^apt-get install/, 't/deb/packages.t'],
    ['docs/upgrading.md', 'sh', qr/^queues-repair-streams/, 't/deb/deploy_upgrade.t'],
    ['docs/upgrading.md', 'sh', qr/^docker compose/, 't/deb/image_upgrade_traffic.t'],
    ['docs/upgrading-older.md', 'sh', qr/"\$(?:NEW|OLD)"/, 't/docs/secret_steps.t'],
    (map { ['docs/install/docker.md', $_, qr/^services:|source=test/, 't/deb/image_networks.t'] } qw/sh yaml/),
    ['docs/install/docker.md', 'sh', qr/in_volumes/, 't/deb/image_data.t'],
    ['docs/install/docker.md', 'sh', qr/./, 't/deb/image_compose.t'],
    ['docs/install/kubernetes.md', 'sh', qr/./, 't/deb/kubernetes.t'],
    (map { ["docs/examples/$_/README.md", 'sh', qr/./, 't/docs/examples.t'] }
         qw/several-nodes two-hosts/),
    (map { ['docs/examples/systemd/README.md', $_, qr/sentinel|failover/, 't/systemd/sentinel.t'] } qw/sh ini/),
    ['docs/examples/systemd/README.md', 'sh', qr/queues-member/, 't/deb/servers_start.t'],
    ['docs/examples/systemd/README.md', 'sh', qr/./, 't/deb/deploy_versions.t'],
    ['docs/operate/backup.md', 'sh', qr/appendonlydir/, 't/deb/deploy_versions.t'],
    ['docs/operate/redis.md', 'sh', qr/CONFIG REWRITE/, 't/redis/foreign.t'],
    ['docs/operate/redis.md', 'sh', qr/queues-trim-aof|queues-redis/, 't/deb/deploy_shared.t'],
    ['docs/troubleshooting.md', 'sh', qr/queues-trim-aof/, 't/docs/trim_aof.t'],
    ['docs/troubleshooting.md', 'sh', qr/queues-repair-streams/, 't/docs/stream_recovery.t'],
    ['docs/security.md', 'sh', qr/# 2: first|# 3: alone|worker(?:-new)?\.key/, 't/docs/examples.t'],
    ['docs/operate/availability.md', 'sh', qr/./, 't/systemd/sentinel.t'],
    ['docs/operate/backup.md', 'sh', qr/./, 't/deb/deploy.t'],
    ['docs/operate/cluster.md', 'sh', qr/--cluster import/, 't/stored/cluster.t'],
    ['docs/operate/cluster.md', 'sh', qr/GETKEYSINSLOT/, 't/redis/cluster_scripts.t'],
    ['docs/operate/memory.md', 'sh', qr/queues purge/, 't/redis/expiry_memory.t'],
    ['docs/operate/servers.md', 'sh', qr/systemctl stop/, 't/deb/servers_restore.t'],
    ['docs/operate/servers.md', 'sh', qr/systemctl restart/, 't/deb/servers_pauses.t'],
    ['docs/operate/servers.md', 'sh', qr/./, 't/deb/servers_rebuild.t'],
    ['docs/operate/updates.md', 'sh', qr/./, 't/deb/servers_updates.t'],
    ['docs/operate/spool.md', 'sh', qr/./, 't/docs/guides_spool.t'],
    ['docs/security.md', 'redis', qr/^ACL SETUSER/, 't/redis/acl.t'],
    ['docs/security.md', 'sh', qr/CLIENT KILL/, 't/redis/default_user_repair.t'],
    ['docs/security.md', 'json', qr/"roles"/, 't/docs/shapes.t'],
);

my %before = (
    'docs/operate/cluster.md' => <<'END',
queuectl --project acme/shop queues create reminders
queuectl --project acme/shop send reminders 'call back' --delay 2d
END
);

my %server = (
    'docs/security.md' => { http => 'queues_jwt_secret_file /etc/nginx/queues.jwt;' },
    'docs/operate/monitoring.md' => { locations => 'location = /metrics { queues_metrics; }' },
);

sub rules { return { elsewhere => \@elsewhere, before => \%before, server => \%server } }

1;
