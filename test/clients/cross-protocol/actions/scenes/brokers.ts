/* The scenes of Pub/Sub, AMQP, Kafka and Service Bus. */
import { amqp } from '../../../../support/uniform-clients/amqp.ts';
import { kafka } from '../../../../support/uniform-clients/kafka.ts';
import { requestsTo } from '../../../../support/uniform-clients/kafka-requests.ts';
import { pubSub } from '../../../../support/uniform-clients/pubsub.ts';
import { serviceBus, serviceBusTopic } from '../../../../support/uniform-clients/service-bus.ts';
import { filled, HELD, made, make, NAMED, store, type Make, type Scenes, type Stage } from './stage.ts';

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

export const BROKER_SCENES: Scenes = {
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
};
