import * as v from 'valibot';
import {
  commaListSetting,
  setting,
  switchSetting,
  textSetting,
  wholeSetting,
} from '../../input/schemas/settings.ts';
import { filledText, textLike } from '../../input/schemas/shapes.ts';

export const natsSettings = v.object({
  url: commaListSetting(
    filledText,
    '127.0.0.1:4222',
    'Comma-separated servers of one NATS cluster, each as `host:port`, `nats://…` or `tls://…`. Used when ' +
      '`STORE_ENGINE` is `nats`. One `tls://` entry makes TLS mandatory for every server.',
  ),
  monitorUrl: commaListSetting(
    textLike(
      /^$|^https?:\/\/[^\s,@]+(\s*,\s*https?:\/\/[^\s,@]+)*$/,
      'comma-separated http:// or https:// URLs without a user name',
    ),
    '',
    "Comma-separated monitoring URLs of the NATS servers, such as `http://nats-1:8222`. Nodes read each server's storage " +
      'and `sync_interval` there. A cluster made by `polymq cluster init` does not need it.',
  ),
  name: setting(
    textLike(/^[A-Za-z0-9_-]{1,32}$/, '1 to 32 letters, digits, hyphens or underscores'),
    'polymq',
    'Name of the Polymq cluster, the same on all its nodes. It is the prefix of the streams, subjects and key-value ' +
      'bucket in NATS.',
  ),
  installation: textSetting(
    '',
    'Identifies the installation that this node belongs to. The cluster records the first value that it sees, and a node with another ' +
      'value does not join. The Helm chart sets it to the name of its Service. A node without a value joins any cluster of its `NATS_NAME`.',
  ),
  requireExisting: switchSetting(
    "Never begin an empty cluster. If NATS has none of this cluster's streams, the node waits and is not ready. Set it after the " +
      "cluster's first start. A host from `polymq cluster init` does this by itself once it has joined, and the Helm chart from its first upgrade.",
  ),
  replicas: wholeSetting(
    [1, 5],
    3,
    'Number of JetStream replicas for newly created streams. With 1, losing that NATS server loses messages.',
  ),
  partitions: wholeSetting(
    [1, 256],
    16,
    'Number of partitions that channels are spread over, the same on all nodes. Each partition has one leader node. ' +
      'The number can be raised but never lowered: a cluster that has more keeps them. With 1, one node does all the ' +
      'work and the others forward their clients to it.',
  ),
  initialNodes: wholeSetting(
    [0, 1000],
    0,
    'The number of nodes with which a new cluster begins, the same on all nodes. Such a cluster [can double](cluster.md#add-nodes): it gets at ' +
      "least two partitions for each node and the controller, and spreads AMQP's queues. It has no effect on an existing cluster, or with " +
      '`NATS_PARTITIONS=1`.',
  ),
  inOrder: switchSetting(
    'Try the servers of `NATS_URL` in the listed order instead of in random order. Use it to prefer the nearest ' +
      'server, or to put all nodes on one server, which saves a network hop for forwarded requests.',
  ),
  gateway: switchSetting(
    'Serve clients on this node but never lead a partition. Requires `NATS_PARTITIONS` above 1.',
  ),
  compression: switchSetting(
    'Compress checkpoints and journal writes of 32 KiB or more, on a separate thread. Every node can read both ' +
      'compressed and uncompressed data.',
    true,
  ),
  maxBytes: wholeSetting(
    [0],
    0,
    'Maximum bytes of a newly created journal stream in JetStream. 0 leaves the limit to the NATS servers. ' +
      'A NATS account with `max_bytes_required` needs a value, which then also limits each checkpoint stream.',
  ),
  leaseMs: wholeSetting(
    [500, 60_000],
    2_000,
    'Duration of the node lease in milliseconds. If a node does not renew its lease in this time, other nodes take ' +
      'over its partitions.',
  ),
  user: textSetting('', 'User name for logging in to NATS.'),
  password: textSetting('', 'Password for logging in to NATS.', { secret: true }),
  token: textSetting('', 'Token for logging in to NATS, instead of a user name and a password.', {
    secret: true,
  }),
  credentialsFilename: textSetting('', 'Path of a NATS credentials file (`.creds`, with a JWT and a seed).'),
  nkeyFilename: textSetting('', 'Path of a file with the seed of a NATS user NKey (`SU…`).'),
  caFilename: textSetting(
    '',
    'PEM file with the CA certificates that verify the NATS servers. Setting it enables TLS to NATS.',
  ),
  tlsHandshakeFirst: switchSetting(
    'Start TLS before the NATS greeting, for servers with `handshake_first`. Setting it enables TLS to NATS.',
  ),
  certFilename: textSetting('', 'PEM file with the client certificate, for NATS servers that require one.'),
  keyFilename: textSetting('', 'PEM file with the private key of `NATS_CERT_FILENAME`.'),
  keyPassphrase: textSetting('', 'Passphrase of `NATS_KEY_FILENAME`, if that key is encrypted.', {
    secret: true,
  }),
  keyPassphraseFilename: textSetting(
    '',
    'File whose first line is the passphrase, instead of `NATS_KEY_PASSPHRASE`.',
  ),
});
