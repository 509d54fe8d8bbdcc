import { toBytes, type Resource } from '../../script.ts';
import { assume, exceeds, firstOf, isRouted, matches, MIB, through, unordered, type Copy } from '../copy.ts';
import { DURATIONS, kindName, type Kind, type Model } from '../model.ts';
import {
  expireAtHead,
  hasQuorumPriorities,
  inPriority,
  isSince,
  quorumPriorityOf,
  rankTwoPriorities,
} from '../rabbitmq.ts';
import {
  definedBy,
  generateQueue,
  holdsDeadLetters,
  isExchange,
  PRIORITY_MAX,
  queueKeys,
} from './amqp-definitions.ts';

const CLIENTS = ['amqp', 'amqp', 'amqp10', 'stomp'] as const;
const channel = ({ name }: Resource): string => `amqp.default.${name}`;

/** The queue with the smaller of its own limits and the policy's. */
export function withPolicy(queue: Resource, model: Model): Resource {
  const [policy] = model.all('amqp-policy');
  if (policy === undefined || kindName(queue.name) !== 'amqp-queue') return queue;
  // Only the policy with the highest priority applies.
  if (model.kind(queue.name).policy!(queue)) return queue;
  const least = (a?: number, b?: number) => (a === undefined || b === undefined ? (a ?? b) : Math.min(a, b));
  return {
    ...queue,
    maxLength: least(queue.maxLength, policy.maxLength),
    ttlMinutes: least(queue.ttlMinutes, policy.ttlMinutes),
  };
}

function matchesWords([first, ...pattern]: readonly string[], words: readonly string[]): boolean {
  if (first === undefined) return words.length === 0;
  if (first === '#') return [...words, ''].some((_, i) => matchesWords(pattern, words.slice(i)));
  return words.length > 0 && (first === '*' || first === words[0]) && matchesWords(pattern, words.slice(1));
}

function isBound(exchange: Resource, binding: Resource, copy: Copy): boolean {
  if (exchange.type === 'headers') return matches(binding.filter, copy);
  if (exchange.type !== 'direct' && exchange.type !== 'topic') return true;
  if (exchange.type === 'direct') return (binding.key ?? '') === (copy.key ?? '');
  return matchesWords((binding.key ?? '').split('.'), (copy.key ?? '').split('.'));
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
  const isUnrouted = (isSince(model, 3.13) ? next : reached).length === 0;
  return isUnrouted && model.has(self.to) ? follow(model.get(self.to)) : reached;
}

export function isFull(queue: Resource, model: Model): boolean {
  return model.copies(queue).length >= (withPolicy(queue, model).maxLength ?? Infinity);
}

export function isOverLimit(queue: Resource, model: Model): boolean {
  const { maxLength = Infinity, maxBytes } = withPolicy(queue, model);
  const copies = model.copies(queue);
  return (
    copies.length > maxLength ||
    (maxBytes !== undefined && copies.reduce((sum, { body }) => sum + toBytes(body).length, 0) > maxBytes)
  );
}

/** A message's group in a queue with ordered groups. Undefined if it waits for no other. */
export function groupOf({ groups, groupsByColour }: Resource, copy: Copy): string | undefined {
  if (groups !== 'ordered') return undefined;
  assume(
    groupsByColour === true && copy.protocols.length === 1 && !copy.isAliased && !copy.envelopes,
    'the groups are known',
  );
  return colourOf(copy);
}

const colourOf = ({ attributes }: Copy) => attributes?.findLast(([name]) => name === 'colour')?.[1];

/** Only a group keeps its order. The messages of a lane have one routing key. */
function inGroups({ groups, groupsByColour }: Resource, copy: Copy): Copy {
  if (groups === 'fair' || (groupsByColour && colourOf(copy) === undefined)) return unordered(copy);
  return groupsByColour ? through(copy, colourOf(copy)) : through(copy, copy.key);
}

