/* The scenes of SQS, SNS, EventBridge and Scheduler. */
import { native } from '../../../../support/uniform-clients/native.ts';
import { sns } from '../../../../support/uniform-clients/sns.ts';
import { sqs } from '../../../../support/uniform-clients/sqs.ts';
import { filled, made, make, NAMED, type Make, type Scenes } from './stage.ts';

const RULE: Make = [
  'eventbridge-rule',
  { bus: '$', name: 'r', pattern: { source: ['s'] }, targets: [{ queue: '$' }] },
];
const SCHEDULE: Make = [
  'scheduler-schedule',
  { group: '$', name: 's', expression: 'at(2199-01-01T00:00:00)', target: { queue: '$' } },
];
const DESTINATION = { name: '$', url: '$hook', auth: { apiKey: { name: 'k', value: 'v' } } };

export const AWS_SCENES: Scenes = {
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
};
