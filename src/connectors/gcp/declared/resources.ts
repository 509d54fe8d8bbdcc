import type { Authority } from '../../../core/access/authority.ts';
import { BROKER_ITSELF } from '../../../core/access/own-authority.ts';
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
import { declarationsIn, type Declaration } from '../../kit/resources/declarations.ts';
import {
  withOperations,
  type Actor,
  type ConnectorResources,
  type ResourceOperations,
} from '../../kit/resources/resources.ts';
import { requireAccess } from '../requests/access.ts';
import type { GcpConfig } from '../config.ts';
import { projectDeclarations } from '../emulator/projects.ts';
import { brokerErrorOf, invalidArgument } from '../errors.ts';
import { portableWriter, readPortable } from '../messages/portable.ts';
import { publishForAdmin } from '../publisher/admin-publish.ts';
import { PUBLISHER_OPERATIONS } from '../publisher/operations/index.ts';
import { previewPublish } from '../publisher/preview.ts';
import { resourceName, type Collection } from '../names/resource-names.ts';
import { prefixOfKey } from '../../kit/access/namespaces.ts';
import { gcpResources } from '../resources.ts';
import type { GcpServices } from '../services.ts';
import { SUBSCRIBER_OPERATIONS } from '../subscriber/operations/index.ts';
import { SubscriptionSchema, TopicSchema } from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { subscriptionDefinition, topicDefinition } from './schema.ts';
import { withRouteEndpoints } from '../../kit/resources/resource-subscription.ts';
import { SUBSCRIPTION_KIND, TOPIC_KIND } from '../registry/records.ts';

type Declared = Readonly<Record<string, JsonValue>> & { readonly name: string; readonly project?: string };
type ServicesOf = (client: Authority) => GcpServices;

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

export function declarationsOf({ topics, subscriptions, projects }: GcpConfig): readonly Declaration[] {
  return [
    ...declarationsIn('connectors.pubSub.topics', 'pubsub-topic', topics),
    ...declarationsIn('connectors.pubSub.subscriptions', 'pubsub-subscription', subscriptions),
    ...projects.flatMap(projectDeclarations),
  ];
}

/** The resources of the running connector. `servicesOf` gives the services as one client may use them. */
export function runningResources(servicesOf: ServicesOf): ConnectorResources {
  const { broker, catalog } = servicesOf(BROKER_ITSELF);
  const running = withOperations(gcpResources(broker.registry, catalog.projects), brokerErrorOf, {
    'pubsub-topic': {
      operations: operationsOf(servicesOf, TOPICS),
      publish: (request) => publishForAdmin(servicesOf(request.client), request),
      preview: (request, message) => previewPublish(servicesOf(request.client), request, message),
    },
    'pubsub-subscription': { operations: operationsOf(servicesOf, SUBSCRIPTIONS) },
  });
  const { defaultProject } = servicesOf(BROKER_ITSELF).config;
  const reader = async () => readPortable;
  return withRouteEndpoints(running, {
    'pubsub-subscription': { registryKind: SUBSCRIPTION_KIND, reader },
    'pubsub-topic': {
      registryKind: TOPIC_KIND,
      reader,
      writer: async (request) => portableWriter(servicesOf(request.client), request),
      internalSubscription: {
        joinKind: SUBSCRIPTION_KIND,
        partsOf({ source, name }) {
          const topic = catalog.projects.reachableName(defaultProject, 'topics', source);
          // An empty policy keeps the subscription from expiring.
          const definition = { name, project: topic.split('/')[1], topic, expirationPolicy: {} };
          return { queue: { kind: 'pubsub-subscription', definition } };
        },
      },
    },
  });
}

function operationsOf(servicesOf: ServicesOf, api: Api): ResourceOperations<Declared> {
  const { noun, collection, message, schema, keyFields } = api;
  const field = noun.toLowerCase();
  const { projects } = servicesOf(BROKER_ITSELF).catalog;
  const { defaultProject } = servicesOf(BROKER_ITSELF).config;
  const nameOf = (id: string): string => projects.reachableName(defaultProject, collection, id);
  const call = async ({ client }: Actor, method: string, request: object): Promise<unknown> => {
    requireAccess({ client, projects }, method, request);
    const operation = PUBLISHER_OPERATIONS[method] ?? SUBSCRIBER_OPERATIONS[method];
    return operation?.(servicesOf(client), request as never, { on: () => undefined });
  };
  return {
    schema,
    keyFields,
    idOf: ({ name, project = defaultProject }) =>
      projects.keyOf(fullName(project, collection, name), collection),
    create: (actor, definition) => call(actor, `create${noun}`, messageOf(api, definition, defaultProject)),
    async update(actor, id, definition) {
      const wanted = messageOf(api, definition, defaultProject);
      const current = api.current(servicesOf(BROKER_ITSELF), nameOf(id));
      const paths = differingFields(message, definition, wanted, current);
      // Naming the same endpoint again takes over a paused subscription.
      const isOwned =
        api === SUBSCRIPTIONS &&
        servicesOf(BROKER_ITSELF).catalog.subscription(id)?.record.owner !== undefined;
      if (isOwned && 'pushConfig' in definition && !paths.includes('push_config')) paths.push('push_config');
      if (paths.length === 0) return;
      await call(actor, `update${noun}`, { [field]: wanted, updateMask: create(FieldMaskSchema, { paths }) });
    },
    delete: (actor, { id }) => call(actor, `delete${noun}`, { [field]: nameOf(id) }),
  };
}

function messageOf(
  { message, collection }: Api,
  { project: given, ...definition }: Declared,
  defaultProject: string,
): Message {
  const project = given ?? defaultProject;
  const { name, topic } = definition;
  const names = {
    name: fullName(project, collection, name),
    ...(typeof topic === 'string' && { topic: fullName(project, 'topics', topic) }),
  };
  try {
    return fromJson(message, { ...definition, ...names });
  } catch (error) {
    throw invalidArgument((error as Error).message);
  }
}

function fullName(project: string, collection: Collection, name: string): string {
  return name.includes('/') && prefixOfKey(name) === '' ? name : resourceName(project, collection, name);
}

/** The fields that the definition lists and whose values differ. */
function differingFields(
  schema: DescMessage,
  definition: Declared,
  wanted: Message,
  current: Message,
): string[] {
  const [left, right] = [toJson(schema, wanted) as JsonObject, toJson(schema, current) as JsonObject];
  // A resource may be known under several projects, so only the ids in names are compared.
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