function priorityOf(self: Resource, copy: Copy, model: Model): number | undefined {
  const { type, groups } = self;
  const { priority, protocols, isAliased } = copy;
  if (groups !== undefined) return undefined;
  if (hasQuorumPriorities(self, model)) return quorumPriorityOf(copy, model);
  if (type !== 'priority') return 0;
  assume(!isAliased, 'no alias sends to a queue with priorities');
  // On its way through other protocols, a priority may have been kept or left out.
  if (priority === undefined && protocols.slice(0, -1).includes('amqp')) return undefined;
  return Math.min(Number(priority ?? 0), PRIORITY_MAX);
}

function enqueue(queue: Resource, copy: Copy, model: Model): void {
  const self = withPolicy(queue, model);
  // RabbitMQ ends a cycle of dead letters in which no client has rejected the message.
  if (copy.diedIn?.includes(self.name)) return;
  assume(
    !(self.maxLength ?? self.maxBytes) || (!copy.mayRepeat && !copy.delayMinutes),
    'the length is known',
  );
  assume(!self.maxBytes || !copy.envelopes, 'the size is known');
  const hasPriorities = self.type === 'priority' || hasQuorumPriorities(self, model);
  const ordered = hasPriorities ? inPriority(copy, priorityOf(self, copy, model)) : copy;
  model.store(self, self.groups ? inGroups(self, copy) : ordered);
  rankTwoPriorities(self, model);
  while (isOverLimit(self, model)) {
    assume(!self.rejectsWhenFull, 'only a direct sender meets a full queue that rejects');
    assume(
      !isRouted(copy) || !model.all('route').some(({ to }) => to === self.name),
      'no route waits for room',
    );
    assume(
      model.during !== 'jump' && model.movers(self).length === 0,
      'nothing leaves a queue while it overflows',
    );
    const [head] = firstOf(model.copies(self), 1) as [Copy];
    assume(
      head.step !== model.step || head.lane !== undefined,
      'no later message of this step can be the oldest',
    );
    assume(!self.maxBytes || !hasPriorities, 'the order of arrival does not decide');
    model.copies(self).splice(model.copies(self).indexOf(head), 1);
    model.deadLetter(self, head, 'length');
  }
}

/** Passes on the held dead letters that have a queue now. */
function releaseDeadLetters(self: Resource, model: Model): void {
  if (!model.has(self.deadLetter)) return;
  for (const copy of model.copies(self).filter(({ heldAs }) => heldAs)) {
    const reached = destinations(model.get(self.deadLetter), copy.heldAs!, model);
    if (reached.length === 0) continue;
    assume(
      !reached.some(({ name }) => copy.heldAs!.diedIn!.includes(name)),
      'no dead letter is held for ever',
    );
    model.copies(self).splice(model.copies(self).indexOf(copy), 1);
    model.publish(self.deadLetter, copy.heldAs!);
  }
}

