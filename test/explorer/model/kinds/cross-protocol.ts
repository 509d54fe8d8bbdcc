import type { Resource } from '../../script.js';
import { asDeadLetter, assume, convert, matches, through, unordered, type Copy } from '../copy.js';
import { kindName, type Kind, type Model } from '../model.js';
import { amqpRefuses } from './amqp.js';
import { sqsRefuses } from './aws.js';
import { nativeRefuses } from './native.js';

const HOPS_MAX = 16;

const canBeEnd = (kind: Kind): boolean =>
  kind.role !== 'alias' && kind.channel !== undefined && (kind.define !== undefined || kind.role === 'topic');

/** Where a route's backlog is: in its source if that is a queue, and otherwise with the route. */
export function backlogHolder(route: Resource, model: Model): Resource {
  return model.kind(route.from!).role === 'queue' ? model.get(route.from) : route;
}

/** The route's name in the broker. */
export function routeName({ name, from, to, type }: Resource, model: Model): string {
  return type === 'unnamed' ? `${model.channel(from!)}-to-${model.channel(to!)}` : name;
}

function move(route: Resource, copy: Copy, model: Model): void {
  const target = model.get(route.to);
  const { protocol } = model.kind(target.name);
  assume(
    !copy.hasAddedAttributes || protocol !== 'aws',
    'attributes that the model does not list do not decide',
  );
  const isCopied = model.kind(route.from!).role !== 'queue';
  const isDirect = copy.copiedBetween?.at(-1) === route.from && copy.diedIn === undefined;
  const topics = isDirect ? copy.copiedBetween! : [route.from!];
  // The target has had this message, so it would be an echo. The limit on hops comes first.
  if (isCopied && topics.includes(target.name) && copy.hops < HOPS_MAX) return;
  const key = route.key ?? copy.key;
  const hasSessions = model
    .all('servicebus-subscription')
    .some((one) => one.from === target.name && one.isGrouped);
  const moved: Copy = {
    ...through(through(convert(copy, protocol), route.name), copy.key),
    key: target.isGrouped || hasSessions ? key || route.name : key,
    // A FIFO target gets a deduplication id of the route's own.
    ...(protocol === 'aws' && { id: undefined }),
    copiedBetween: isCopied ? [...topics, target.name] : undefined,
    hops: copy.hops + 1,
    diedIn: undefined,
    forwards: undefined,
  };
  if (copy.hops < HOPS_MAX && !model.refuses(target.name, moved)) model.publish(target.name, moved);
  else
    model.store(model.get(model.childOf(route)), {
      ...asDeadLetter(convert(copy, 'native')),
      hops: moved.hops,
    });
}

const ALIAS = {
  role: 'alias',
  generate: (dice) => ({
    to: dice.some('sqs-queue', 'amqp-queue', 'native-queue', 'servicebus-queue', 'pubsub-subscription'),
  }),
  check(self, model) {
    const real = model.get(self.to);
    assume(model.kind(real.name).protocol !== model.kind(self.name).protocol, 'an alias joins two protocols');
    assume(
      !real.isGrouped && !real.idleMinutes && !real.maxLength && !real.delayMinutes && !real.to,
      'the real queue is plain',
    );
  },
  accept(self, copy, model) {
    assume(!copy.ttlMinutes && !copy.delayMinutes, 'a message through an alias has no timers');
    assume(model.all('amqp-policy').length === 0, 'no policy applies');
    model.store(model.get(self.to), { ...copy, isAliased: true });
  },
} satisfies Partial<Kind>;

export const CROSS_PROTOCOL_KINDS: Readonly<Record<string, Kind>> = {
  route: {
    protocol: 'native',
    role: 'link',
    child: 'route-dead-letters',
    declaredAt: 'routes',
    editable: ['to', 'isWide'],
    outlives: ['to'],
    generate(dice) {
      const from = dice.any((kind) => canBeEnd(kind) && kind.receivers?.[0] !== 'admin');
      return {
        from,
        to: dice.any((kind) => canBeEnd(kind) && kind.senders !== undefined),
        isWide: kindName(from) === 'mqtt-topic' ? dice.pick([true, undefined]) : undefined,
        ...dice.maybe({ filter: 'red' }, { key: 'k1' }, { type: 'unnamed' }),
      };
    },
    define: (self, model) => ({
      name: self.type === 'unnamed' ? undefined : self.name,
      from: self.isWide ? `mqtt.${self.from!}/#` : model.channel(self.from!),
      to: model.channel(self.to!),
      key: self.key,
      filter: self.filter && { attributes: { colour: 'red' } },
    }),
    check(self, model) {
      const name = routeName(self, model);
      assume(self.from !== self.to, 'a route does not lead to its source');
      assume(!self.isWide || kindName(self.from!) === 'mqtt-topic', 'only an MQTT filter is wide');
      assume(
        /^[\w.-]+$/.test(name) &&
          model.all('route').filter((one) => routeName(one, model) === name).length === 1,
        'its name is known',
      );
    },
    offer(self, copy, model) {
      const got = convert(copy, model.kind(self.from!).protocol);
      model.store(self, got);
    },
    run(self, model) {
      const holder = backlogHolder(self, model);
      for (const copy of model.copies(holder))
        assume(
          !copy.ttlMinutes && !copy.isAliased,
          'a routed message has no expiry, and no tags of an alias',
        );
      if (!model.has(self.to)) {
        model.update(holder, () => ({ deliveries: undefined }));
        return;
      }
      for (const copy of model.take(holder)) {
        if (!matches(self.filter, copy)) continue;
        // A log's backlog does not show a record that the route has yet to read.
        if (model.kind(self.from!).role === 'log') model.visibly(() => move(self, copy, model));
        else move(self, copy, model);
      }
    },
  },

  'route-dead-letters': {
    protocol: 'native',
    role: 'queue',
    receivers: ['native'],
    goesWith: ['from'],
    channel: ({ from }, model) => `routes.${routeName(model.get(from), model)}.dead-letters`,
  },

  'native-alias': {
    ...ALIAS,
    protocol: 'native',
    senders: ['native'],
    receivers: ['native'],
    channel: ({ name }) => name,
    refuses: nativeRefuses,
  },
  'sqs-alias': {
    ...ALIAS,
    protocol: 'aws',
    senders: ['sqs'],
    receivers: ['sqs'],
    channel: ({ name }) => `sqs.${name}`,
    define: ({ name }) => ({ name }),
    refuses: sqsRefuses,
  },
  'pubsub-alias': {
    ...ALIAS,
    protocol: 'pubsub',
    receivers: ['pubsub'],
    generate: (dice) => ({ ...ALIAS.generate(dice), from: dice.some('pubsub-topic') }),
    channel: ({ name }) => `gcp.sub.${name}`,
    define: ({ name, from }) => ({ name, topic: from, ackDeadlineSeconds: 300 }),
    offer: (self, copy, model) => ALIAS.accept(self, unordered(copy), model),
  },
  'amqp-alias': {
    ...ALIAS,
    protocol: 'amqp',
    senders: ['amqp'],
    receivers: ['amqp'],
    channel: ({ name }) => `amqp.default.${name}`,
    define: ({ name }) => ({ name }),
    refuses: amqpRefuses,
  },
};
