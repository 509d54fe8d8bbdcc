/* The settings that list resources. The scripts have the fields of each kind, so here a message only has to find them. */
import { fileURLToPath } from 'node:url';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { mqtt } from '../../../support/uniform-clients/mqtt.ts';
import { native } from '../../../support/uniform-clients/native.ts';
import { pubSub as gcp } from '../../../support/uniform-clients/pubsub.ts';
import { sqs } from '../../../support/uniform-clients/sqs.ts';
import { kafkaWire, ShareConsumer } from '../../clients/kafka-share.ts';
import { messages, refuses, type Talk } from '../talk.ts';
import { probe, type Probe } from './probe.ts';

export const holds = (t: Talk, channel: string, count: number): Promise<void> =>
  t.world.until(`${count} messages in ${channel}`, async () => (await t.count(channel)) === count);

const SCHEMA = JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'n', type: 'string' }] });

/** Routes lead one record, which the first decodes, through a topic of each protocol. */
const CHAIN: Probe['settings'] = {
  CONNECTORS_KAFKA_SUBJECTS: [{ name: 'chain-value', schema: SCHEMA }],
  CONNECTORS_KAFKA_TOPICS: ['chain'],
  CONNECTORS_KAFKA_GROUPS: [{ name: 'chain', configs: { 'share.auto.offset.reset': 'earliest' } }],
  CONNECTORS_AMQP_EXCHANGES: [{ name: 'chain', type: 'fanout' }],
  CONNECTORS_AMQP_QUEUES: ['bound'],
  CONNECTORS_AMQP_BINDINGS: [{ source: 'chain', destination: 'bound' }],
  CONNECTORS_SERVICE_BUS_QUEUES: ['forwarded'],
  CONNECTORS_SERVICE_BUS_TOPICS: ['chain'],
  CONNECTORS_SERVICE_BUS_SUBSCRIPTIONS: [{ name: 'all', topic: 'chain', forwardTo: 'forwarded' }],
  CONNECTORS_PUB_SUB_SCHEMAS: [{ name: 'order', type: 'AVRO', definition: SCHEMA }],
  CONNECTORS_PUB_SUB_TOPICS: [
    { name: 'chain', schemaSettings: { schema: 'projects/polymq/schemas/order', encoding: 'JSON' } },
  ],
  CONNECTORS_PUB_SUB_SUBSCRIPTIONS: [{ name: 'checked', topic: 'chain' }],
  CONNECTORS_MQTT_SESSIONS: [{ name: 'listener', subscriptions: [{ filter: 'chain', qos: 1 }] }],
  CONNECTORS_MQTT_SHARED_SUBSCRIPTIONS: [{ name: 'workers', filter: 'chain' }],
  CONNECTORS_AWS_TOPICS: [
    { name: 'chain', subscriptions: [{ queue: 'end', attributes: { RawMessageDelivery: true } }] },
  ],
  ROUTES: [
    { from: 'kafka.chain', to: 'amqp.default.chain', start: 'first', decode: true },
    { from: 'amqp.default.bound', to: 'servicebus.chain' },
    { from: 'servicebus.forwarded', to: 'gcp.chain' },
    { from: 'gcp.sub.checked', to: 'mqtt.chain' },
    { from: 'mqtt.~session.listener', to: 'sns.chain' },
  ],
};

async function chain(t: Talk): Promise<void> {
  // The magic byte, the first schema's id, and the text `a`.
  await (await t.world.connect(kafka)).send('chain', [{ body: Buffer.from([0, 0, 0, 0, 1, 2, 97]) }]);
  await t.drains('The end of the chain', await (await t.world.connect(sqs)).consume('end'), '{"n":"a"}');
  await holds(t, 'mqtt.~share.workers~chain', 1);
  const member = await new ShareConsumer((await t.world.connect(kafkaWire)).wire, 'chain').join(
    t.world,
    'chain',
  );
  await member.take(t.world, 1, false);
  await refuses(
    'A message without the schema',
    (await t.world.connect(gcp)).send('chain', messages('a')),
    /schema/i,
  );
}

const DEFINITIONS_FILE = fileURLToPath(new URL('definitions.json', import.meta.url));
const BINDING = { source: 'amq.fanout', destination: 'imported', destination_type: 'queue', routing_key: '' };

export const DECLARED: readonly Probe[] = [
  probe(CHAIN, chain),
  probe({ CONNECTORS_MQTT_RETAINED: [{ name: 'kept', payload: 'declared' }] }, async (t) => {
    const reader = await (await t.world.connect(mqtt)).open();
    await reader.subscribe('kept');
    await t.gets('A new subscriber', reader.inbox, 'declared');
  }),
  probe({ ALIASES: 'nickname=real' }, async (t) => {
    await (await t.world.connect(native)).send('nickname', messages('a'));
    await holds(t, 'real', 1);
  }),
  probe({ CONNECTORS_PUB_SUB_PROJECTS: ['polymq,listed:reader'] }, async (t) => {
    await (await t.world.connect(gcp)).send('listed', messages('a'));
    await holds(t, gcp.channelOf('reader'), 1);
  }),
  probe(
    {
      CONNECTORS_AMQP_INLINE_DEFINITIONS: [
        { queues: [{ name: 'imported', vhost: '/', durable: true }], bindings: [{ ...BINDING, vhost: '/' }] },
      ],
    },
    async (t) => {
      await (await t.world.connect(amqp)).send('/exchanges/amq.fanout', messages('a'));
      await holds(t, amqp.channelOf('imported'), 1);
    },
  ),
  probe({ CONNECTORS_AMQP_DEFINITIONS_FILE: DEFINITIONS_FILE }, async (t) => {
    await (await t.world.connect(amqp)).send('/exchanges/from-file', messages('a'));
    await holds(t, amqp.channelOf('from-file'), 1);
  }),
  probe(
    {
      CONNECTORS_AWS_QUEUES: ['target', 'end'],
      CONNECTORS_AWS_BUSES: [
        {
          name: 'listed',
          rules: [
            { name: 'all', pattern: { source: ['polymq'] }, targets: [{ queue: 'target', input: '"rule"' }] },
          ],
        },
      ],
      CONNECTORS_AWS_SCHEDULES: [
        {
          name: 'listed',
          expression: 'at(2020-01-01T00:00:00)',
          target: { queue: 'target', input: 'schedule' },
        },
      ],
    },
    async (t) => {
      await t.world.broker.api('POST', '/queues/eventbridge.listed/messages', { messages: [{ body: '{}' }] });
      await t.drains('The target', await (await t.world.connect(sqs)).consume('target'), '"rule" schedule');
    },
  ),
];