function assumeOnlyBound(self: Resource, model: Model): void {
  const users = model.all().filter(({ from, to }) => from === self.name || to === self.name);
  assume(
    users.every(({ name }) => /binding|exchange/.test(name)),
    'no route, shovel or alias depends on it',
  );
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
    generate: generateQueue,
    channel,
    ...definedBy(queueKeys, (self) => ({
      'x-queue-type': self.type === 'quorum' ? 'quorum' : 'classic',
      'x-max-priority': self.type === 'priority' ? PRIORITY_MAX : undefined,
      'x-single-active-consumer': self.hasOneConsumer,
    })),
    priorityOf,
    run(self, model) {
      releaseDeadLetters(self, model);
      rankTwoPriorities(self, model);
      expireAtHead(self, model);
    },
    check(self, model) {
      const { maxLength, maxBytes } = withPolicy(self, model);
      const isShortLived = self.isTransient ?? self.deletesItself;
      if (isShortLived ?? maxBytes) assumeOnlyBound(self, model);
      assume(!isShortLived || self.type !== 'quorum', 'a quorum queue lasts');
      assume(!holdsDeadLetters(self) || !maxLength, 'held dead letters take no room');
      assume(!self.groups || self.type !== 'priority', 'groups have no priorities');
      assume(self.groups !== 'ordered' || !holdsDeadLetters(self), 'no held dead letter blocks a group');
      assume(
        self.groups !== 'ordered' || !self.retryMinutes || model.movers(self).length === 0,
        'no retry blocks a group that a route reads',
      );
      assume(
        self.type === 'quorum' || self.maxDeliveries === undefined,
        'only quorum queues count deliveries',
      );
      assume(
        self.type !== 'quorum' || !self.rejectsWhenFull,
        'the limit is exact, unlike that of a quorum queue',
      );
      if (!maxLength && !maxBytes) return;
      assume(
        !isOverLimit(self, model) && model.ready(self).length === model.copies(self).length,
        'a new limit is met',
      );
    },
    refuses(self, copy, model) {
      if (!isFull(self, model)) return amqpRefuses(self, copy);
      assume(copy.hops === 0 && model.movers(self).length === 0, 'no route has a full queue as an end');
      return self.rejectsWhenFull === true || amqpRefuses(self, copy);
    },
    onRefused(self, copy, model) {
      if (!self.keepsRefused || amqpRefuses(self, copy)) return;
      assume(model.during !== 'crash' && !copy.delayMinutes, 'an unconfirmed dead letter is stored at once');
      model.deadLetter(self, copy, 'length');
    },
    accept: enqueue,
    deadLetter(self, copy, model, death) {
      if (!model.has(self.deadLetter) && !holdsDeadLetters(self)) return;
      assume(
        copy.hops === 0 || copy.key === undefined || model.all('route').length < 2,
        'a message has one key',
      );
      const diedIn = death === 'rejected' ? [] : [...(copy.diedIn ?? []), self.name];
      const given = isExchange(self.deadLetter!) ? (self.deadLetterKey ?? 'k1') : undefined;
      assume(
        given !== 'own' ||
          (copy.key !== undefined &&
            copy.protocols.length === 1 &&
            copy.hops === 0 &&
            !copy.key.includes('_')),
        'its routing key is known',
      );
      const dead = { ...copy, diedIn, key: given === 'own' ? copy.key : given, hasAddedAttributes: true };
      if (holdsDeadLetters(self)) model.copies(self).push({ ...copy, dueAt: Infinity, heldAs: dead });
      else model.publish(self.deadLetter!, dead);
    },
  },

  'amqp-stream': {
    protocol: 'amqp',
    role: 'log',
    senders: ['amqp', 'amqp10'],
    receivers: ['amqp'],
    bytesMax: MIB,
    declaredAt: 'connectors.amqp.queues',
    generate: (dice) => ({ ttlMinutes: dice.maybe(...DURATIONS), usesPolicy: dice.maybe(true) }),
    channel,
    ...definedBy(
      ({ ttlMinutes }) => ({ 'max-age': ttlMinutes && `${ttlMinutes}m` }),
      () => ({ 'x-queue-type': 'stream' }),
    ),
    priorityOf,
    run: (self, model) => model.applyRetention(self),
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
      type: dice.pick([
        undefined,
        'direct',
        'topic',
        'topic',
        'headers',
        'x-delayed-message',
        'x-consistent-hash',
      ]),
      to: dice.maybeSome('amqp-exchange'),
      usesPolicy: dice.maybe(true),
      ...(dice.maybe(true) &&
        dice.pick([{}, { isTransient: true }, { deletesItself: true }, { isDisabled: true }])),
    }),
    channel,
    ...definedBy(
      ({ to }) => ({ 'alternate-exchange': to }),
      ({ type }) => ({ 'x-delayed-type': type === 'x-delayed-message' ? 'fanout' : undefined }),
    ),
    check(self, model) {
      assume(self.type !== 'x-consistent-hash' || model.movers(self).length < 2, 'a hash has one choice');
      if (self.isTransient ?? self.deletesItself ?? self.isDisabled) assumeOnlyBound(self, model);
    },
    refuses: (self, copy) => self.isDisabled === true || amqpRefuses(self, copy),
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
      if (model.movers(self).length > 0) model.notes(self).set('bound', []);
      else if (self.deletesItself && model.notes(self).has('bound')) {
        assume(model.arrivals.restartedIn !== model.step, 'no restart removes the last binding');
        model.moves++;
        model.vanish(self);
      }
    },
  },
};
