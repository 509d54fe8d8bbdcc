import { MINUTE_MS, type Resource } from '../../script.js';
import { assume, exceeds, matches, MIB, through, unordered, type Copy } from '../copy.js';
import { DURATIONS, kindName, type Kind, type Model } from '../model.js';

const CLIENTS = ['amqp', 'amqp', 'amqp10', 'stomp'] as const;
const channel = ({ name }: Resource): string => `amqp.default.${name}`;
const isExchange = (name: string): boolean => kindName(name) === 'amqp-exchange';
const toMs = (minutes: number | undefined): number | undefined => minutes && minutes * MINUTE_MS;

/** The queue with the smaller of its own limits and the policy's. */
export function withPolicy(queue: Resource, model: Model): Resource {
  const [policy] = model.all('amqp-policy');
  if (policy === undefined || kindName(queue.name) !== 'amqp-queue') return queue;
  const least = (a?: number, b?: number) => (a === undefined || b === undefined ? (a ?? b) : Math.min(a, b));
  return {
    ...queue,
    maxLength: least(queue.maxLength, policy.maxLength),
    ttlMinutes: least(queue.ttlMinutes, policy.ttlMinutes),
  };
}

function isBound(exchange: Resource, binding: Resource, copy: Copy): boolean {
  if (exchange.type === 'headers') return matches(binding.filter, copy);
  if (exchange.type !== 'direct' && exchange.type !== 'topic') return true;
  return (binding.key ?? '') === (copy.key ?? '') || (exchange.type === 'topic' && binding.key === '#');
}

/** The queues, routes and shovels that a message reaches, each once. */
function destinations(self: Resource, copy: Copy, model: Model, path: readonly Resource[] = []): Resource[] {
  if (path.includes(self)) {
    assume(
      path.at(-1) === self || path.every(({ to }) => to === undefined),
      'no cycle decides about an alternate exchange',
    );
    return [];
  }
  if (!isExchange(self.name)) return [self];
  const next = model.movers(self).flatMap((link) => {
    if (kindName(link.name) !== 'route' && !isBound(self, link, copy)) return [];
    return kindName(link.name) === 'amqp-binding' ? model.get(link.to) : link;
  });
  const follow = (one: Resource): Resource[] => destinations(one, copy, model, [...path, self]);
  const reached = [...new Set(next.flatMap(follow))];
  return reached.length === 0 && model.has(self.to) ? follow(model.get(self.to)) : reached;
}

function leadsTo(start: string, goal: string, model: Model): boolean {
  const reached = new Set<string | undefined>([start]);
  for (const name of reached)
    if (model.has(name))
      for (const { to } of [model.get(name), ...model.movers(model.get(name))]) reached.add(to);
  return reached.has(goal);
}

export function isFull(queue: Resource, model: Model): boolean {
  return model.copies(queue).length >= (withPolicy(queue, model).maxLength ?? Infinity);
}

function enqueue(queue: Resource, copy: Copy, model: Model): void {
  const self = withPolicy(queue, model);
  // RabbitMQ ends a cycle of dead letters in which no client has rejected the message.
  if (copy.diedIn?.includes(self.name)) return;
  assume(self.maxLength === undefined || (!copy.mayRepeat && !copy.delayMinutes), 'the length is known');
  const wasFull = isFull(self, model);
  model.store(self, copy);
  if (!wasFull) return;
  const [head, ...rest] = model.copies(self) as [Copy, ...Copy[]];
  assume(!self.rejectsWhenFull, 'only a direct sender meets a full queue that rejects');
  assume(
    model.during !== 'jump' && model.movers(self).length === 0,
    'nothing leaves a queue while it overflows',
  );
  assume(
    head.deliveries === 0 && rest.every((one) => one.deliveries === 0 && model.isInOrder(head, one)),
    'the oldest is known',
  );
  model.copies(self).shift();
  model.deadLetter(self, head, 'length');
}

export const amqpRefuses = (_self: Resource, copy: Copy): boolean => exceeds(copy, MIB, 'body');

