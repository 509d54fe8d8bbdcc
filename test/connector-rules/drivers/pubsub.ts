import { pubSub, topicOf } from '../../support/uniform-clients/pubsub.ts';
import { LEASE_MS, using } from './client.ts';
import type { Driver } from './driver.ts';
import { beginLargeCall, postNested } from './raw.ts';

export const pubSubDriver: Driver = {
  ...using(pubSub),
  name: 'Pub/Sub',
  connector: 'gcp',
  kind: 'pubsub-subscription',
  type: 'Pub/Sub subscription',
  entryOf: (name) => `gcp.${name}`,
  declare: (name) => ({ connectors: { pubSub: { topics: [name], subscriptions: [{ name, topic: name }] } } }),
  errors: {
    unauthenticated: /^16 UNAUTHENTICATED/,
    forbidden: /^7 PERMISSION_DENIED/,
    unavailable: /^14 UNAVAILABLE/,
    tooLarge: /^3 INVALID_ARGUMENT.*\b4096\b/,
  },
  tooLarge: { bytes: 4097, settings: { CONNECTORS_PUB_SUB_MAX_MESSAGE_BYTES: '4096' } },
  largeRequest: {
    begin: (port) => beginLargeCall(port, '/google.pubsub.v1.Publisher/Publish'),
    refusal: /^grpc-status 16$/,
  },
  nesting: {
    send: (portOf, depth) => postNested(portOf('gcp'), `/v1/${topicOf('nested')}:publish`, depth),
    refusal: /nest|deep/i,
  },
  connectionsVariable: { exception: 'The limit is fixed at 10,000 for each port.' },
  addressVariable: 'PUBSUB_EMULATOR_HOST',
  leaseMs: LEASE_MS,
  unmatchedEvent: 'filtered',
};
