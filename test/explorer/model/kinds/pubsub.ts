import type { Resource } from '../../script.js';
import { assume, exceeds, isEmpty, matches, MIB, through, unordered, type Copy } from '../copy.js';
import type { Kind } from '../model.js';

const DELIVERIES_MIN = 5;

const inKeyOrder = (self: Resource, copy: Copy): Copy =>
  self.isGrouped && copy.key ? through(copy, copy.key) : unordered(copy);

export const PUBSUB_KINDS: Readonly<Record<string, Kind>> = {
  'pubsub-topic': {
    protocol: 'pubsub',
    role: 'topic',
    senders: ['pubsub'],
    bytesMax: MIB,
    declaredAt: 'connectors.pubSub.topics',
    generate: () => ({}),
    channel: ({ name }) => `gcp.${name}`,
    define: ({ name }) => ({ name }),
    refuses(_self, copy) {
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
    generate: (dice) => ({ from: dice.some('pubsub-topic'), isGrouped: dice.maybe(true) }),
    define: ({ name, from, isGrouped }) => ({
      name,
      topic: from,
      ackDeadlineSeconds: 300,
      enableMessageOrdering: isGrouped,
    }),
    offer(self, copy, model) {
      assume(model.during !== 'crash', 'no lease of a push outlasts a crash');
      model.store(self, { ...inKeyOrder(self, copy), attributes: [] });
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
        maxDeliveries: deadLetter === undefined ? undefined : DELIVERIES_MIN,
        type: dice.maybe('exactly-once'),
        filter: dice.maybe('red'),
        isGrouped: deadLetter === undefined ? dice.pick([true, undefined]) : undefined,
        ttlMinutes: dice.maybe(15),
      };
    },
    channel: ({ name }) => `gcp.sub.${name}`,
    define: (self) => ({
      name: self.name,
      topic: self.from,
      ackDeadlineSeconds: 300,
      filter: self.filter && 'attributes.colour = "red"',
      enableMessageOrdering: self.isGrouped,
      retainAckedMessages: self.keepsAcked,
      expirationPolicy: self.idleMinutes && { ttl: `${self.idleMinutes * 60}s` },
      enableExactlyOnceDelivery: self.type === 'exactly-once',
      messageRetentionDuration: self.ttlMinutes && `${self.ttlMinutes * 60}s`,
      deadLetterPolicy: self.deadLetter && {
        deadLetterTopic: `projects/polymq/topics/${self.deadLetter}`,
        maxDeliveryAttempts: self.maxDeliveries,
      },
    }),
    check(self) {
      assume(
        (self.deadLetter === undefined) === (self.maxDeliveries === undefined),
        'a dead-letter policy is whole',
      );
      assume(self.deadLetter !== self.from, 'dead letters go to another topic');
    },
    offer(self, copy, model) {
      if (!matches(self.filter, copy)) return;
      model.store(self, inKeyOrder(self, copy));
      for (const list of model.notes(self).values()) list.push(model.copies(self).at(-1)!);
    },
    onPut(self, old, model) {
      if (old === undefined) model.notes(self).set('start', []);
    },
    deadLetter(self, copy, model, death) {
      if (death !== 'expired') model.publish(self.deadLetter!, { ...copy, hasAddedAttributes: true });
    },
  },
};
