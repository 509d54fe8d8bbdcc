import { DAY_MINUTES, type Resource } from '../../script.ts';
import {
  assume,
  exceeds,
  findAttribute,
  isEmpty,
  isText,
  withAttribute,
  matches,
  MIB,
  through,
  unordered,
  type Copy,
} from '../copy.ts';
import { FILTERS, filtersIn } from '../filters.ts';
import type { Kind } from '../model.ts';

const DELIVERIES_MIN = 5;

const inKeyOrder = (self: Resource, copy: Copy): Copy =>
  self.isGrouped && copy.key ? through(copy, copy.key) : unordered(copy);

/** Messages must not outlive their subscription. */
const retentionOf = (self: Resource): number | undefined => self.ttlMinutes ?? self.idleMinutes;

const udf = (functionName: string, statements: string): object => ({
  javascriptUdf: {
    functionName,
    code: `function ${functionName}(message) { ${statements}; return message; }`,
  },
});
const adding = (name: string): object => ({
  ...udf('add', `message.attributes = { ...message.attributes, ${name}: 'yes' }`),
  disabled: false,
});
const DISABLED = { ...udf('dropAll', 'return null'), disabled: true };

function assumeTransformable({ transforms }: Resource, copy: Copy): void {
  assume(
    !transforms || (/^[#{]/.test(copy.body ?? '') && isText(copy) && !copy.body!.includes('dots>')),
    'a function gets a short text',
  );
}

export const PUBSUB_KINDS: Readonly<Record<string, Kind>> = {
  'pubsub-topic': {
    protocol: 'pubsub',
    role: 'topic',
    senders: ['pubsub'],
    bytesMax: MIB,
    declaredAt: 'connectors.pubSub.topics',
    generate: (dice) => ({ keepsAcked: dice.maybe(true), transforms: dice.maybe(true, undefined) }),
    channel: ({ name }) => `gcp.${name}`,
    define: (self) => ({
      name: self.name,
      schemaSettings: self.hasSchema && { schema: 'projects/polymq/schemas/numbered', encoding: 'JSON' },
      messageRetentionDuration: self.keepsAcked && '604800s',
      messageTransforms: self.transforms && [
        udf('dropBlue', "if (message.attributes?.colour === 'blue') return null"),
        DISABLED,
        adding('published'),
      ],
    }),
    accept(self, given, model) {
      assumeTransformable(self, given);
      assume(!self.transforms || !given.wasDeadLetter, 'no dead letter is transformed');
      if (self.transforms && findAttribute(given, 'colour')?.[1] === 'blue') return;
      const copy = self.transforms ? withAttribute(given, 'published', 'yes') : given;
      const kept = model.notes(self).get('kept') ?? [];
      if (self.keepsAcked) model.notes(self).set('kept', [...kept, copy]);
      model.fanOut(self, copy);
    },
    refuses(self, copy) {
      if (self.hasSchema && !/^\{"n":"#\d+"}$/.test(copy.body ?? '')) return true;
      const isBlank = isEmpty(copy) && !copy.attributes?.length;
      assume(!isBlank || copy.hops === 0, "a route's own attributes do not decide");
      return isBlank || exceeds(copy, MIB, 'all');
    },
  },

  // The requests that the explorer's HTTP server has got are its log.
  'pubsub-push': {
    protocol: 'pubsub',
    role: 'log',
    receivers: ['webhook'],
    generate: (dice) => ({
      from: dice.some('pubsub-topic'),
      isGrouped: dice.maybe(true),
      type: dice.pick(['wrapped', 'headers', undefined]),
      fails: dice.maybe('once'),
    }),
    define: ({ name, from, isGrouped, type }) => ({
      name,
      topic: from,
      ackDeadlineSeconds: 300,
      enableMessageOrdering: isGrouped,
      pushConfig: {
        pushEndpoint: `http://<webhooks>/${name}`,
        noWrapper: type === 'wrapped' ? undefined : { writeMetadata: type === 'headers' },
      },
    }),
    offer(self, copy, model) {
      assume(model.during !== 'crash', 'no lease of a push outlasts a crash');
      model.store(self, {
        ...inKeyOrder(self, copy),
        absent: self.type ? undefined : ['colour'],
        attributes: copy.attributes?.filter(
          ([name]) => self.type === 'wrapped' || (self.type && name === 'colour'),
        ),
      });
    },
  },

  'pubsub-subscription': {
    protocol: 'pubsub',
    role: 'queue',
    receivers: ['pubsub'],
    declaredAt: 'connectors.pubSub.subscriptions',
    generate(dice) {
      const from = dice.some('pubsub-topic');
      const deadLetter = dice.maybeSome('pubsub-topic');
      return {
        from,
        deadLetter,
        maxDeliveries: deadLetter === undefined ? undefined : dice.pick([DELIVERIES_MIN, DELIVERIES_MIN + 1]),
        type: dice.maybe('exactly-once'),
        filter: dice.pick(filtersIn('pubSub')),
        keepsAcked: dice.maybe(true),
        retryMinutes: dice.maybe(5, undefined),
        transforms: dice.maybe(true, undefined),
        idleMinutes: dice.maybe(DAY_MINUTES, undefined),
        isGrouped: deadLetter === undefined ? dice.pick([true, undefined]) : undefined,
        ttlMinutes: dice.maybe(15),
      };
    },
    channel: ({ name }) => `gcp.sub.${name}`,
    define: (self) => ({
      name: self.name,
      topic: self.from,
      ackDeadlineSeconds: 300,
      filter: self.filter && FILTERS[self.filter].pubSub,
      retryPolicy: self.retryMinutes && {
        minimumBackoff: `${Math.min(self.retryMinutes, 10) * 60}s`,
        maximumBackoff: '600s',
      },
      messageTransforms: self.transforms && [DISABLED, adding('delivered')],
      enableMessageOrdering: self.isGrouped,
      retainAckedMessages: self.keepsAcked,
      expirationPolicy: self.idleMinutes && { ttl: `${self.idleMinutes * 60}s` },
      enableExactlyOnceDelivery: self.type === 'exactly-once',
      messageRetentionDuration: retentionOf(self) && `${retentionOf(self)! * 60}s`,
      deadLetterPolicy: self.deadLetter && {
        deadLetterTopic: `projects/polymq/topics/${self.deadLetter}`,
        maxDeliveryAttempts: self.maxDeliveries,
      },
    }),
    check(self, model) {
      assume(
        !self.transforms || !model.all().some(({ from, to }) => from === self.name || to === self.name),
        'only its subscribers see its transform',
      );
      assume(
        (self.deadLetter === undefined) === (self.maxDeliveries === undefined),
        'a dead-letter policy is whole',
      );
      assume(self.deadLetter !== self.from, 'dead letters go to another topic');
    },
    offer(self, copy, model) {
      if (!matches(self.filter, copy)) return;
      assumeTransformable(self, copy);
      model.store({ ...self, ttlMinutes: retentionOf(self) }, inKeyOrder(self, copy));
      for (const list of model.notes(self).values()) list.push(model.copies(self).at(-1)!);
    },
    onPut(self, old, model) {
      if (old !== undefined) return;
      // A topic's retention lets a subscription seek to before its own creation.
      const topic = model.get(self.from);
      const earlier = (model.notes(topic).get('kept') ?? []).filter((copy) => matches(self.filter, copy));
      model.notes(self).set(
        'start',
        earlier.map((copy, i) => ({
          ...inKeyOrder(self, copy),
          rank: undefined,
          serial: i - earlier.length,
          expiresAt: Infinity,
        })),
      );
      if (topic.keepsAcked && (model.usedNames.has(topic.name) || self.transforms))
        model.notes(self).set('unknown', []);
      assume(!topic.keepsAcked || !retentionOf(self), 'one retention applies');
    },
    deadLetter(self, copy, model, death) {
      if (death !== 'expired') model.publish(self.deadLetter!, { ...copy, hasAddedAttributes: true });
    },
  },
};
