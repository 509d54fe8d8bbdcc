import * as v from 'valibot';
import { PLAIN_NAME, writtenAs, type Form, type MapForm } from '../../../input/files/form.ts';
import { declarationsSetting } from '../../../input/schemas/settings.ts';
import { filledText, oneOf, openStructure, structure, tableOf } from '../../../input/schemas/shapes.ts';

type Json = string | number | boolean | null | Json[] | { [name: string]: Json };

const json: v.GenericSchema<unknown, Json> = v.union(
  [
    v.string(),
    v.pipe(v.number(), v.finite()),
    v.boolean(),
    v.null(),
    v.array(v.lazy(() => json)),
    tableOf(v.lazy(() => json)),
  ],
  'must be text, a finite number, true, false, null, a list or a map',
);

type Fields = Readonly<Record<string, Form>>;

/** A protobuf message in JSON, whose fields have a camelCase and a snake_case name. The operations check unlisted fields. */
function message(fields: Fields): MapForm {
  const snakeCase = Object.entries(fields).map(
    ([name, form]) => [name.replace(/[A-Z]/g, (char) => `_${char.toLowerCase()}`), form] as const,
  );
  return { fields: { ...fields, ...Object.fromEntries(snakeCase) }, others: 'any' };
}

const TEXT_MAP: Form = { fields: {}, others: 'text' };

const COMMON_FIELDS: Fields = {
  name: 'text',
  labels: TEXT_MAP,
  tags: TEXT_MAP,
  messageRetentionDuration: 'text',
  messageTransforms: {
    items: message({
      javascriptUdf: message({ functionName: 'text', code: 'text' }),
      enabled: 'boolean',
      disabled: 'boolean',
    }),
  },
};

export const TOPIC_FORM = message({
  ...COMMON_FIELDS,
  kmsKeyName: 'text',
  messageStoragePolicy: message({
    allowedPersistenceRegions: { items: 'text' },
    enforceInTransit: 'boolean',
  }),
  schemaSettings: message({
    schema: 'text',
    encoding: { choices: ['JSON', 'BINARY'], isOpen: true },
    firstRevisionId: 'text',
    lastRevisionId: 'text',
  }),
});

export const SUBSCRIPTION_FORM = message({
  ...COMMON_FIELDS,
  topic: 'text',
  pushConfig: message({
    pushEndpoint: 'text',
    attributes: TEXT_MAP,
    oidcToken: message({ serviceAccountEmail: 'text', audience: 'text' }),
    noWrapper: message({ writeMetadata: 'boolean' }),
  }),
  ackDeadlineSeconds: 'number',
  retainAckedMessages: 'boolean',
  enableMessageOrdering: 'boolean',
  enableExactlyOnceDelivery: 'boolean',
  expirationPolicy: message({ ttl: 'text' }),
  filter: 'text',
  deadLetterPolicy: message({ deadLetterTopic: 'text', maxDeliveryAttempts: 'number' }),
  retryPolicy: message({ minimumBackoff: 'text', maximumBackoff: 'text' }),
  detached: 'boolean',
  topicMessageRetentionDuration: 'text',
});

/** `project` applies to the names in a definition that are only an id. */
const project = v.exactOptional(filledText);

export const topicDefinition = openStructure({ name: filledText, project }, json);
export const subscriptionDefinition = openStructure({ name: filledText, topic: filledText, project }, json);

export const declaredSchemas = declarationsSetting(
  structure({ name: filledText, project, type: oneOf(['AVRO', 'PROTOCOL_BUFFER']), definition: filledText }),
  'The declared schemas. Each has `name` (an id), `type`, `definition` and an optional `project`. ' +
    'A definition that differs from the latest revision is committed as a new one.',
);

export const declaredTopics = declarationsSetting(
  writtenAs(topicDefinition, { ...TOPIC_FORM, ...PLAIN_NAME }),
  'The declared topics. Each is a name, or has `name` (an id or a full resource name), an ' +
    'optional `project` and any fields of the REST API. What is not listed has its default.',
);

export const declaredSubscriptions = declarationsSetting(
  writtenAs(subscriptionDefinition, SUBSCRIPTION_FORM),
  'The declared subscriptions. Each has `name` and `topic` (ids or full resource names), an ' +
    'optional `project` and any fields of the REST API. What is not listed has its default, except that it never expires.',
);
