// Turns the definitions of topics and subscriptions into the API's messages, and runs the API's operations with them.
import { fromJson, type DescMessage, type JsonValue, type Message } from '@bufbuild/protobuf';
import type * as v from 'valibot';
import type { Authority } from '../../../core/access/authority.ts';
import { prefixOfKey } from '../../kit/access/namespaces.ts';
import type { Actor } from '../../kit/resources/resources.ts';
import { invalidArgument } from '../errors.ts';
import { DELETED_TOPIC, resourceName, type Collection } from '../names/resource-names.ts';
import { PUBLISHER_OPERATIONS } from '../publisher/operations/index.ts';
import { MUTABLE_SUBSCRIPTION_FIELDS, MUTABLE_TOPIC_FIELDS } from '../requests/mutable-fields.ts';
import { requireAccess } from '../requests/access.ts';
import { DELETED_SCHEMA } from '../schemas/names.ts';
import type { GcpServices } from '../services.ts';
import { SUBSCRIBER_OPERATIONS } from '../subscriber/operations/index.ts';
import {
  SubscriptionSchema,
  TopicSchema,
  type Subscription,
  type Topic,
} from '../wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { subscriptionDefinition, topicDefinition } from './schema.ts';

export type Declared = Readonly<Record<string, JsonValue>> & {
  readonly name: string;
  readonly project?: string;
};
/** Gives the services as one client may use them. */
export type ServicesOf = (client: Authority) => GcpServices;

/** How the API names one kind of resource. Its methods are `create`, `update` and `delete`, followed by `noun`. */
export interface Api {
  readonly noun: 'Topic' | 'Subscription';
  readonly collection: Collection;
  readonly message: DescMessage;
  readonly schema: v.GenericSchema<unknown, Declared>;
  readonly keyFields: readonly string[];
  /** The fields that an update may change, as the proto spells them. */
  readonly mutable: ReadonlySet<string>;
  readonly current: (services: GcpServices, name: string) => Message;
}

export const TOPICS: Api = {
  noun: 'Topic',
  collection: 'topics',
  message: TopicSchema,
  schema: topicDefinition,
  keyFields: ['name'],
  mutable: MUTABLE_TOPIC_FIELDS,
  current: ({ catalog }, name) => catalog.requireTopic(name).resource,
};

export const SUBSCRIPTIONS: Api = {
  noun: 'Subscription',
  collection: 'subscriptions',
  message: SubscriptionSchema,
  schema: subscriptionDefinition,
  keyFields: ['name', 'topic'],
  mutable: MUTABLE_SUBSCRIPTION_FIELDS,
  current: ({ catalog }, name) => catalog.requireSubscription(name).resource,
};

/** Runs a method of the Publisher or the Subscriber, with the permission checks of the API. */
export async function callApi(
  servicesOf: ServicesOf,
  { client }: Actor,
  method: string,
  request: object,
): Promise<unknown> {
  const services = servicesOf(client);
  requireAccess({ client, projects: services.catalog.projects }, method, request);
  const operation = PUBLISHER_OPERATIONS[method] ?? SUBSCRIBER_OPERATIONS[method];
  return operation?.(services, request as never, { on: () => undefined });
}

/** The message for a definition. Each name that is only an id gets the definition's project. */
export function messageOf(
  { message: schema, collection }: Api,
  { project: given, ...definition }: Declared,
  defaultProject: string,
): Message {
  const project = given ?? defaultProject;
  let message: Message &
    Partial<Pick<Topic, 'schemaSettings'> & Pick<Subscription, 'topic' | 'deadLetterPolicy'>>;
  try {
    message = fromJson(schema, { ...definition, name: fullName(project, collection, definition.name) });
  } catch (error) {
    throw invalidArgument((error as Error).message);
  }
  const linked = (name: string, to: Collection): string =>
    ['', DELETED_TOPIC, DELETED_SCHEMA].includes(name) ? name : fullName(project, to, name);
  const { topic, deadLetterPolicy: policy, schemaSettings: settings } = message;
  if (topic !== undefined) message.topic = linked(topic, 'topics');
  if (policy !== undefined) policy.deadLetterTopic = linked(policy.deadLetterTopic, 'topics');
  if (settings !== undefined) settings.schema = linked(settings.schema, 'schemas');
  return message;
}

export function fullName(project: string, collection: Collection, name: string): string {
  return name.includes('/') && prefixOfKey(name) === '' ? name : resourceName(project, collection, name);
}
