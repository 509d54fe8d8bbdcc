import { bracketed } from '../../../transport/net/certificate-hosts.ts';
import { besideConfig } from '../security/secured-setup.ts';
import { bindAddressOf, REPLICAS } from './hosts.ts';
import type { ClusterSecrets } from './secrets.ts';

const CLIENT_PORT = 4222;
const ROUTE_PORT = 6222;
const USER = 'polymq';

export function natsUrlOf(host: string): string {
  return `tls://${bracketed(host)}:${CLIENT_PORT}`;
}

/** The settings with which a node reaches the servers of `natsConfig`, its own host's first. */
export function natsClientSettings(
  host: string,
  hosts: readonly string[],
  secrets: ClusterSecrets,
): Readonly<Record<string, unknown>> {
  const own = hosts.indexOf(host);
  const preferred = [...hosts.slice(own), ...hosts.slice(0, own)];
  return {
    'store.engine': 'nats',
    'nats.url': preferred.map(natsUrlOf).join(','),
    'nats.inOrder': true,
    'nats.replicas': REPLICAS,
    ...(secrets.partitions !== undefined && { 'nats.partitions': secrets.partitions }),
    'nats.user': USER,
    'nats.password': secrets.natsPassword,
    'nats.caFilename': besideConfig('ca.pem'),
  };
}

/** The configuration of one host's nats-server. */
export function natsConfig(host: string, hosts: readonly string[], secrets: ClusterSecrets): string {
  const { natsPassword, routePassword, systemPublicKey, storageBytes } = secrets;
  const bound = bracketed(bindAddressOf(host));
  const routes = hosts.map(
    (name) => `"nats-route://route:${routePassword}@${bracketed(name)}:${ROUTE_PORT}"`,
  );
  return `# For nats-server 2.12 or later, started in this folder. Keep this file private: it holds passwords.
# There is no monitoring port, because it has no login. Use \`polymq cluster status\`.

# NATS knows a server's replicas by this name, so a replacement for this host must keep it.
server_name: "${host}"
listen: "${bound}:${CLIENT_PORT}"
client_advertise: "${bracketed(host)}:${CLIENT_PORT}"
# Drop a client that is silent for 10 s. A node that is only busy keeps its connection.
ping_interval: "2s"
ping_max: 4

tls {
  cert_file: "server.pem"
  key_file: "server.key"
}

jetstream {
  store_dir: "data"
  # By default NATS syncs every two minutes, so a power cut can lose confirmed messages.
  sync_interval: always
  # In bytes. Keep it below the free space of the disk, and change max_file with it.
  max_file_store: ${storageBytes}
}

cluster {
  name: polymq
  # Drop the routes to a silent server within 4 s, before new leaders are elected.
  ping_interval: "1s"
  ping_max: 3
  listen: "${bound}:${ROUTE_PORT}"
  advertise: "${bracketed(host)}:${ROUTE_PORT}"
  authorization { user: route, password: "${routePassword}" }
  tls {
    cert_file: "server.pem"
    key_file: "server.key"
    ca_file: "ca.pem"
  }
  routes: [
    ${routes.join('\n    ')}
  ]
}

# Never rename these accounts, or use this file with data that was stored under other names.
# When the system account's name changes, NATS deletes every stream.
system_account: SYS
accounts {
  SYS {
    users: [{ nkey: ${systemPublicKey} }]
    exports: [
      { service: "$SYS.REQ.SERVER.PING.VARZ", response_type: stream, accounts: [POLYMQ] }
    ]
  }
  POLYMQ {
    users: [{ user: ${USER}, password: "${natsPassword}" }]
    # ${REPLICAS} times max_file_store, because it counts every replica.
    jetstream { max_file: ${REPLICAS * storageBytes} }
    # Polymq reads the health of the servers here. The subjects begin with NATS_NAME.
    imports: [
      { service: { account: SYS, subject: "$SYS.REQ.SERVER.PING.VARZ" }, to: "polymq.bus.nats.varz" }
    ]
  }
}
`;
}
