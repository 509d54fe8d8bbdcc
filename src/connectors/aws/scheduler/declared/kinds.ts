import { ADVANCED, field, KEY_FIELD, type KindDescription } from '../../../kit/resources/resource-kinds.ts';

const PROTOCOL_NAME = 'Amazon EventBridge Scheduler';
const NAME = field('name', 'text', 'Up to 64 letters, digits, dots, hyphens and underscores.', KEY_FIELD);
const NAMESPACE = [
  field('region', 'text', 'With namespaces: the region to create it in.', { ...ADVANCED, fixed: true }),
  field('accountId', 'text', 'With namespaces: the account to create it in.', { ...ADVANCED, fixed: true }),
];

export const SCHEDULE_GROUP: KindDescription = {
  protocolName: PROTOCOL_NAME,
  type: 'Schedule group',
  role: 'route',
  linksTo: [],
  sources: ['schedules'],
  fields: [NAME, field('tags', 'map', 'Names and values of your own.'), ...NAMESPACE],
};

export const SCHEDULE: KindDescription = {
  protocolName: PROTOCOL_NAME,
  type: 'Schedule',
  role: 'route',
  linksTo: ['sqs-queue', 'sns-topic', 'eventbridge-bus'],
  sources: ['schedules'],
  deliversToTargets: true,
  replacedStructures: ['target'],
  fields: [
    NAME,
    field(
      'expression',
      'text',
      'Such as rate(5 minutes), cron(0 9 ? * MON-FRI *) or at(2027-01-31T09:00:00).',
      { required: true },
    ),
    field('timezone', 'text', 'The IANA time zone of a cron or at expression.', { default: 'UTC' }),
    field('target.queue', 'text', 'The queue to send to. Give one queue, topic, function, bus or ARN.', {
      references: 'sqs-queue',
    }),
    field('target.topic', 'text', 'The topic to publish to.', { references: 'sns-topic' }),
    field('target.function', 'text', 'The configured function to call.'),
    field(
      'target.input',
      'text',
      'What the target gets. It may have placeholders such as <aws.scheduler.scheduled-time>.',
    ),
    field('enabled', 'boolean', 'A disabled schedule does not fire.', { default: true }),
    field(
      'target.bus',
      'text',
      'The event bus to put an event on. It needs a source and a detail type.',
      ADVANCED,
    ),
    field('target.source', 'text', 'The source of the events for a bus.', ADVANCED),
    field('target.detailType', 'text', 'The detail type of the events for a bus.', ADVANCED),
    field(
      'target.arn',
      'text',
      'A target by its ARN, such as arn:aws:scheduler:::aws-sdk:sqs:sendMessage.',
      ADVANCED,
    ),
    field('target.messageGroupId', 'text', 'The message group in a FIFO queue.', ADVANCED),
    field('target.deadLetterQueue', 'text', 'Gets what cannot be delivered.', {
      ...ADVANCED,
      references: 'sqs-queue',
    }),
    field('target.retry.maximumRetryAttempts', 'number', 'How often a failed delivery is retried.', {
      ...ADVANCED,
      min: 0,
      max: 185,
      default: 185,
    }),
    field('target.retry.maximumEventAgeInSeconds', 'number', 'How long a failed delivery is retried.', {
      ...ADVANCED,
      min: 60,
      max: 86_400,
      default: 86_400,
      unit: 'seconds',
    }),
    field('group', 'text', 'Its schedule group.', {
      ...ADVANCED,
      fixed: true,
      references: 'scheduler-group',
    }),
    field('start', 'text', 'It does not fire before this time, such as 2027-01-31T09:00:00Z.', ADVANCED),
    field('end', 'text', 'It does not fire after this time.', ADVANCED),
    field('flexibleWindowMinutes', 'number', 'It fires up to this much later than scheduled.', {
      ...ADVANCED,
      min: 0,
      max: 1_440,
      unit: 'minutes',
    }),
    field('deleteAfterCompletion', 'boolean', 'Delete it once it has fired for the last time.', {
      ...ADVANCED,
      default: false,
    }),
    field('description', 'text', 'A text for people.', ADVANCED),
    ...NAMESPACE,
  ],
};
