import type { Resource } from '../../script.js';
import { assume, convert, exceeds, MIB, through } from '../copy.js';
import type { Kind } from '../model.js';

const CLIENTS = ['mqtt', 'mqtt-ws'] as const;

export const mqttTopic = (name: string): string => `${name}/a`;
export const bridgeKey = (name: string): string => `${name}.a`;
/** `type` is the filter's last level. */
export const mqttFilter = ({ from, type = 'a' }: Resource): string => `${from!}/${type}`;

const SUBSCRIBER = {
  protocol: 'mqtt',
  role: 'queue',
  receivers: CLIENTS,
  generate: (dice) => ({ from: dice.some('mqtt-topic'), type: dice.maybe('+', '#') }),
  offer: (self, copy, model) => model.store(self, convert(copy, 'mqtt')),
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
      const keyed = { ...copy, key: copy.key ?? mqttTopic(self.name) };
      if (copy.protocols.at(-1) === 'mqtt') {
        model.fanOut(self, keyed);
        return;
      }
      assume(model.setup.hasBridge && !copy.delayMinutes, 'the bridge is on');
      assume(!copy.attributes?.some(([, , type]) => type === 'bytes'), 'the bridge carries every header');
      model.fanOut(self, model.atLeastOnce(through(keyed, 'bridge')));
    },
  },

  'mqtt-session': {
    ...SUBSCRIBER,
    declaredAt: 'connectors.mqtt.sessions',
    channel: ({ name }) => `mqtt.~session.${name}`,
    define: (self) => ({ name: self.name, subscriptions: [{ filter: mqttFilter(self), qos: 2 }] }),
  },

  'mqtt-shared-subscription': {
    ...SUBSCRIBER,
    declaredAt: 'connectors.mqtt.sharedSubscriptions',
    channel: (self) => `mqtt.~share.${self.name}~${mqttFilter(self)}`,
    define: (self) => ({ name: self.name, filter: mqttFilter(self) }),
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
      model.publish(self.to!, { ...convert(first, 'amqp'), way });
    },
  },
};
