import type { Resource } from '../../script.ts';
import { assume, isEmpty, type Copy } from '../copy.ts';
import type { Kind } from '../model.ts';

export function nativeRefuses(_self: Resource, copy: Copy): boolean {
  assume(copy.hops > 0 || !isEmpty(copy), 'a native sender has a body');
  return false;
}

const CHANNEL = {
  protocol: 'native',
  senders: ['native', 'native', 'admin'],
  priorityOf: () => 0,
  generate: () => ({}),
  channel: ({ name }) => name,
  define: ({ name }) => ({ name }),
  refuses: nativeRefuses,
} satisfies Partial<Kind>;

export const NATIVE_KINDS: Readonly<Record<string, Kind>> = {
  // A native sender puts `maxDeliveries` and `deadLetter` into each message.
  'native-queue': {
    ...CHANNEL,
    role: 'queue',
    receivers: ['native'],
    declaredAt: 'connectors.native.queues',
    generate: (dice) =>
      dice.maybe(true) ? { maxDeliveries: dice.pick([1, 2, 3]), deadLetter: dice.some('native-queue') } : {},
    check(self, model) {
      const hasOtherSources = model
        .all()
        .some(({ to, deadLetter }) => to === self.name || deadLetter === self.name);
      assume(!self.maxDeliveries || !hasOtherSources, 'every message has the limit');
    },
    deadLetter(self, copy, model, death) {
      if (death === 'expired' || self.deadLetter === undefined) return;
      assume(copy.expiresAt === Infinity, 'a dead letter does not expire');
      model.publish(self.deadLetter, copy);
    },
  },
  'native-log': { ...CHANNEL, role: 'log', receivers: ['native'], declaredAt: 'connectors.native.logs' },

  // The first send creates it. Its name may begin like those of a protocol that is newer than the native API.
  'implicit-queue': {
    protocol: 'native',
    role: 'queue',
    senders: ['native', 'admin'],
    receivers: ['native'],
    priorityOf: () => 0,
    refuses: nativeRefuses,
    generate: (dice) => ({ type: dice.pick([undefined, 'mqtt.', 'eventbridge.', 'routes.']) }),
    channel: ({ name, type = '' }) => type + name,
  },
};
