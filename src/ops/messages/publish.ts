import { encodeKey, textAttributes, attributeTags } from '../../connectors/kit/portable/message.ts';
import { createStandIn, sendTargetOf } from './implicit-topics.ts';
import { NATIVE_KINDS } from '../../connectors/kit/resources/resource-kinds.ts';
import {
  cannotPublish,
  labelOf,
  type ResourceManager,
} from '../../connectors/kit/resources/resource-manager.ts';
import type {
  Actor,
  AdminMessage,
  Destination,
  PublishRequest,
  Resource,
  SavedFields,
} from '../../connectors/kit/resources/resources.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Tags } from '../../core/message.ts';
import { bodyBytesOf } from '../api/messages/message-json.ts';
import { Resources, withWarnings, type ResourceSource } from '../api/resources/resources.ts';
import type { ResourceKey } from '../resources/types.ts';
import { protocolOf } from '../resources/view.ts';
import type { Json } from '../api/responses/json.ts';
import { vanishedWarning, wouldVanish } from './reach.ts';
import { requireNeeds } from '../../connectors/kit/access/declarations.ts';
import { PUBLISH } from '../api/security/rights.ts';
import type { ProtocolCatalog } from '../protocols.ts';

/** Most destinations in the answer to a dry run. Those that get the message come first. */
const DESTINATIONS_MAX = 1000;

interface SavedJson extends Omit<SavedFields, 'attributeTypes'> {
  /** A list, because JSON parsers refuse or drop some member names, such as `__proto__`. */
  readonly attributes: readonly {
    readonly name: string;
    readonly value: string;
    readonly type?: string | undefined;
  }[];
}

/** Plain JSON, because it may be forwarded to another node. */
export interface PublishCall {
  readonly do: 'publish';
  readonly to: ResourceKey | ChannelName;
  readonly message: Pick<AdminMessage, 'groupId' | 'deduplicationId' | 'delayMs'> & {
    readonly routingKey?: string | undefined;
    readonly properties?: AdminMessage['fields'];
    readonly body: string;
    readonly bodyEncoding: 'text' | 'base64';
    readonly attributes: Readonly<Record<string, string>>;
    readonly attributeTypes?: Readonly<Record<string, string>> | undefined;
    readonly saved?: SavedJson | undefined;
    readonly dryRun: boolean;
  };
}

/** Whether this node knows the resource and runs its connector. */
export async function canPublishHere(
  source: ResourceSource | undefined,
  client: Client,
  { to }: PublishCall,
): Promise<boolean> {
  const resources = await Resources.open(source, client);
  const { manager } = resources;
  const resource =
    typeof to === 'string'
      ? (resources.implicitTopicOf(to) ?? resourceNamed(resources, client, to))
      : manager.collection(to.kind).get(to.id);
  const collection = resource && manager.collection(resource.kind);
  return collection?.publish !== undefined && collection.publishesHere?.() !== false;
}

/** Publishes one message as a client of the resource's protocol would, or makes a dry run. Returns the JSON of the response. */
export async function runPublish(
  source: ResourceSource | undefined,
  { client, senderId }: Actor & { readonly client: Client },
  {
    to,
    message: { body, bodyEncoding, attributes, attributeTypes = {}, saved, dryRun, ...rest },
  }: PublishCall,
): Promise<Json<'PublishResult' | 'Destinations'>> {
  const resources = await Resources.open(source, client);
  const { manager } = resources;
  const implicit =
    typeof to === 'string'
      ? await implicitTargetOf(source, resources, { client, senderId }, { to, saved, dryRun, ...rest })
      : undefined;
  if (typeof to === 'string' && (saved ?? rest.properties) !== undefined && !dryRun)
    await createIfNative(resources, client, to);
  const resource =
    implicit ?? (typeof to === 'string' ? existing(resources, client, to) : manager.get(client, to));
  manager.publisherOf(client, resource);
  const refusal = (text: string): BrokerError =>
    cannotPublish(resource, new BrokerError('invalid-argument', text));
  if ((rest.routingKey ?? '') !== '' && resource.role !== 'route')
    throw refusal('Only an exchange takes a routing key.');
  if ((rest.delayMs ?? 0) > 0 && manager.collection(resource.kind).takesDelay !== true)
    throw refusal('This kind of resource takes no delay.');
  const message = {
    ...rest,
    body: bodyBytesOf(body, bodyEncoding),
    key: encodeKey(rest.routingKey),
    properties: {},
    fields: rest.properties,
    attributes: textAttributes(
      new Map([
        ...(saved?.attributes ?? []).map(({ name, value }) => [name, value] as const),
        ...Object.entries(attributes),
      ]),
    ),
    attributeTypes: new Map(Object.entries(attributeTypes)),
    saved: saved && { ...saved, attributeTypes: typesOf(saved) },
  };
  const problem = sendFieldsProblem(source?.protocols, resource.kind, message);
  if (problem !== undefined) throw refusal(problem);
  const request = { client, senderId, resource, messages: [message] };
  if (dryRun) return preview(manager, request);
  const vanishes = await wouldVanish(manager, request, message);
  const { ids, error } = await manager.publish(request);
  if (error !== undefined) throw error;
  const warnings = [
    ...(typeof to === 'string' ? resources.namesakeWarnings(to) : []),
    ...lossWarnings(source, resource, saved),
    ...(vanishes ? [vanishedWarning(resource)] : []),
  ];
  return withWarnings<Json<'PublishResult'>>({ messageId: ids[0] as string }, warnings);
}

