import { strictPoints } from '../../../core/strict/points.ts';

const DOCS = 'https://learn.microsoft.com/azure/service-bus-messaging';
const QUOTAS = `[Quotas](${DOCS}/service-bus-quotas)`;
const PARTITIONING = `[Partitioning](${DOCS}/service-bus-partitioning)`;
const EXCEPTIONS = `[Exceptions](${DOCS}/service-bus-resource-manager-exceptions)`;

export const SERVICE_BUS_POINTS = strictPoints('Service Bus', {
  'servicebus-session-forwarding': {
    rule: 'A queue or subscription with `RequiresSession` cannot have `ForwardTo`.',
    otherwise: 'Its messages are forwarded.',
    source: `[Auto-forwarding](${DOCS}/service-bus-auto-forwarding)`,
  },
  'servicebus-express-duplicates': {
    rule: 'An entity cannot have both `EnableExpress` and `RequiresDuplicateDetection`.',
    otherwise: 'Duplicates are detected.',
    source: EXCEPTIONS,
  },
  'servicebus-entity-size': {
    rule: '`MaxSizeInMegabytes` must be 1, 2, 3, 4, 5, 10, 20, 40 or 80 times 1024.',
    otherwise: 'Any size is accepted.',
    source: `${EXCEPTIONS}, ${QUOTAS}`,
  },
  'servicebus-full-entity': {
    rule: "`MaxSizeInMegabytes` counts messages in every state, dead letters too, and a topic's counts those of its fullest subscription.",
    otherwise: "Only a queue's active messages count.",
    source: QUOTAS,
  },
  'servicebus-partitioned-entities': {
    isWarning: true,
    rule: 'At most 100 queues and topics can have `EnablePartitioning`. The Premium tier has no such limit.',
    otherwise: 'They only count towards the limit on all entities.',
    source: QUOTAS,
  },
  'servicebus-rule-name': {
    rule: "A rule's name, other than `$Default` or `$default`, has only letters, digits, dots, underscores and hyphens.",
    otherwise: 'Most other characters are accepted.',
    source:
      '[Naming rules](https://learn.microsoft.com/azure/azure-resource-manager/management/resource-name-rules#microsoftservicebus)',
  },
  'servicebus-topic-filters': {
    rule: "A topic's subscriptions can have 2,000 SQL filters and 100,000 correlation filters together.",
    otherwise: 'Each subscription can have 2,000 rules.',
    source: QUOTAS,
  },
  'servicebus-action-statements': {
    rule: "A rule's action can have 32 statements.",
    otherwise: 'Only its length is limited.',
    source: QUOTAS,
  },
  'servicebus-property-size': {
    rule: 'One application property can have 32 KiB.',
    otherwise: 'Only the 64 KiB of all properties are checked.',
    source: QUOTAS,
  },
  'servicebus-batch-size': {
    rule: 'A batch of several messages can have 1 MiB, even if the entity takes larger messages.',
    otherwise: "The entity's message size applies.",
    source: QUOTAS,
  },
  'servicebus-partition-key': {
    rule: 'A message to a partitioned entity cannot have a partition key that differs from its session id.',
    otherwise: 'The session id is used.',
    source: PARTITIONING,
  },
  'servicebus-partitioned-duplicates': {
    rule: 'With partitioning and duplicate detection, a message needs a session id, partition key or message id, and those of a batch need the same one.',
    otherwise: 'The messages are stored.',
    source: "[Azure's answers](https://github.com/Azure/azure-sdk-for-python/issues/21955)",
  },
  'servicebus-partitioned-transaction': {
    rule: 'The messages that a transaction sends to a partitioned entity must all have the same partition key or session id.',
    otherwise: 'The transaction commits.',
    source: PARTITIONING,
  },
  'servicebus-cross-entity-receiver': {
    rule: 'A client with cross-entity transactions can receive only from the first queue or topic that it has used.',
    otherwise: 'It can receive from any entity. Only one transaction cannot settle messages of two.',
    source:
      '[Transactions across entities](https://github.com/Azure/azure-sdk-for-net/blob/main/sdk/servicebus/Azure.Messaging.ServiceBus/samples/Sample06_Transactions.md)',
  },
  'servicebus-send-via-disabled': {
    rule: "A message that is sent via a queue to a disabled entity goes to that queue's transfer dead-letter queue.",
    otherwise: 'The link, the send or the commit is refused.',
    source: `[Dead-letter queues](${DOCS}/service-bus-dead-letter-queues)`,
  },
  'servicebus-session-expiry': {
    rule: 'When a message of a session expires, the other active messages of that session expire with it.',
    otherwise: 'They are delivered.',
    source: `[Sessions](${DOCS}/message-sessions#message-expiration)`,
  },
  'servicebus-peek-count': {
    isRoutine: true,
    rule: 'One peek returns at most 250 messages.',
    otherwise: 'It returns up to 1,000.',
    source: QUOTAS,
  },
  'servicebus-batch-deletion': {
    isWarning: true,
    rule: 'One batch deletion can ask for at most 500 messages. The Premium tier may allow 4,000.',
    otherwise: 'It deletes up to 4,000.',
    source: QUOTAS,
  },
  'servicebus-selector-keyword': {
    rule: 'A JMS selector cannot use `LIKE` or `BETWEEN`.',
    otherwise: 'Both work.',
    source: `[JMS features](${DOCS}/java-message-service-20-entities)`,
  },
});
