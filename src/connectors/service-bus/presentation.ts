import { DELAY, type ProtocolDescription } from '../kit/presentation.ts';

/** The system properties that a sender sets as text, with their labels. */
export const TEXT_PROPERTIES = {
  messageId: 'Message id',
  subject: 'Subject (label)',
  contentType: 'Content type',
  correlationId: 'Correlation id',
  to: 'To',
  replyTo: 'Reply to',
  replyToSessionId: 'Reply to session id',
  partitionKey: 'Partition key',
} as const;

export const PROPERTY_TYPES = [
  'string',
  'int',
  'long',
  'double',
  'decimal',
  'boolean',
  'timestamp',
  'uuid',
  'binary',
] as const;

const TERMS = {
  attributesLabel: 'Application properties',
  messageTerms: {
    ready: 'Active',
    delayed: 'Scheduled',
    inFlight: 'Locked',
    parked: 'Deferred',
    group: 'Session id',
  },
} as const;

const TOPIC_IN_NAME = '^.*/Subscriptions/';

const SENDABLE = {
  ...TERMS,
  sendOptions: [{ field: 'groupId', label: 'Session id' }, DELAY],
  sendProperties: [
    ...Object.entries(TEXT_PROPERTIES).map(([name, label], i) => ({ name, label, advanced: i > 2 })),
    {
      name: 'timeToLive',
      label: 'Time to live',
      help: 'An ISO 8601 duration, such as PT10M.',
      advanced: true,
    },
  ],
  attributeTypes: {
    names: PROPERTY_TYPES,
    help: 'Write a timestamp in ISO 8601, and a binary value in Base64.',
  },
} as const;

export const PROTOCOL: ProtocolDescription = {
  name: 'servicebus',
  title: 'Service Bus',
  color: '#0f8b9e',
  kinds: [
    { kind: 'servicebus-queue', list: 'queues', ...SENDABLE },
    {
      kind: 'servicebus-topic',
      list: 'topics',
      ...SENDABLE,
      delayedTab: 'Scheduled messages',
      subscribe: {
        kind: 'servicebus-subscription',
        button: 'Subscribe',
        countLabel: 'Subscriptions',
        fields: { topic: 'name' },
      },
    },
    {
      kind: 'servicebus-subscription',
      list: 'queues',
      tab: 'Service Bus subscriptions',
      shortTitle: 'Subscription',
      hiddenOnMap: TOPIC_IN_NAME,
      sendOptions: [],
      ...TERMS,
      subscribe: {
        kind: 'servicebus-rule',
        button: 'Add a rule',
        countLabel: 'Rules',
        fields: { topic: 'definition.topic', subscription: 'definition.name' },
      },
    },
    {
      kind: 'servicebus-dead-letter-queue',
      list: 'queues',
      tab: 'Service Bus dead letters',
      shortTitle: 'Dead letters',
      hiddenOnMap: `${TOPIC_IN_NAME}|/\\$DeadLetterQueue$`,
      sendOptions: [],
      ...TERMS,
    },
    {
      kind: 'servicebus-rule',
      list: 'routing',
      tab: 'Service Bus rules',
      from: ['topic'],
      to: ['subscription'],
      filter: ['sqlFilter', 'correlationFilter'],
    },
  ],
};

/** Whether the `user-agent` of an `open` is that of Azure's JMS library, which Spring Cloud Azure's JMS starter uses. */
export function isJmsClient(userAgent: string): boolean {
  return userAgent.startsWith('ServiceBusJms');
}