export const AMQP_KINDS: Readonly<Record<string, Kind>> = {
  'amqp-queue': {
    protocol: 'amqp',
    role: 'queue',
    senders: CLIENTS,
    receivers: CLIENTS,
    bytesMax: MIB,
    declaredAt: 'connectors.amqp.queues',
    outlives: ['deadLetter'],
    generate: (dice) => ({
      ...dice.pick([
        {},
        { type: 'priority' },
        { type: 'quorum', maxDeliveries: dice.pick([1, 2, undefined]) },
      ]),
      ...dice.maybe({ maxLength: 3 }, { maxLength: 3, rejectsWhenFull: true }, { idleMinutes: 15 }),
      ttlMinutes: dice.maybe(...DURATIONS),
      deadLetter: dice.maybeSome('amqp-exchange', 'amqp-queue'),
    }),
    channel,
    define: (self) => ({
      name: self.name,
      arguments: {
        'x-queue-type': self.type === 'quorum' ? 'quorum' : 'classic',
        'x-max-priority': self.type === 'priority' ? 5 : undefined,
        'x-delivery-limit': self.maxDeliveries && self.maxDeliveries - 1,
        'x-max-length': self.maxLength,
        'x-overflow': self.rejectsWhenFull && 'reject-publish',
        'x-message-ttl': toMs(self.ttlMinutes),
        'x-expires': toMs(self.idleMinutes),
        ...(self.deadLetter && {
          'x-dead-letter-exchange': isExchange(self.deadLetter) ? self.deadLetter : '',
          'x-dead-letter-routing-key': isExchange(self.deadLetter) ? 'k1' : self.deadLetter,
        }),
      },
    }),
    check(self, model) {
      const { maxLength } = withPolicy(self, model);
      assume(
        self.type === 'quorum' || self.maxDeliveries === undefined,
        'only quorum queues count deliveries',
      );
      assume(
        self.type !== 'quorum' || !self.rejectsWhenFull,
        'the limit is exact, unlike that of a quorum queue',
      );
      if (maxLength === undefined) return;
      assume(
        model.copies(self).length <= maxLength && model.ready(self).length === model.copies(self).length,
        'a new limit is met',
      );
    },
    refuses(self, copy, model) {
      if (!isFull(self, model)) return amqpRefuses(self, copy);
      assume(copy.hops === 0 && model.movers(self).length === 0, 'no route has a full queue as an end');
      return self.rejectsWhenFull === true || amqpRefuses(self, copy);
    },
    accept: enqueue,
    deadLetter(self, copy, model, death) {
      if (!model.has(self.deadLetter)) return;
      assume(
        copy.hops === 0 || copy.key === undefined || model.all('route').length < 2,
        'a message has one key',
      );
      const diedIn = death === 'rejected' ? [] : [...(copy.diedIn ?? []), self.name];
      const key = isExchange(self.deadLetter) ? 'k1' : undefined;
      model.publish(self.deadLetter, { ...copy, diedIn, key, hasAddedAttributes: true });
    },
  },

  'amqp-stream': {
    protocol: 'amqp',
    role: 'log',
    senders: ['amqp', 'amqp10'],
    receivers: ['amqp'],
    bytesMax: MIB,
    declaredAt: 'connectors.amqp.queues',
    generate: () => ({}),
    channel,
    define: ({ name }) => ({ name, arguments: { 'x-queue-type': 'stream' } }),
    refuses: amqpRefuses,
    accept(self, copy, model) {
      assume(!copy.delayMinutes && !copy.ttlMinutes, 'messages of a stream have no timers');
      model.store(self, copy);
    },
  },

  // `to` is its alternate exchange.
  'amqp-exchange': {
    protocol: 'amqp',
    role: 'topic',
    senders: CLIENTS,
    bytesMax: MIB,
    declaredAt: 'connectors.amqp.exchanges',
    outlives: ['to'],
    generate: (dice) => ({
      type: dice.pick([undefined, 'direct', 'topic', 'headers', 'x-delayed-message', 'x-consistent-hash']),
      to: dice.maybeSome('amqp-exchange'),
    }),
    channel,
    define: ({ name, type = 'fanout', to }) => ({
      name,
      type,
      arguments: {
        'alternate-exchange': to,
        'x-delayed-type': type === 'x-delayed-message' ? 'fanout' : undefined,
      },
    }),
    check: (self, model) =>
      assume(self.type !== 'x-consistent-hash' || model.movers(self).length < 2, 'a hash has one choice'),
    refuses: amqpRefuses,
    accept(self, copy, model) {
      const reached = destinations(self, copy, model);
      if (reached.length === 0 && copy.delayMinutes && self.type === 'x-delayed-message')
        model.store(self, copy);
      for (const one of reached) {
        const kind = model.kind(one.name);
        if (kind.offer) kind.offer(one, copy, model);
        else model.publish(one.name, copy);
      }
    },
    run(self, model) {
      for (const due of model.take(self)) this.accept!(self, due, model);
    },
  },

  'amqp-binding': {
    protocol: 'amqp',
    role: 'link',
    declaredAt: 'connectors.amqp.bindings',
    goesWith: ['from', 'to'],
    generate: (dice) => ({
      from: dice.some('amqp-exchange'),
      to: dice.some('amqp-queue', 'amqp-queue', 'amqp-queue', 'amqp-stream', 'amqp-exchange'),
      key: dice.pick(['k1', 'k1', '#', undefined]),
      filter: dice.maybe('red'),
    }),
    define: ({ from, to, key = '', filter }, model) => ({
      source: from,
      destination: to,
      destinationType: isExchange(to!) ? 'exchange' : 'queue',
      routingKey: model.get(from).type === 'x-consistent-hash' ? '1' : key,
      arguments: filter && { colour: 'red' },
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
    }),
    define: ({ from, to }) => ({
      ...(isExchange(from!) ? { 'src-exchange': from, 'src-exchange-key': '' } : { 'src-queue': from }),
      ...(isExchange(to!) ? { 'dest-exchange': to, 'dest-exchange-key': 'k1' } : { 'dest-queue': to }),
      'reconnect-delay': 0.01,
    }),
    check(self, model) {
      const source = model.get(self.from);
      assume(!leadsTo(self.to!, self.from!, model), 'no shovel waits because it is part of a circle');
      assume(source.type !== 'x-consistent-hash', 'the source fits');
      assume(!model.get(self.to).idleMinutes, 'the target stays');
      assume(!isExchange(source.name) || self.type === undefined, 'a remote shovel reads a queue');
    },
    // A shovel is a client with a queue of its own.
    offer: (self, copy, model) => model.store(self, model.arrive(copy)),
    run(self, model) {
      if (self.type === 'remote' && model.isTargetDown) return;
      const source = isExchange(self.from!) ? self : model.get(self.from);
      for (const copy of model.take(source)) {
        assume(model.during !== 'crash' || !source.maxDeliveries, 'a crash uses up no delivery limit');
        assume(
          !copy.ttlMinutes && (copy.hops === 0 || copy.key === undefined),
          'a shovelled message has no timer and one key',
        );
        const key = isExchange(self.to!) ? 'k1' : undefined;
        const moved = { ...model.atLeastOnce(through(copy, self.name)), key, diedIn: undefined };
        model.visibly(() => model.publish(self.to!, moved.mayRepeat ? unordered(moved) : moved));
      }
    },
  },
};