/** The call that shows whether a topic has subscribers. */
export function probeOf({ kind, id }: Resource): PublishCall {
  return {
    do: 'publish',
    to: { kind, id },
    message: { body: '', bodyEncoding: 'text', attributes: {}, dryRun: true },
  };
}

/** The implicit topic of this name, if the message is for it. Otherwise a restore gets a queue, as a plain send does. */
async function implicitTargetOf(
  source: ResourceSource | undefined,
  resources: Resources,
  actor: Actor & { readonly client: Client },
  {
    to,
    saved,
    properties,
    dryRun,
  }: Pick<PublishCall['message'], 'saved' | 'properties' | 'dryRun'> & { readonly to: ChannelName },
): Promise<Resource | undefined> {
  const implicit = resources.implicitTopicOf(to);
  if (implicit === undefined || resources.manager.collection(implicit.kind).publish === undefined)
    return undefined;
  if (properties !== undefined || saved?.protocol === protocolOf(implicit.kind)) return implicit;
  const { topic } = await sendTargetOf(
    resources,
    to,
    async (one) => (await runPublish(source, actor, probeOf(one))) as Json<'Destinations'>,
  );
  if (topic === undefined && saved !== undefined && !dryRun) await createStandIn(actor.client, implicit);
  return topic;
}

function typesOf({ attributes }: SavedJson): Tags {
  return new Map(attributes.flatMap(({ name, type }) => (type === undefined ? [] : [[name, type] as const])));
}

function lossWarnings(
  source: ResourceSource | undefined,
  resource: Resource,
  saved: SavedJson | undefined,
): readonly string[] {
  // A message format has the name of its connector.
  const format = source?.protocols.select(protocolOf(resource.kind))?.connector;
  if (saved?.protocol === undefined || saved.protocol === format) return [];
  return [
    `The messages were not saved in the format of ${labelOf(resource)}, so properties and attribute types may be lost. ` +
      '`polymq search --json` keeps everything within one protocol.',
  ];
}

/** A restore or a send with properties creates a missing native queue, as a plain send does. */
async function createIfNative(resources: Resources, client: Client, channel: ChannelName): Promise<void> {
  if (resources.manager.prefixOf(channel) !== undefined) return;
  const resource = resourceNamed(resources, client, channel);
  if (resource === undefined || resource.role === 'queue') resources.requireQueueName(channel);
  if (resource === undefined) await client.broker.change([{ do: 'create-queue', channel, ifMissing: true }]);
}

function existing(resources: Resources, client: Client, channel: ChannelName): Resource {
  const resource = resourceNamed(resources, client, channel);
  if (resource !== undefined) return resource;
  requireNeeds(client, PUBLISH.each.target, { channel, usesLog: false });
  throw resources.queueNotFound(channel);
}

function resourceNamed(resources: Resources, { broker }: Client, channel: ChannelName): Resource | undefined {
  const { manager } = resources;
  const native = (kind: string): Resource | undefined =>
    manager.kinds.includes(kind) ? manager.collection(kind).get(broker.resolve(channel)) : undefined;
  return (
    resources.topicOf(channel) ??
    manager.find(channel) ??
    resources.ownerOf(channel) ??
    native(NATIVE_KINDS.queue) ??
    native(NATIVE_KINDS.log)
  );
}

/** Destinations that the client may not see are left out. */
async function preview(manager: ResourceManager, request: PublishRequest): Promise<Json<'Destinations'>> {
  const {
    resource,
    client,
    messages: [message],
  } = request;
  const route = manager.collection(resource.kind).preview;
  if (route === undefined || message === undefined)
    return { destinations: [{ target: resource.channel, delivered: true }] };
  const all = await route(request, message).catch((caught: unknown) => {
    throw cannotPublish(resource, BrokerError.from(caught));
  });
  const isVisible = ({ channel }: Destination): boolean =>
    channel === undefined || client.sees('queue', channel) || client.sees('log', channel);
  const visible = all
    .filter(isVisible)
    .sort((a, b) => Number(a.reason !== undefined) - Number(b.reason !== undefined));
  const destinations = visible.slice(0, DESTINATIONS_MAX).map(({ channel, endpoint, via, reason }) => ({
    target: channel ?? endpoint ?? '',
    via,
    delivered: reason === undefined,
    reason,
  }));
  return { destinations, truncated: visible.length > DESTINATIONS_MAX || undefined };
}

/** Why a kind of resource does not take a message's properties or attribute types. Its connector checks their values. */
function sendFieldsProblem(
  catalog: ProtocolCatalog | undefined,
  kind: string,
  { attributes, fields = {}, attributeTypes = new Map() }: AdminMessage,
): string | undefined {
  const found = catalog?.connectors
    .flatMap(({ protocols }) => protocols.flatMap(({ kinds }) => kinds))
    .find((one) => one.kind === kind);
  const declared = found !== undefined && 'sendOptions' in found ? found : undefined;
  const names = declared?.sendProperties?.map(({ name }) => name) ?? [];
  const unknown = Object.keys(fields).find((name) => !names.includes(name));
  if (unknown !== undefined)
    return `Its messages have no property '${unknown}'. ${names.length === 0 ? 'They have only attributes.' : `The properties are: ${names.join(', ')}.`}`;
  if (attributeTypes.size > 0 && declared?.attributeTypes === undefined)
    return 'Its attributes are text, and have no types.';
  const tags = attributeTags(attributes);
  const missing = [...attributeTypes.keys()].find((name) => !tags.has(name));
  return missing === undefined ? undefined : `There is a type for the attribute '${missing}', but no value.`;
}
