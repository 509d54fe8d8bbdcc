import { native } from '../../support/uniform-clients/native.ts';
import { using } from './client.ts';
import type { Driver } from './driver.ts';
import { beginLargeCall, postNested } from './raw.ts';

export const nativeDriver: Driver = {
  ...using(native),
  name: 'native',
  connector: 'native',
  kind: 'native-queue',
  type: 'queue',
  declare: (name) => ({ connectors: { native: { queues: [name] } } }),
  errors: {
    unauthenticated: /^16 UNAUTHENTICATED/,
    forbidden: /denied|not allowed|forbidden/i,
    unavailable: /UNAVAILABLE|injected/i,
    tooLarge: /^3 INVALID_ARGUMENT/,
  },
  createsOnSend: { exception: 'As in KubeMQ, the first send creates a queue.' },
  tooLarge: { bytes: 128 * 1024, settings: { GRPC_BODY_LIMIT: '4096' } },
  largeRequest: {
    begin: (port) => beginLargeCall(port, '/kubemq.kubemq/SendQueueMessage'),
    refusal: /^grpc-status 16$/,
  },
  nesting: {
    send: (portOf, depth) => postNested(portOf('native-rest'), '/queue/send', depth),
    refusal: /nest|deep/i,
  },
  connectionsVariable: { exception: 'The limit is fixed at 10,000 for each port.' },
  addressVariable: { exception: "KubeMQ's clients have no common variable for the address." },
  leaseMs: { exception: 'A transaction stays with its stream until that closes.' },
};
