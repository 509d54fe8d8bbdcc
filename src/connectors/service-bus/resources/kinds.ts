import {
  ADVANCED,
  field,
  KEY_FIELD,
  type DefinitionField,
  type KindDescription,
} from '../../kit/resources/resource-kinds.ts';
import { STATUSES } from '../entities/definitions.ts';
import type { EntityKind } from '../entities/entity.ts';

export const QUEUE = 'servicebus-queue';
export const TOPIC = 'servicebus-topic';
export const SUBSCRIPTION = 'servicebus-subscription';
export const DEAD_LETTER_QUEUE = 'servicebus-dead-letter-queue';
export const RULE = 'servicebus-rule';

export const KIND_OF: Readonly<Record<EntityKind, string>> = {
  queue: QUEUE,
  topic: TOPIC,
  subscription: SUBSCRIPTION,
};

const protocolName = 'Azure Service Bus';
const FIXED = { fixed: true, default: false } as const;
const NAME = field('name', 'text', 'Letters, digits, dots, underscores, hyphens and slashes.', KEY_FIELD);
const TOPIC_NAME = field('topic', 'text', 'The topic whose messages it gets.', {
  ...KEY_FIELD,
  references: TOPIC,
});

const COMMON: readonly DefinitionField[] = [
  field(
    'defaultMessageTimeToLive',
    'text',
    'An ISO 8601 duration, such as P14D. By default, messages do not expire.',
  ),
  field('status', 'choice', 'Whether it takes and delivers messages.', {
    choices: STATUSES,
    default: 'Active',
    ...ADVANCED,
  }),
  field(
    'autoDeleteOnIdle',
    'text',
    'It is deleted when it has not been used for this long, at least PT5M.',
    ADVANCED,
  ),
  field('userMetadata', 'text', 'Any text of up to 1,024 characters.', ADVANCED),
];

const SENDING: readonly DefinitionField[] = [
  field('requiresDuplicateDetection', 'boolean', 'Drop a message whose message id was sent recently.', FIXED),
  field(
    'duplicateDetectionHistoryTimeWindow',
    'text',
    'How long a message id is remembered, from PT20S to P7D.',
    { default: 'PT10M', ...ADVANCED },
  ),
  field('maxMessageSizeInKilobytes', 'number', 'The size of the largest message.', {
    min: 1,
    max: 102_400,
    unit: 'KiB',
    ...ADVANCED,
  }),
];

const RECEIVING: readonly DefinitionField[] = [
  field(
    'lockDuration',
    'text',
    'How long a receiver holds a message or session, as an ISO 8601 duration up to PT5M.',
    { default: 'PT1M' },
  ),
  field('maxDeliveryCount', 'number', 'A message is dead-lettered after this many deliveries.', {
    min: 1,
    default: 10,
  }),
  field(
    'requiresSession',
    'boolean',
    'Each message belongs to a session, which one receiver holds at a time.',
    FIXED,
  ),
  field(
    'deadLetteringOnMessageExpiration',
    'boolean',
    'Dead-letter expired messages instead of dropping them.',
    { default: false },
  ),
  field('forwardTo', 'text', 'The queue or topic to which its messages are moved.', ADVANCED),
  field(
    'forwardDeadLetteredMessagesTo',
    'text',
    'The queue or topic to which its dead letters are moved.',
    ADVANCED,
  ),
];

const FORWARDED: Readonly<Record<string, string>> = {
  forwardTo: 'its messages',
  forwardDeadLetteredMessagesTo: 'its dead letters',
};

const effectOnStored: NonNullable<KindDescription['effectOnStored']> = (name, target) => {
  const what = FORWARDED[name];
  return what === undefined || typeof target !== 'string' || target === ''
    ? undefined
    : { text: `forward ${what} to '${target}'`, isLoss: false };
};

export const DESCRIPTIONS = {
  queue: {
    protocolName,
    type: 'Service Bus queue',
    role: 'queue',
    linksTo: [QUEUE, TOPIC, DEAD_LETTER_QUEUE],
    effectOnStored,
    fields: [
      NAME,
      ...RECEIVING,
      ...COMMON,
      ...SENDING,
      field('maxSizeInMegabytes', 'number', 'Sends are refused while its active messages take this much.', {
        min: 1,
        default: 1_024,
        unit: 'MiB',
        ...ADVANCED,
      }),
    ],
  },
  topic: {
    protocolName,
    type: 'Service Bus topic',
    role: 'topic',
    linksTo: [],
    fields: [NAME, ...COMMON, ...SENDING],
  },
  subscription: {
    protocolName,
    type: 'Service Bus subscription',
    role: 'queue',
    linksTo: [QUEUE, TOPIC, DEAD_LETTER_QUEUE],
    effectOnStored,
    sources: ['subscriptions'],
    fields: [
      TOPIC_NAME,
      field('name', 'text', 'Up to 50 letters, digits, dots, underscores and hyphens.', KEY_FIELD),
      ...RECEIVING,
      ...COMMON,
      field(
        'deadLetteringOnFilterEvaluationExceptions',
        'boolean',
        'Dead-letter a message on which a rule fails.',
        { default: true, ...ADVANCED },
      ),
    ],
  },
  deadLetters: {
    protocolName,
    type: 'Service Bus dead-letter queue',
    role: 'queue',
    isNested: true,
    linksTo: [QUEUE, TOPIC],
    sources: [],
    fields: [],
  },
  rule: {
    protocolName,
    type: 'Service Bus rule',
    role: 'route',
    edge: 'subscription',
    linksTo: [TOPIC, SUBSCRIPTION],
    fields: [
      TOPIC_NAME,
      field('subscription', 'text', 'The subscription that gets the matching messages.', {
        ...KEY_FIELD,
        references: SUBSCRIPTION,
        referencesBy: 'definition.name',
      }),
      field(
        'name',
        'text',
        'A new subscription has the rule $Default, which accepts every message. Change or delete that one to filter.',
        KEY_FIELD,
      ),
      field(
        'sqlFilter',
        'text',
        "Such as color = 'red' AND sys.Label LIKE 'order%'. Without a filter, every message matches.",
      ),
      field(
        'correlationFilter',
        'json',
        'In place of a SQL filter, such as {"label": "order", "properties": {"color": "red"}}.',
      ),
      field(
        'action',
        'text',
        "Changes the copy's properties, such as SET priority = 'high'; REMOVE internal.",
      ),
    ],
  },
} as const satisfies Record<string, KindDescription>;
