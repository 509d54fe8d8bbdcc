import {
  create,
  fromJson,
  toJson,
  type DescMessage,
  type JsonObject,
  type JsonValue,
  type Message,
} from '@bufbuild/protobuf';
import { FieldMaskSchema } from '@bufbuild/protobuf/wkt';
import { isDeepStrictEqual } from 'node:util';
import type * as v from 'valibot';
import type { Client } from '../../../core/access/gatekeeper.js';
import { declarationsIn, type Declaration } from '../../kit/declarations.js';
import {
  withOperations,
  type Actor,
  type ConnectorResources,
  type ResourceOperations,
} from '../../kit/resources.js';
import { requireAccess } from '../access.js';
import type { GcpConfig } from '../config.js';
import { invalidArgument } from '../errors.js';
import { brokerErrorOf, publishForAdmin } from '../publisher/admin-publish.js';
import { PUBLISHER_OPERATIONS } from '../publisher/operations/index.js';
import { parseResourceName, resourceName, type Collection } from '../resource-names.js';
import { gcpResources } from '../resources.js';
import type { GcpServices } from '../services.js';
import { SUBSCRIBER_OPERATIONS } from '../subscriber/operations/index.js';
import { SubscriptionSchema, TopicSchema } from '../wire/gen/google/pubsub/v1/pubsub_pb.js';
import { subscriptionDefinition, topicDefinition } from './schema.js';

/** The project of names that are only an id. Projects are not told apart. */
const PROJECT = 'polymq';

type Declared = Readonly<Record<string, JsonValue>> & { readonly name: string };
type ServicesOf = (client: Client | undefined) => GcpServices;

/** How the API names one kind of resource. Its methods are `create`, `update` and `delete`, followed by `noun`. */
interface Api {
  readonly noun: 'Topic' | 'Subscription';
  readonly collection: Collection;
  readonly message: DescMessage;
  readonly schema: v.GenericSchema<unknown, Declared>;
  readonly keyFields: readonly string[];
  readonly current: (services: GcpServices, name: string) => Message;
}

const TOPICS: Api = {
  noun: 'Topic',
  collection: 'topics',
  message: TopicSchema,
  schema: topicDefinition,
  keyFields: ['name'],
  current: ({ catalog }, name) => catalog.requireTopic(name).resource,
};

const SUBSCRIPTIONS: Api = {
  noun: 'Subscription',
  collection: 'subscriptions',
  message: SubscriptionSchema,
  schema: subscriptionDefinition,
  keyFields: ['name', 'topic'],
  current: ({ catalog }, name) => catalog.requireSubscription(name).resource,
};

export function declarationsOf({ topics, subscriptions }: GcpConfig): readonly Declaration[] {
  return [
    ...declarationsIn('connectors.pubSub.topics', 'pubsub-topic', topics),
    ...declarationsIn('connectors.pubSub.subscriptions', 'pubsub-subscription', subscriptions),
  ];
}

/** The resources of the running connector. `servicesOf` gives the services as one client may use them. */
export function runningResources(servicesOf: ServicesOf): ConnectorResources {
  return withOperations(gcpResources(servicesOf(undefined).broker.registry), brokerErrorOf, {
    'pubsub-topic': {
      operations: operationsOf(servicesOf, TOPICS),
      publish: (request) => publishForAdmin(servicesOf(request.client), request),
    },
    'pubsub-subscription': { operations: operationsOf(servicesOf, SUBSCRIPTIONS) },
  });
}

function operationsOf(servicesOf: ServicesOf, api: Api): ResourceOperations<Declared> {
  const { noun, collection, message, schema, keyFields } = api;
  const field = noun.toLowerCase();
  const call = async ({ client }: Actor, method: string, request: object): Promise<unknown> => {
    if (client !== undefined) requireAccess(client, method, request);
    const operation = PUBLISHER_OPERATIONS[method] ?? SUBSCRIBER_OPERATIONS[method];
    return operation?.(servicesOf(client), request as never, { on: () => undefined });
  };
  return {
    schema,
    keyFields,
    idOf: ({ name }) => parseResourceName(fullName(name, collection), collection).id,
    create: (actor, definition) => call(actor, `create${noun}`, messageOf(api, definition)),
    async update(actor, id, definition) {
      const wanted = messageOf(api, definition);
      const current = api.current(servicesOf(undefined), fullName(id, collection));
      const paths = differingFields(message, definition, wanted, current);
      if (paths.length === 0) return;
      await call(actor, `update${noun}`, { [field]: wanted, updateMask: create(FieldMaskSchema, { paths }) });
    },
    delete: (actor, { id }) => call(actor, `delete${noun}`, { [field]: fullName(id, collection) }),
  };
}

function messageOf({ message, collection }: Api, definition: Declared): Message {
  const { name, topic } = definition;
  const names = {
    name: fullName(name, collection),
    ...(typeof topic === 'string' && { topic: fullName(topic, 'topics') }),
  };
  try {
    return fromJson(message, { ...definition, ...names });
  } catch (error) {
    throw invalidArgument((error as Error).message);
  }
}

function fullName(name: string, collection: Collection): string {
  return name.includes('/') ? name : resourceName(PROJECT, collection, name);
}

/** The fields that the definition lists and whose values differ. */
function differingFields(
  schema: DescMessage,
  definition: Declared,
  wanted: Message,
  current: Message,
): string[] {
  const [left, right] = [toJson(schema, wanted) as JsonObject, toJson(schema, current) as JsonObject];
  // Projects are not told apart, so only the ids in names are compared.
  const valueOf = (json: JsonObject, field: string): JsonValue | undefined => {
    const value = json[field];
    return (field === 'name' || field === 'topic') && typeof value === 'string'
      ? value.split('/').pop()
      : value;
  };
  return schema.fields
    .filter(({ name, jsonName }) => jsonName in definition || name in definition)
    .filter(({ jsonName }) => !isDeepStrictEqual(valueOf(left, jsonName), valueOf(right, jsonName)))
    .map(({ name }) => name);
}
