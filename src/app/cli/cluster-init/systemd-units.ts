// The units are templates whose instance name is the path of the host's folder, so that the folder can be anywhere.
import { JOINED_FOLDER } from '../../cluster/inventory/joined-file.ts';
import { PUBLIC, type NewFile } from '../security/new-files.ts';

/** NATS's heap is mostly one file block for each stream, which is cheap to collect. By default, Go lets it double between collections. */
export const START_NATS = 'GOGC=25 nats-server --config nats.conf';
export const START_NODE = 'polymq serve --config polymq.yaml';

const NATS_UNIT = unitText(
  `Description=NATS server for Polymq in %f
# Without its disk, the server would start empty.
RequiresMountsFor=%f/data`,
  `ExecStart=/usr/bin/env ${START_NATS}
SyslogIdentifier=polymq-nats
KillSignal=SIGINT
ReadWritePaths=%f/data`,
);

const NODE_UNIT = unitText(
  `Description=Polymq node in %f
# The node stops first, so that it can hand over its partitions. It keeps running if this host's NATS server fails.
After=polymq-nats@%i.service`,
  `ExecStart=/usr/bin/env ${START_NODE}
SyslogIdentifier=polymq
# The node records there that it has joined, and then never begins an empty cluster.
ReadWritePaths=-%f/${JOINED_FOLDER}
# Exit code 2 means an invalid configuration, which a restart cannot fix.
RestartPreventExitStatus=2`,
);

export const SYSTEMD_UNITS: readonly NewFile[] = [
  ['polymq-nats@.service', PUBLIC, NATS_UNIT],
  ['polymq@.service', PUBLIC, NODE_UNIT],
];

function unitText(unit: string, service: string): string {
  return `# Install both units in /etc/systemd/system, and give this folder to the user polymq. If the folder is /srv/polymq:
#   systemctl enable --now polymq-nats@srv-polymq polymq@srv-polymq
# For another folder, \`systemd-escape --path FOLDER\` prints what follows the @.
[Unit]
${unit}
After=network-online.target
Wants=network-online.target
StartLimitIntervalSec=0

[Service]
User=polymq
WorkingDirectory=%f
${service}
ExecReload=/bin/kill -HUP $MAINPID
Restart=always
RestartSec=1
TimeoutStopSec=60
LimitNOFILE=65536
UMask=0077
NoNewPrivileges=true
CapabilityBoundingSet=
ProtectSystem=strict
ProtectHome=read-only
ProtectKernelTunables=true
ProtectKernelModules=true
ProtectControlGroups=true
PrivateTmp=true
PrivateDevices=true
RestrictSUIDSGID=true
LockPersonality=true

[Install]
WantedBy=multi-user.target
`;
}
