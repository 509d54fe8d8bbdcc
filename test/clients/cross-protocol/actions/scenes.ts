/* For each kind of resource: situations in which one is deleted or purged, with the words that an operator must get. */
import type { RunningBroker } from '../../../../src/app/start.ts';
import { channelName } from '../../../../src/core/channel-name.ts';
import type { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import type { Client, Protocol } from '../../../support/uniform-clients/client.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { requestsTo } from '../../../support/uniform-clients/kafka-requests.ts';
import { mqtt, mqttShared } from '../../../support/uniform-clients/mqtt.ts';
import { eventsStore, native } from '../../../support/uniform-clients/native.ts';
import { pubSub } from '../../../support/uniform-clients/pubsub.ts';
import { serviceBus, serviceBusTopic } from '../../../support/uniform-clients/service-bus.ts';
import { sns } from '../../../support/uniform-clients/sns.ts';
import { sqs } from '../../../support/uniform-clients/sqs.ts';
import { filledIn } from './hook.ts';

/** The name of a scene's resources. The expected words have `$` in its place. */
export interface Stage {
  readonly name: string;
  readonly hook: string;
  readonly running: RunningBroker;
  readonly api: AdminApi;
  connect<C extends Client>(protocol: Protocol<C>): Promise<C>;
  /** Creates the protocol's queue with its own client, sends three messages, and receives `held` of them without settling. */
  fill(protocol: Protocol, held: number): Promise<void>;
}

export interface Scene {
  readonly title: string;
  /** Returns the id of the resource. */
  readonly setUp: (stage: Stage) => Promise<string>;
  /** The sentences of its deletion's dry run. Absent: it cannot be deleted. */
  readonly deletion?: readonly string[];
  /** The same for a purge that includes the messages in flight. */
  readonly purge?: readonly string[];
}

type Make = readonly [kind: string, definition: Record<string, unknown>];

/** Creates resources whose definitions have `$` for the scene's name. Returns the id of the first of the kind `of`, or of the last. */
async function make({ api, name, hook }: Stage, all: readonly Make[], of?: string): Promise<string> {
  const ids: (readonly [string, string])[] = [];
  for (const [kind, definition] of all) {
    const { id } = await api.create(kind, filledIn(definition, name, hook));
    ids.push([kind, id]);
  }
  return (of === undefined ? ids.at(-1) : ids.find(([kind]) => kind === of))![1];
}

const made =
  (of: string, ...all: readonly Make[]) =>
  (stage: Stage) =>
    make(stage, all, of);

/** A queue that a real client has filled. `more` is created afterwards. */
function filled(protocol: Protocol, held: number, id: string, ...more: readonly Make[]): Scene['setUp'] {
  return async (stage) => {
    await stage.fill(protocol, held);
    if (more.length > 0) await make(stage, more);
    return id.replaceAll('$', stage.name);
  };
}

async function store({ running }: Stage, channel: string, count: number): Promise<void> {
  const messages = Array.from({ length: count }, () => ({
    channel: channelName(channel),
    body: Buffer.from('m'),
  }));
  await running.broker.send(messages, { form: 'send', createMissing: true });
}

const NAMED = { name: '$' };
const HELD = '3 messages (2 ready, 1 in flight)';
const RULE: Make = [
  'eventbridge-rule',
  { bus: '$', name: 'r', pattern: { source: ['s'] }, targets: [{ queue: '$' }] },
];
const SCHEDULE: Make = [
  'scheduler-schedule',
  { group: '$', name: 's', expression: 'at(2199-01-01T00:00:00)', target: { queue: '$' } },
];
const DESTINATION = { name: '$', url: '$hook', auth: { apiKey: { name: 'k', value: 'v' } } };
const DEAD_LETTERING: readonly Make[] = [
  ['amqp-exchange', { name: '$-dlx' }],
  ['amqp-queue', { name: '$-dead' }],
  ['amqp-binding', { source: '$-dlx', destination: '$-dead', routingKey: 'dead' }],
  [
    'amqp-queue',
    { name: '$-work', arguments: { 'x-dead-letter-exchange': '$-dlx', 'x-dead-letter-routing-key': 'dead' } },
  ],
];

async function deadLettered(stage: Stage): Promise<string> {
  await stage.fill(serviceBus, 1);
  await store(stage, `servicebus.${stage.name}/$deadletterqueue`, 2);
  return stage.name;
}

async function committed(stage: Stage): Promise<string> {
  await stage.fill(kafka, 0);
  const { name } = stage;
  const send = await requestsTo(await stage.connect(kafka), name, 'coordinator');
  await send('OffsetCommit', 2, {
    groupId: name,
    topics: [{ name, partitions: [{ partitionIndex: 0, committedOffset: 1 }] }],
  });
  return stage.name;
}

export const SCENES: Readonly<Record<string, readonly Scene[]>> = {
  'sqs-queue': [
    {
      title: 'with messages in every state',
      async setUp(stage) {
        await stage.fill(sqs, 1);
        await (await stage.connect(sqs)).send(stage.name, [{ body: 'later', delayMs: 900_000 }]);
        return stage.name;
      },
      deletion: ["This deletes SQS queue '$' with 4 messages (2 ready, 1 delayed, 1 in flight)."],
      purge: ["This deletes 4 messages (2 ready, 1 delayed, 1 in flight) from SQS queue '$'."],
    },
    {
      title: 'that others use',
      setUp: made(
        'sqs-queue',
        ['sqs-queue', NAMED],
        ['sqs-queue', { name: '$-work', deadLetter: { queue: '$', maxReceiveCount: 3 } }],
        ['eventbridge-bus', NAMED],
        RULE,
        ['route', { name: '$', from: 'sqs.$', to: '$-copy' }],
      ),
      deletion: [
        "This deletes SQS queue '$'.",
        "SQS queue '$-work' will have no queue for dead letters.",
        "EventBridge rule 'r' will have a target that does not exist.",
        "Route '$' will get no more messages from it.",
      ],
    },
    {
      title: 'that is an alias',
      async setUp(stage) {
        await stage.fill(native, 0);
        return make(stage, [
          ['alias', { alias: 'sqs.$', channel: '$' }],
          ['sqs-queue', NAMED],
        ]);
      },
      deletion: [
        "This deletes SQS queue '$'.",
        "3 messages will stay in the queue '$', for which 'sqs.$' is only an alias.",
      ],
    },
  ],
  'sns-topic': [
    {
      title: 'with a subscription',
      setUp: filled(sns, 0, '$'),
      deletion: [
        "This deletes SNS topic '$'.",
        "It also deletes SNS subscription '$ to arn:aws:sqs:us-east-1:000000000000:$'.",
        "SQS queue '$' will get no more messages from it.",
      ],
    },
  ],
  'sns-subscription': [
    {
      title: 'to a queue',
      setUp: made(
        'sns-subscription',
        ['sns-topic', NAMED],
        ['sqs-queue', NAMED],
        ['sns-subscription', { topic: '$', queue: '$' }],
      ),
      deletion: [
        "This deletes SNS subscription '$ to arn:aws:sqs:kubemq:000000000000:$'.",
        "SQS queue '$' will get no more messages from it.",
      ],
    },
  ],
  'eventbridge-bus': [
    {
      title: 'with a rule',
      setUp: made('eventbridge-bus', ['sqs-queue', NAMED], ['eventbridge-bus', NAMED], RULE),
      deletion: [
        "This deletes EventBridge bus '$'.",
        "It also deletes EventBridge rule 'r'.",
        "SQS queue '$' will get no more messages from it.",
      ],
    },
  ],
  'eventbridge-rule': [
    {
      title: 'with a target',
      setUp: made('eventbridge-rule', ['sqs-queue', NAMED], ['eventbridge-bus', NAMED], RULE),
      deletion: ["This deletes EventBridge rule 'r'.", "SQS queue '$' will get no more messages from it."],
    },
  ],
  'eventbridge-archive': [
    {
      title: 'with an event',
      async setUp(stage) {
        const id = await make(stage, [
          ['eventbridge-bus', NAMED],
          ['eventbridge-archive', { name: '$', bus: '$' }],
        ]);
        await stage.api.call('POST', `resources/eventbridge-bus/${stage.name}/publish`, { body: '{}' });
        return id;
      },
      deletion: [
        "This deletes EventBridge archive '$' with 1 record.",
        "It also deletes EventBridge rule 'Events-Archive-$'.",
      ],
    },
  ],
  'eventbridge-destination': [
    {
      title: 'that a rule delivers to',
      setUp: made(
        'eventbridge-destination',
        ['eventbridge-destination', DESTINATION],
        ['eventbridge-bus', NAMED],
        ['eventbridge-rule', { ...RULE[1], targets: [{ apiDestination: '$' }] }],
      ),
      deletion: [
        "This deletes API destination '$'.",
        "EventBridge rule 'r' will have a target that does not exist.",
      ],
    },
  ],
  'scheduler-group': [
    {
      title: 'with a schedule',
      setUp: made('scheduler-group', ['sqs-queue', NAMED], ['scheduler-group', NAMED], SCHEDULE),
      deletion: ["This deletes Schedule group '$'.", "It also deletes Schedule '$/s'."],
    },
  ],
  'scheduler-schedule': [
    {
      title: 'in a group',
      setUp: made('scheduler-schedule', ['sqs-queue', NAMED], ['scheduler-group', NAMED], SCHEDULE),
      deletion: ["This deletes Schedule '$/s'."],
    },
  ],
  'pubsub-topic': [
    {
      title: 'whose subscription has messages',
      setUp: filled(pubSub, 0, '$'),
      deletion: [
        "This deletes Pub/Sub topic '$' with 3 records.",
        "Pub/Sub subscription '$' will get no more messages from it.",
        "3 messages will stay in Pub/Sub subscription '$'.",
      ],
    },
    {
      title: 'that gets dead letters',
      setUp: made(
        'pubsub-topic',
        ['pubsub-topic', NAMED],
        ['pubsub-topic', { name: '$-work' }],
        [
          'pubsub-subscription',
          { name: '$-work', topic: '$-work', deadLetterPolicy: { deadLetterTopic: '$' } },
        ],
      ),
      deletion: [
        "This deletes Pub/Sub topic '$'.",
        "Pub/Sub subscription '$-work' will have no queue for dead letters.",
      ],
    },
  ],
  'pubsub-subscription': [
    {
      title: 'with a held message',
      setUp: filled(pubSub, 1, '$'),
      deletion: [`This deletes Pub/Sub subscription '$' with ${HELD}.`],
      purge: [`This deletes ${HELD} from Pub/Sub subscription '$'.`],
    },
    {
      title: 'that alone gets dead letters',
      setUp: made(
        'pubsub-subscription',
        ['pubsub-topic', NAMED],
        ['pubsub-subscription', { name: '$', topic: '$' }],
        ['pubsub-topic', { name: '$-work' }],
        [
          'pubsub-subscription',
          { name: '$-work', topic: '$-work', deadLetterPolicy: { deadLetterTopic: '$' } },
        ],
      ),
      deletion: [
        "This deletes Pub/Sub subscription '$'.",
        "Pub/Sub subscription '$-work' will have no queue for dead letters.",
      ],
    },
  ],
  'amqp-queue': [
    {
      title: 'with a held message, bound to an auto-delete exchange',
      setUp: filled(
        amqp,
        1,
        '%2F/$',
        ['amqp-exchange', { name: '$-x', autoDelete: true, durable: false }],
        ['amqp-binding', { source: '$-x', destination: '$', routingKey: 'k' }],
      ),
      deletion: [
        `This deletes AMQP queue '$' with ${HELD}.`,
        "It also deletes AMQP binding '$-x to $ with k' and AMQP exchange '$-x'.",
      ],
      purge: [`This deletes ${HELD} from AMQP queue '$'.`],
    },
    {
      title: 'that is transient',
      async setUp(stage) {
        const id = await make(stage, [['amqp-queue', { name: '$', durable: false }]]);
        await (await stage.connect(amqp)).send(stage.name, [{ body: 'm' }]);
        return id;
      },
      deletion: ["This deletes AMQP queue '$' with 1 message."],
    },
    {
      title: 'that gets dead letters through an exchange',
      setUp: made('amqp-queue', ...DEAD_LETTERING),
      deletion: [
        "This deletes AMQP queue '$-dead'.",
        "It also deletes AMQP binding '$-dlx to $-dead with dead'.",
        "AMQP queue '$-work' will have no queue for dead letters.",
      ],
    },
    {
      title: 'whose dead letters a transient queue gets too',
      setUp: made(
        'amqp-queue',
        ...DEAD_LETTERING,
        ['amqp-queue', { name: '$-copy', durable: false }],
        ['amqp-binding', { source: '$-dlx', destination: '$-copy', routingKey: 'dead' }],
      ),
      deletion: [
        "This deletes AMQP queue '$-dead'.",
        "It also deletes AMQP binding '$-dlx to $-dead with dead'.",
      ],
    },
  ],
  'amqp-exchange': [
    {
      title: 'that gets dead letters',
      setUp: made('amqp-exchange', ...DEAD_LETTERING, [
        'amqp-exchange',
        { name: '$', arguments: { 'alternate-exchange': '$-dlx' } },
      ]),
      deletion: [
        "This deletes AMQP exchange '$-dlx'.",
        "It also deletes AMQP binding '$-dlx to $-dead with dead'.",
        "AMQP queue '$-work' will have no queue for dead letters.",
        "AMQP exchange '$' will have an alternate exchange that does not exist.",
        "AMQP queue '$-dead' will get no more messages from it.",
      ],
    },
  ],
  'amqp-binding': [
    {
      title: 'that dead letters take',
      setUp: made('amqp-binding', ...DEAD_LETTERING),
      deletion: [
        "This deletes AMQP binding '$-dlx to $-dead with dead'.",
        "AMQP queue '$-work' will have no queue for dead letters.",
        "AMQP queue '$-dead' will get no more messages from it.",
      ],
    },
  ],
  'amqp-shovel': [
    {
      title: 'between two queues',
      setUp: made(
        'amqp-shovel',
        ['amqp-queue', NAMED],
        ['amqp-queue', { name: '$-to' }],
        [
          'amqp-shovel',
          {
            name: '$',
            value: { 'src-uri': 'amqp://', 'src-queue': '$', 'dest-uri': 'amqp://', 'dest-queue': '$-to' },
          },
        ],
      ),
      deletion: ["This deletes AMQP shovel '$'."],
    },
  ],
  'kafka-topic': [
    {
      title: 'that a group reads',
      setUp: committed,
      deletion: [
        "This deletes Kafka topic '$' with 3 records and 1 committed offset.",
        "Kafka consumer group '$' will get no more messages from it.",
      ],
      purge: ["This deletes 3 records from Kafka topic '$'."],
    },
  ],
  'kafka-group': [
    {
      title: 'with an offset',
      setUp: committed,
      deletion: ["This deletes Kafka consumer group '$' with 1 committed offset."],
    },
  ],
  'servicebus-queue': [
    {
      title: 'with dead letters',
      setUp: deadLettered,
      deletion: [
        "This deletes Service Bus queue '$' with 5 messages (2 ready, 1 in flight, 2 dead-lettered).",
      ],
      purge: [
        `This deletes ${HELD} from Service Bus queue '$'.`,
        '2 messages will stay in its dead-letter queue, which is purged separately.',
      ],
    },
  ],
  'servicebus-dead-letter-queue': [
    {
      title: 'with dead letters',
      setUp: deadLettered,
      purge: ["This deletes 2 messages from Service Bus dead-letter queue '$/$DeadLetterQueue'."],
    },
  ],
  'servicebus-topic': [
    {
      title: 'whose subscriptions have messages',
      async setUp(stage) {
        await stage.fill(serviceBusTopic, 1);
        await make(stage, [['servicebus-subscription', { topic: '$', name: 'ruleless', rules: [] }]]);
        await store(stage, `servicebus.${stage.name}/subscriptions/ruleless/$deadletterqueue`, 1);
        return stage.name;
      },
      deletion: [
        "This deletes Service Bus topic '$' with 4 messages (2 ready, 1 in flight, 1 dead-lettered).",
        "It also deletes 2 Service Bus subscriptions ('$/Subscriptions/all' and '$/Subscriptions/ruleless') and Service Bus rule '$/Subscriptions/all/Rules/$Default'.",
      ],
    },
  ],
  'servicebus-subscription': [
    {
      title: 'with a held message',
      setUp: filled(serviceBusTopic, 1, '$/subscriptions/all'),
      deletion: [
        `This deletes Service Bus subscription '$/Subscriptions/all' with ${HELD}.`,
        "It also deletes Service Bus rule '$/Subscriptions/all/Rules/$Default'.",
      ],
      purge: [`This deletes ${HELD} from Service Bus subscription '$/Subscriptions/all'.`],
    },
  ],
  'servicebus-rule': [
    {
      title: 'of a subscription with messages',
      async setUp(stage) {
        await stage.fill(serviceBusTopic, 0);
        return `${stage.name}/subscriptions/all,$default`;
      },
      deletion: [
        "This deletes Service Bus rule '$/Subscriptions/all/Rules/$Default'.",
        "Service Bus subscription '$/Subscriptions/all' will get no more messages from it.",
      ],
    },
  ],
  'mqtt-session': [
    {
      title: 'whose client is connected',
      setUp: filled(mqtt, 1, '$'),
      deletion: [`This deletes MQTT session '$' with ${HELD}.`, 'It has 1 consumer.'],
      purge: [`This deletes ${HELD} from MQTT session '$'.`],
    },
    {
      title: 'that is the last member of a shared subscription',
      setUp: filled(mqttShared, 0, '$-keeper'),
      deletion: [
        "This deletes MQTT session '$-keeper' with 3 messages.",
        "It also deletes MQTT shared subscription '$'.",
      ],
    },
  ],
  'mqtt-shared-subscription': [
    {
      title: 'with a member',
      setUp: filled(mqttShared, 0, '$/$'),
      purge: ["This deletes 3 messages from MQTT shared subscription '$'."],
    },
    {
      title: 'without members',
      async setUp(stage) {
        const id = await make(stage, [['mqtt-shared-subscription', { name: '$', filter: '$' }]]);
        await (await stage.connect(mqttShared)).send(stage.name, [{ body: 'm' }]);
        return id;
      },
      deletion: ["This deletes MQTT shared subscription '$' with 1 message."],
    },
  ],
  'mqtt-retained': [
    {
      title: 'on a topic',
      setUp: made('mqtt-retained', ['mqtt-retained', { name: '$', payload: 'on' }]),
      deletion: ["This deletes MQTT retained message '$'."],
    },
  ],
  // Messages can only be published to it.
  'mqtt-topic': [],
  'native-queue': [
    {
      title: 'with an alias',
      setUp: filled(native, 1, '$', ['alias', { alias: '$-too', channel: '$' }]),
      deletion: [
        `This deletes queue '$' with ${HELD}.`,
        "Alias '$-too' will have a target that does not exist.",
      ],
      purge: [`This deletes ${HELD} from queue '$'.`],
    },
  ],
  'native-log': [
    {
      title: 'with events',
      setUp: filled(eventsStore, 0, '$'),
      deletion: ["This deletes log '$' with 3 records."],
    },
  ],
  'stray-queue': [
    {
      title: 'with messages',
      async setUp(stage) {
        await store(stage, `sqs.${stage.name}`, 2);
        return `sqs.${stage.name}`;
      },
      deletion: ["This deletes stray queue 'sqs.$' with 2 messages."],
      purge: ["This deletes 2 messages from stray queue 'sqs.$'."],
    },
  ],
  alias: [
    {
      title: 'of a queue with messages',
      setUp: filled(native, 0, '$-too', ['alias', { alias: '$-too', channel: '$' }]),
      deletion: ["This deletes alias '$-too'."],
    },
  ],
  route: [
    {
      title: 'with copies and dead letters',
      async setUp(stage) {
        const id = await make(stage, [
          ['sns-topic', NAMED],
          ['sqs-queue', NAMED],
          ['route', { name: '$', from: 'sns.$', to: 'sqs.$', paused: true }],
        ]);
        await stage.api.call('POST', `resources/sns-topic/${stage.name}/publish`, { body: 'm' });
        await store(stage, `routes.${stage.name}.dead-letters`, 2);
        return id;
      },
      deletion: [
        "This deletes route '$' with 3 messages.",
        "It also deletes queue 'routes.$.dead-letters'.",
        "SQS queue '$' will get no more messages from it.",
      ],
    },
  ],
};
