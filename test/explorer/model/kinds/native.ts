import type { Resource } from '../../script.js';
import { assume, isEmpty, type Copy } from '../copy.js';
import type { Kind } from '../model.js';

export function nativeRefuses(_self: Resource, copy: Copy): boolean {
  assume(copy.hops > 0 || !isEmpty(copy), 'a native sender has a body');
  return false;
}

const CHANNEL = {
  protocol: 'native',
  senders: ['native', 'native', 'admin'],
  generate: () => ({}),
  channel: ({ name }) => name,
  define: ({ name }) => ({ name }),
  refuses: nativeRefuses,
} satisfies Partial<Kind>;

export const NATIVE_KINDS: Readonly<Record<string, Kind>> = {
  'native-queue': { ...CHANNEL, role: 'queue', receivers: ['native'], declaredAt: 'connectors.native.queues' },
  'native-log': { ...CHANNEL, role: 'log', receivers: ['native'], declaredAt: 'connectors.native.logs' },

  // The first send creates it. Its name may begin like those of a protocol that is newer than the native API.
  'implicit-queue': {
    protocol: 'native',
    role: 'queue',
    senders: ['native', 'admin'],
    receivers: ['native'],
    refuses: nativeRefuses,
    generate: (dice) => ({ type: dice.pick([undefined, 'mqtt.', 'eventbridge.', 'routes.']) }),
    channel: ({ name, type = '' }) => type + name,
  },
};
