import * as v from 'valibot';
import { stringifyExactJson } from '../../../base/exact-json.ts';
import { writtenAs, writtenWith, type Form } from '../../../input/files/form.ts';
import { declarationsSetting } from '../../../input/schemas/settings.ts';
import { filledText, httpUrl, structure, tableOf, whole } from '../../../input/schemas/shapes.ts';
import { accountIdText, regionText } from './namespace-schema.ts';
import { QUEUE_ATTRIBUTES_BY_NAME, type QueueAttribute } from './queue-attribute-table.ts';

const attributeTable = tableOf(
  v.pipe(
    v.union(
      [v.string(), v.pipe(v.number(), v.finite()), v.boolean(), tableOf(v.unknown())],
      'must be text, a number, true or false, or a map',
    ),
    v.transform(stringifyValue),
  ),
);

/** Attributes under AWS's names. Policies may be maps. The operations check the values, and the names not listed here. */
function attributesWith(fields: Readonly<Record<string, Form>>) {
  return v.optional(writtenAs(attributeTable, { fields, others: 'text' }), {});
}

const choice = (...choices: readonly string[]): Form => ({ choices, isOpen: true });

function formOf(attribute: QueueAttribute): Form {
  if (attribute.type === 'choice') return choice(...attribute.choices);
  return attribute.type === 'json' ? 'any' : attribute.type;
}

const queueAttributes = attributesWith(
  Object.fromEntries([...QUEUE_ATTRIBUTES_BY_NAME].map(([name, attribute]) => [name, formOf(attribute)])),
);

const topicAttributes = attributesWith({
  DisplayName: 'text',
  Policy: 'any',
  DeliveryPolicy: 'any',
  KmsMasterKeyId: 'text',
  TracingConfig: choice('PassThrough', 'Active'),
  SignatureVersion: 'number',
  FifoTopic: 'boolean',
  ContentBasedDeduplication: 'boolean',
  FifoThroughputScope: choice('Topic', 'MessageGroup'),
  ArchivePolicy: 'any',
});

const subscriptionAttributes = attributesWith({
  RawMessageDelivery: 'boolean',
  FilterPolicy: 'any',
  FilterPolicyScope: choice('MessageAttributes', 'MessageBody'),
  RedrivePolicy: 'any',
  DeliveryPolicy: 'any',
  ReplayPolicy: 'any',
});

const tags = v.optional(tableOf(v.string()), {});

/** Where a queue or topic is created while namespaces are on. */
const namespaceFields = { region: v.optional(regionText), accountId: v.optional(accountIdText) };

/** A queue of the configuration file. */
export const declaredQueue = structure({
  name: filledText,
  ...namespaceFields,
  attributes: queueAttributes,
  tags,
  /** A short form of RedrivePolicy. */
  deadLetter: v.optional(structure({ queue: filledText, maxReceiveCount: whole(1, 1_000) })),
});

const subscriptionFields = {
  queue: v.optional(filledText),
  url: v.optional(httpUrl),
  function: v.optional(filledText),
  attributes: subscriptionAttributes,
};

function hasOneEndpoint<
  T extends { queue?: string | undefined; url?: string | undefined; function?: string | undefined },
>() {
  return v.check<T, string>(
    (given) => [given.queue, given.url, given.function].filter((one) => one !== undefined).length === 1,
    'needs either queue or url or function, and only one of them',
  );
}

const topicFields = { name: filledText, ...namespaceFields, attributes: topicAttributes, tags };

export const topicDefinition = structure(topicFields);
export const subscriptionDefinition = v.pipe(
  structure({ topic: filledText, ...subscriptionFields }),
  hasOneEndpoint(),
);

/** In the configuration file, subscriptions are listed inside their topic. */
const declaredSubscription = v.pipe(
  writtenWith(structure(subscriptionFields), {
    fromName: (name) => (name.includes('://') ? { url: name } : { queue: name }),
  }),
  hasOneEndpoint(),
);
const declaredTopic = structure({
  ...topicFields,
  subscriptions: v.optional(v.array(declaredSubscription), []),
});

export type DeclaredQueue = v.InferOutput<typeof declaredQueue>;
export type TopicDefinition = v.InferOutput<typeof topicDefinition>;
export type SubscriptionDefinition = v.InferOutput<typeof subscriptionDefinition>;

export const declaredQueues = declarationsSetting(
  declaredQueue,
  'The declared SQS queues. Each is a name, or has `name`, `attributes`, `tags` and ' +
    '`deadLetter` (`queue`, `maxReceiveCount`). What is not listed has its default. With ' +
    'namespaces, it may have `region` and `accountId`.',
);

export const declaredTopics = declarationsSetting(
  declaredTopic,
  'The declared SNS topics. Each is a name, or has `name`, `attributes`, `tags` and ' +
    '`subscriptions`. A subscription has a `queue`, a `url` or a `function`, and may have `attributes`. With namespaces, a ' +
    'topic may have `region` and `accountId`.',
);

function stringifyValue(value: string | number | boolean | Readonly<Record<string, unknown>>): string {
  return typeof value === 'object' ? stringifyExactJson(value) : String(value);
}
