import * as v from 'valibot';
import { setting, switchSetting, textSetting, wholeSetting } from '../../connectors/kit/shapes/settings.js';
import { filledText, textLike } from '../../connectors/kit/shapes/shapes.js';

export const natsSettings = v.object({
  url: setting(
    filledText,
    '127.0.0.1:4222',
    'Servers of one NATS cluster, comma separated: `host:port`, `nats://…` or `tls://…`. For `STORE_ENGINE=nats`.',
  ),
  name: setting(
    textLike(/^[A-Za-z0-9_-]{1,32}$/, 'letters, digits, - and _, at most 32'),
    'polymq',
    'Name of the cluster: streams, subjects and the bucket begin with it. Nodes of one cluster share it.',
  ),
  replicas: wholeSetting(
    [1, 5],
    3,
    'Copies of everything, for streams that do not exist yet. 1 loses messages with its server.',
  ),
  partitions: wholeSetting(
    [1, 256],
    16,
    'Journals that the channels are spread over, each with one owner; the same on all nodes. It may be raised, never lowered. With 1 one node does all the work.',
  ),
  inOrder: switchSetting(
    'Connects to the first server of `NATS_URL` that answers, not to any: the nearest, or one for all nodes, which saves what they forward a hop.',
  ),
  gateway: switchSetting('This node serves clients and owns no partition. Needs more than one partition.'),
  compression: switchSetting(
    'Commits of 32 KiB or more and checkpoints are stored compressed, by another thread. Nodes read both kinds.',
    true,
  ),
  maxBytes: wholeSetting(
    [0],
    0,
    'Bytes the journal may hold in JetStream, for a stream that does not exist yet. 0 = what the servers have.',
  ),
  leaseMs: wholeSetting(
    [500, 60_000],
    2_000,
    'A node that was not heard of for that long loses what it owns to another.',
  ),
  user: textSetting('', 'User name at NATS.'),
  password: textSetting('', 'Password at NATS.', { secret: true }),
  token: textSetting('', 'Token at NATS, instead of user and password.', { secret: true }),
  credentialsFilename: textSetting('', 'Credentials file (JWT and seed) for NATS.'),
  nkeyFilename: textSetting('', 'File with the seed of a user NKey (`SU…`) for NATS.'),
  caFilename: textSetting('', 'Authorities that NATS servers are checked against; turns TLS on.'),
  certFilename: textSetting('', 'Certificate that NATS asks of its clients.'),
  keyFilename: textSetting('', 'Key of that certificate.'),
});

export type NatsConfig = v.InferOutput<typeof natsSettings>;
