import type { Resource } from '../../script.ts';
import { assume, convert, exceeds, MIB, through, type Copy } from '../copy.ts';
import type { Kind } from '../model.ts';

const CLIENTS = ['mqtt', 'mqtt-ws'] as const;

export const mqttTopic = (name: string): string => `${name}/a`;
export const bridgeKey = (name: string): string => `${name}.a`;
/** `type` is the filter's last level. */
export const mqttFilter = ({ from, type = 'a' }: Resource): string => `${from!}/${type}`;

/** Filters that nearly match. */
const MISSING_LEVELS = ['b', 'a/+'];

/** The bridge has a form of its own for reply addresses, and adds no properties as attributes. */
function bridged(copy: Copy, protocol: 'mqtt' | 'amqp'): Copy {
  return copy.protocols.at(-1) === protocol
    ? copy
    : { ...convert({ ...copy, replyTo: undefined, carried: undefined }, protocol), carried: undefined };
}

const retainedBody = ({ type }: Resource): string => (type === 'binary' ? '#0\xff' : '#0');

const SUBSCRIBER = {
  protocol: 'mqtt',
  role: 'queue',
  receivers: CLIENTS,
  generate: (dice) => ({
    from: dice.some('mqtt-topic'),
    type: dice.maybe('+', '#', 'a/#', dice.pick(MISSING_LEVELS)),
  }),
  priorityOf: () => 0,
  offer(self, copy, model) {
    if (!MISSING_LEVELS.includes(self.type ?? '')) model.store(self, bridged(copy, 'mqtt'));
  },
} satisfies Partial<Kind>;

export const MQTT_KINDS: Readonly<Record<string, Kind>> = {
  // With the bridge, an AMQP client reaches it through `amq.topic`.
  'mqtt-topic': {
    protocol: 'mqtt',
    role: 'topic',
    senders: [...CLIENTS, 'amqp'],
    bytesMax: MIB,
    generate: () => ({}),
    channel: ({ name }) => `mqtt.${mqttTopic(name)}`,
    refuses: (_self, copy) => exceeds(copy, MIB, 'all'),
    accept(self, copy, model) {
      // A route between MQTT's topics keeps the flag.
      assume(!copy.wasRetained, 'no routed message races with a later one to be retained');
      const keyed = {
        ...copy,
        key: copy.key ?? mqttTopic(self.name),
        isRetained: undefined,
        wasRetained: copy.isRetained,
      };
      if (copy.isRetained) {
        assume(!copy.body?.includes('dots>'), 'a retained message is small');
        assume(
          !model.all('mqtt-retained').some(({ to }) => to === self.name) || (!!copy.body && !copy.ttlMinutes),
          'a declared message stays',
        );
        model
          .notes(self)
          .set(
            'retained',
            copy.body ? [{ ...keyed, expiresAt: model.now + (copy.ttlMinutes ?? Infinity) }] : [],
          );
        // A later subscriber can receive it.
        model.arrivals.replay(model.step);
      }
      if (copy.protocols.at(-1) === 'mqtt') {
        model.fanOut(self, keyed);
        return;
      }
      assume(model.setup.hasBridge && !copy.delayMinutes, 'the bridge is on');
      assume(!copy.attributes?.some(([, , type]) => type === 'bytes'), 'the bridge carries every header');
      assume(
        !model.all('route').some(({ from }) => from === self.name) ||
          ![copy.id, copy.contentEncoding, copy.replyTo, copy.subject, copy.priority].some(Boolean),
        'a route gets every property',
      );
      model.fanOut(self, model.atLeastOnce(through(keyed, 'bridge')));
    },
  },

  'mqtt-session': {
    ...SUBSCRIBER,
    declaredAt: 'connectors.mqtt.sessions',
    channel: ({ name }) => `mqtt.~session.${name}`,
    define: (self) => ({
      name: self.name,
      subscriptions: [{ filter: mqttFilter(self), qos: 2 }],
      expirySeconds: self.idleMinutes && self.idleMinutes * 60,
    }),
    generate: (dice) => ({ ...SUBSCRIBER.generate(dice), idleMinutes: dice.maybe(15, undefined) }),
  },

  'mqtt-shared-subscription': {
    ...SUBSCRIBER,
    declaredAt: 'connectors.mqtt.sharedSubscriptions',
    channel: (self) => `mqtt.~share.${self.name}~${mqttFilter(self)}`,
    define: (self) => ({ name: self.name, filter: mqttFilter(self) }),
  },

  'mqtt-retained': {
    protocol: 'mqtt',
    role: 'link',
    generate: (dice) => ({ to: dice.some('mqtt-topic'), type: dice.maybe('binary') }),
    define: (self) => ({
      name: mqttTopic(self.to!),
      ...(self.type ? { payloadBase64: btoa(retainedBody(self)) } : { payload: retainedBody(self) }),
      qos: 1,
      contentType: 'text/plain',
      userProperties: { colour: 'red' },
    }),
    onPut(self, _old, model) {
      assume(!model.notes(model.get(self.to)).has('retained'), "it is the topic's first");
      model.publish(self.to!, {
        body: retainedBody(self),
        contentType: 'text/plain',
        attributes: [['colour', 'red']],
        isRetained: true,
        protocols: ['mqtt'],
        hops: 0,
      });
    },
    onDelete(self, model) {
      model.notes(model.get(self.to)).set('retained', []);
      // In MQTT, an empty message deletes a retained one, and subscribers get that too.
      model.publish(self.to!, { body: '', protocols: ['mqtt'], hops: 0 });
    },
  },

  // Binds an AMQP queue to an MQTT topic.
  'mqtt-binding': {
    protocol: 'mqtt',
    role: 'link',
    goesWith: ['to'],
    generate: (dice) => ({ from: dice.some('mqtt-topic'), to: dice.some('amqp-queue') }),
    define: ({ from, to }) => ({ source: 'amq.topic', destination: to, routingKey: bridgeKey(from!) }),
    check(self, model) {
      const same = model.all('mqtt-binding').filter(({ from, to }) => from === self.from && to === self.to);
      assume(model.setup.hasBridge && same.length === 1, 'the bridge is on, and the binding is new');
    },
    offer(self, copy, model) {
      // The bridge keeps the first user property of a name.
      const first = { ...copy, attributes: copy.attributes?.toReversed() };
      // An AMQP client's message goes from the exchange to the queue without passing the topic.
      const way = copy.protocols.at(-1) === 'mqtt' ? copy.way : undefined;
      model.publish(self.to!, { ...bridged(first, 'amqp'), way });
    },
  },
};
