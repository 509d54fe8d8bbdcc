/* Bindings, policies and shovels. */
import { assume, through, unordered } from '../copy.ts';
import { FILTERS, filtersIn } from '../filters.ts';
import type { Kind, Model } from '../model.ts';
import { waitsForQuota } from '../quota.ts';
import { isExchange, toMs } from './amqp-definitions.ts';

export const TOPIC_KEYS = ['k1', '#', 'a.*', 'a.#', '*.b.#', 'a.#.c', 'k1.#', '#.c', 'a.*.c', '#.b.#'];
const SHOVELLED_TYPE = 'application/x-shovelled';

function leadsTo(start: string, goal: string, model: Model): boolean {
  const reached = new Set<string | undefined>([start]);
  for (const name of reached)
    if (model.has(name))
      for (const { to } of [model.get(name), ...model.movers(model.get(name))]) reached.add(to);
  return reached.has(goal);
}

export const AMQP_LINK_KINDS: Readonly<Record<string, Kind>> = {
  'amqp-binding': {
    protocol: 'amqp',
    role: 'link',
    declaredAt: 'connectors.amqp.bindings',
    goesWith: ['from', 'to'],
    generate: (dice) => ({
      from: dice.some('amqp-exchange'),
      to: dice.some('amqp-queue', 'amqp-queue', 'amqp-queue', 'amqp-stream', 'amqp-exchange'),
      key: dice.pick(['k1', 'k1', 'k2', '#', undefined, dice.pick(TOPIC_KEYS), dice.pick(TOPIC_KEYS)]),
      filter: dice.pick(filtersIn('headers')),
    }),
    define: ({ from, to, key = '', filter }, model) => ({
      source: from,
      destination: to,
      destinationType: isExchange(to!) ? 'exchange' : 'queue',
      routingKey: model.get(from).type === 'x-consistent-hash' ? '1' : key,
      arguments: filter && FILTERS[filter].headers,
    }),
    check(self, model) {
      const same = model.all('amqp-binding').filter(({ from, to }) => from === self.from && to === self.to);
      assume(same.length === 1, 'two resources are bound once');
    },
  },

  // It applies to every queue.
  'amqp-policy': {
    protocol: 'amqp',
    role: 'link',
    editable: ['maxLength', 'ttlMinutes'],
    generate: (dice) => dice.pick([{ maxLength: 2 }, { maxLength: 4 }, { ttlMinutes: 5 }]),
    define: (self) => ({
      pattern: '.*',
      definition: { 'max-length': self.maxLength, 'message-ttl': toMs(self.ttlMinutes) },
    }),
    check(self, model) {
      assume(
        model.all('amqp-policy').length === 1 && (self.maxLength ?? self.ttlMinutes) !== undefined,
        'there is one policy',
      );
      assume(model.all('amqp-alias').length === 0, 'no policy applies to an alias');
      assume(
        !model.all('amqp-shovel').some(({ from }) => isExchange(from!)),
        "no policy applies to a shovel's queue",
      );
    },
  },

  // A remote shovel reaches both ends through proxies, which the step `network` cuts.
  'amqp-shovel': {
    protocol: 'amqp',
    role: 'link',
    generate: (dice) => ({
      from: dice.some('amqp-queue', 'amqp-queue', 'amqp-exchange'),
      to: dice.some('amqp-queue', 'amqp-queue', 'amqp-exchange'),
      type: dice.pick(['remote', undefined]),
      prefetch: dice.maybe(1, 2),
      transforms: dice.maybe(true),
      acksEarly: dice.maybe(true, undefined),
    }),
    define: ({ name, type, from, to, prefetch, transforms, acksEarly }) => ({
      name,
      value: {
        'src-uri': `amqp://${type ? '<source>' : ''}`,
        'dest-uri': `amqp://${type ? '<target>' : ''}`,
        ...(isExchange(from!) ? { 'src-exchange': from, 'src-exchange-key': '' } : { 'src-queue': from }),
        ...(isExchange(to!) ? { 'dest-exchange': to, 'dest-exchange-key': 'k1' } : { 'dest-queue': to }),
        'src-prefetch-count': prefetch,
        'ack-mode': acksEarly && 'on-publish',
        'dest-publish-properties': transforms && { content_type: SHOVELLED_TYPE },
        'reconnect-delay': 0.01,
      },
    }),
    check(self, model) {
      const source = model.get(self.from);
      assume(!leadsTo(self.to!, self.from!, model), 'no shovel waits because it is part of a circle');
      assume(source.type !== 'x-consistent-hash', 'the source fits');
      assume(
        [source, model.get(self.to)].every((one) => !one.isDisabled && !one.retryMinutes),
        'both ends serve a client at once',
      );
      assume(!self.acksEarly || self.type === undefined, 'no network loses a message');
      assume(!model.get(self.to).idleMinutes, 'the target stays');
      assume(!isExchange(source.name) || self.type === undefined, 'a remote shovel reads a queue');
    },
    // A shovel is a client with a queue of its own.
    offer: (self, copy, model) => model.store(self, model.arrive(copy)),
    run(self, model) {
      const isLocal = self.type !== 'remote';
      if ((!isLocal && model.isTargetDown) || waitsForQuota(model.get(self.to), isLocal, model)) {
        model.update(model.get(self.from), () => ({ deliveries: undefined }));
        return;
      }
      const source = isExchange(self.from!) ? self : model.get(self.from);
      for (const copy of model.take(source)) {
        assume(model.during !== 'crash' || !source.maxDeliveries, 'a crash uses up no delivery limit');
        assume(
          !copy.ttlMinutes && (copy.hops === 0 || copy.key === undefined),
          'a shovelled message has no timer and one key',
        );
        assume(model.during !== 'crash' || !self.acksEarly, 'no crash follows an early acknowledgement');
        const key = isExchange(self.to!) ? 'k1' : undefined;
        const moved = {
          ...model.atLeastOnce(through(copy, self.name)),
          key,
          diedIn: undefined,
          deaths: copy.deaths?.map((one) => ({ ...one, hops: -1 })),
          ...(self.transforms && { contentType: SHOVELLED_TYPE }),
        };
        model.visibly(() => model.publish(self.to!, moved.mayRepeat ? unordered(moved) : moved));
      }
    },
  },
};
