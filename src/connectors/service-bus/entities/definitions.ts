// Entities as the configuration file, the admin API and the importers define them. The fields have the names that Azure's SDKs use.
import * as v from 'valibot';
import { filledText, oneOf, structure, tableOf, textLike, whole } from '../../../input/schemas/shapes.ts';

export const STATUSES = ['Active', 'Disabled', 'SendDisabled', 'ReceiveDisabled'] as const;
export const RIGHTS = ['Send', 'Listen', 'Manage'] as const;
export const DURATION =
  /^P(?!$)(?:(\d+)W)?(?:(\d+)D)?(?:T(?!$)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/;

const duration = v.optional(textLike(DURATION, 'an ISO 8601 duration, such as PT30S, PT5M or P14D'));
const flag = v.optional(v.boolean());
const text = v.optional(v.string());

const common = {
  status: v.optional(oneOf(STATUSES)),
  defaultMessageTimeToLive: duration,
  autoDeleteOnIdle: duration,
  enableBatchedOperations: flag,
  userMetadata: text,
};

/** Of queues and topics. */
const sending = {
  requiresDuplicateDetection: flag,
  duplicateDetectionHistoryTimeWindow: duration,
  maxSizeInMegabytes: v.optional(whole(1)),
  maxMessageSizeInKilobytes: v.optional(whole(1, 102_400)),
  enablePartitioning: flag,
  enableExpress: flag,
};

/** Of queues and subscriptions. An empty forwarding target means none. */
const receiving = {
  lockDuration: duration,
  maxDeliveryCount: v.optional(whole(1, 2 ** 31 - 1)),
  requiresSession: flag,
  deadLetteringOnMessageExpiration: flag,
  forwardTo: text,
  forwardDeadLetteredMessagesTo: text,
};

const plainValues = v.optional(tableOf(v.union([v.string(), v.number(), v.boolean()])));

/** Without `sqlFilter` and `correlationFilter`, a rule accepts every message. */
const ruleFields = {
  name: filledText,
  sqlFilter: v.optional(filledText),
  correlationFilter: v.optional(
    structure({
      correlationId: text,
      messageId: text,
      to: text,
      replyTo: text,
      label: text,
      sessionId: text,
      replyToSessionId: text,
      contentType: text,
      properties: plainValues,
    }),
  ),
  action: text,
};

const subscriptionFields = {
  name: filledText,
  ...common,
  ...receiving,
  deadLetteringOnFilterEvaluationExceptions: flag,
  /** Replaces all rules. Absent: a new or declared subscription gets the rule `$Default`, which accepts every message. */
  rules: v.optional(v.array(structure(ruleFields))),
};

export const queueDefinition = structure({ name: filledText, ...common, ...sending, ...receiving });
export const topicDefinition = structure({ name: filledText, ...common, ...sending, supportOrdering: flag });
export const subscriptionDefinition = structure({ topic: filledText, ...subscriptionFields });
export const ruleDefinition = structure({ topic: filledText, subscription: filledText, ...ruleFields });

export type QueueDefinition = v.InferOutput<typeof queueDefinition>;
export type TopicDefinition = v.InferOutput<typeof topicDefinition>;
export type SubscriptionDefinition = v.InferOutput<typeof subscriptionDefinition>;
export type RuleDefinition = NonNullable<SubscriptionDefinition['rules']>[number];
