import { isIdentified, type Authority } from '../../../core/access/authority.ts';
import { BROKER_ITSELF } from '../../../core/access/own-authority.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { LOCAL_PLACEMENT, ON_CONTROLLER, type Placement } from '../../../core/ports/placement.ts';
import type { ChannelPrefix, PrefixFinder } from '../channel-prefixes.ts';
import type { BodyDecoder } from '../decoding/body-decoder.ts';
import type { SchemaCatalog } from '../decoding/schema-catalog.ts';
import { isSameState } from '../declared/states.ts';
import { splitChanges } from './cleared-fields.ts';
import { readPage } from './listing.ts';
import type {
  Actor,
  ConnectorResources,
  Definition,
  PublishRequest,
  PublishResult,
  PurgedTopic,
  Resource,
  ResourceCollection,
  ResourceOperations,
} from './resources.ts';
import { readShape } from '../../../input/schemas/read.ts';
import type { ChannelAddress } from './addresses.ts';
import { requireNeeds } from '../access/declarations.ts';
import { toPublish } from '../access/resource-needs.ts';
import { ANY_ACCESS } from '../../../core/access/resource.ts';
import type { ReaderQuery } from './partitions.ts';

/** Says which resource is meant. */
type ResourceKey = Pick<Resource, 'kind' | 'id'>;

interface ResourceQuery {
  /** Absent: all kinds. */
  readonly kind?: string | undefined;
  /** The `next` of the previous page. */
  readonly after?: string | undefined;
  readonly max: number;
}

/** How messages name a resource: `SQS queue 'orders'`. */
export function labelOf({ type, name }: Pick<Resource, 'type' | 'name'>): string {
  return `${type} '${name}'`;
}

/** Follows the advice to delete a resource that holds messages. */
export const DELETION_WARNING = 'Deleting it also deletes its messages, so consume or move them first.';

/** The warning with a space before it, or nothing if the resource only passes messages on. */
export function deletionWarning({ role, usesLog }: Resource): string {
  return role === 'queue' || usesLog ? ` ${DELETION_WARNING}` : '';
}

/** Whether the access rules let the client know of the resource. */
export function isVisible(resource: Resource, client: Authority): boolean {
  if (!isIdentified(client)) return true;
  return resource.isVisibleTo?.(client) ?? client.sees(resource.usesLog ? 'log' : 'queue', resource.channel);
}

/** The resources of all connectors. Its methods throw only BrokerError. */
export class ResourceManager {
  readonly prefixes: readonly ChannelPrefix[];
  readonly prefixOf: PrefixFinder;
  /** In alphabetical order. */
  readonly kinds: readonly string[];
  readonly #connectors: readonly ConnectorResources[];
  readonly #placement: Placement;

  constructor(
    connectors: readonly ConnectorResources[],
    { prefixes, prefixOf }: Pick<ResourceManager, 'prefixes' | 'prefixOf'>,
    placement: Placement = LOCAL_PLACEMENT,
  ) {
    this.prefixes = prefixes;
    this.prefixOf = prefixOf;
    this.kinds = connectors.flatMap(({ collections }) => collections.map(({ kind }) => kind)).sort();
    this.#connectors = connectors;
    this.#placement = placement;
  }

  /** A manager that has these resources too. */
  with(more: ConnectorResources): ResourceManager {
    return new ResourceManager([...this.#connectors, more], this, this.#placement);
  }

  /** A manager that has the selected readers. In a cluster, no other manager is sure to have any. */
  async withReaders(
    select: (collection: ResourceCollection) => ReaderQuery | undefined,
  ): Promise<ResourceManager> {
    const complete = async (collection: ResourceCollection): Promise<ResourceCollection> => {
      const query = collection.readers && select(collection);
      return query === undefined
        ? collection
        : { ...collection, ...(await collection.readers?.fetch(query)) };
    };
    const connectors = this.#connectors.map(async (one) => ({
      ...one,
      collections: await Promise.all(one.collections.map(complete)),
    }));
    return new ResourceManager(await Promise.all(connectors), this, this.#placement);
  }

  /** The decoders of all connectors. They use the schemas that `client` may see. */
  decodersFor(client: Authority): readonly BodyDecoder[] {
    return this.#connectors.flatMap(({ decoders = [] }) =>
      decoders.map((one) => (isIdentified(client) ? one.forClient?.(client) : undefined) ?? one),
    );
  }

  /** Throws `not-found` in a build without the connector that has it. */
  get schemas(): SchemaCatalog {
    const found = this.#connectors.find(({ schemas }) => schemas !== undefined)?.schemas;
    if (found === undefined) throw new BrokerError('not-found', 'This broker has no schema registry.');
    return found;
  }

  collection(kind: string): ResourceCollection {
    for (const { collections } of this.#connectors)
      for (const collection of collections) if (collection.kind === kind) return collection;
    const text = `There are no resources of the kind '${kind}'. The kinds are: ${this.kinds.join(', ')}.`;
    throw new BrokerError('invalid-argument', text);
  }

  /** Whether the kind's connector runs on this node. A kind may have no operations even then, as a built-in queue does not. */
  isRunning(kind: string): boolean {
    return this.#connectors.some(
      ({ collections }) =>
        collections.some((one) => one.kind === kind) &&
        collections.some(({ operations }) => operations !== undefined),
    );
  }

  migrationFrom(product: string): ConnectorResources['migration'] {
    return this.#connectors.find(({ migration }) => migration?.product === product)?.migration;
  }

  get patterns(): ConnectorResources['patterns'] {
    return this.#connectors.find(({ patterns }) => patterns !== undefined)?.patterns;
  }

  /** Converts what a kind's connector has thrown. */
  brokerErrorOf(kind: string, caught: unknown): BrokerError {
    const connector = this.#connectors.find(({ collections }) =>
      collections.some((one) => one.kind === kind),
    );
    return connector?.brokerErrorOf?.(caught) ?? BrokerError.from(caught);
  }

  /** The resource that a channel name stands for, whoever may see it. Aliases are not followed. */
  find(channel: ChannelName): Resource | undefined {
    return this.#connectors.map((one) => one.find(channel)).find((found) => found !== undefined);
  }

  /** What a protocol's own address stands for. A text that begins with a connector's prefix stays that connector's. */
  readAddress(text: string): ChannelAddress | undefined {
    const { prefix = '' } = this.prefixes.find((one) => text.startsWith(one.prefix)) ?? {};
    return this.#connectors
      .map((one) => one.readAddress?.(text))
      .find((address) => address?.channel.startsWith(prefix));
  }

  /** One page of the resources that the client may see, by kind and id. `next` is set when more follow. */
  list(
    client: Authority,
    { kind, after = '', max }: ResourceQuery,
  ): { readonly resources: readonly Resource[]; readonly next: string | undefined } {
    const collections = (kind === undefined ? this.kinds : [kind]).map((one) => this.collection(one));
    const { items, lastKey } = readPage(
      {
        *from(cursor) {
          for (const collection of collections) {
            const start = cursorOf({ kind: collection.kind, id: '' });
            if (cursor.startsWith(start)) yield* collection.list(cursor.slice(start.length));
            else if (start > cursor) yield* collection.list('');
          }
        },
        keyOf: cursorOf,
        includes: (resource: Resource) => isVisible(resource, client),
      },
      after,
      max,
    );
    return { resources: items, next: lastKey };
  }

  /** Throws `not-found`, also for a resource that the client may not see. */
  get(client: Authority, { kind, id }: ResourceKey): Resource {
    const resource = this.collection(kind).get(id);
    if (resource !== undefined && isVisible(resource, client)) return resource;
    if (resource !== undefined)
      client.noteRefusal(
        { kind: resource.usesLog ? 'log' : 'queue', access: 'read', channel: resource.channel },
        ANY_ACCESS,
      );
    throw new BrokerError('not-found', `There is no ${kind} '${id}'.`);
  }

  /** The resource that a definition describes, whoever may see it. Undefined if there is none, or if the definition is not valid. */
  existing(kind: string, given: unknown): Resource | undefined {
    const collection = this.collection(kind);
    const { operations } = collection;
    const read = operations && readShape(operations.schema, given);
    try {
      const id = read !== undefined && 'value' in read ? operations?.idOf(read.value) : undefined;
      return id === undefined ? undefined : collection.get(id);
    } catch (caught) {
      throw this.brokerErrorOf(kind, caught);
    }
  }

  create(actor: Actor, kind: string, given: unknown): Promise<Resource> {
    return this.#change(kind, async (operations) => {
      const definition = readDefinition(kind, operations, given);
      const before = this.existing(kind, given)?.describe().definition;
      await operations.create(forSteps(actor), definition);
      const id = operations.idOf(definition) ?? '';
      const resource = this.get(BROKER_ITSELF, { kind, id });
      if (before === undefined) actor.client.noteChange(`create ${kind}`, resource);
      else if (!isSameState(before, resource.describe().definition))
        actor.client.noteChange(`update ${kind}`, resource);
      return resource;
    });
  }

  /** Sets the fields of the definition that `changes` lists. `null` returns a field to its default, and removes an entry of a map. */
  update(actor: Actor, key: ResourceKey, changes: Definition): Promise<Resource> {
    return this.#change(key.kind, async (operations) => {
      const resource = this.get(actor.client, key);
      const refusal = (what: string): BrokerError =>
        new BrokerError(
          'invalid-argument',
          `Cannot change ${what}. Delete it and create it again.${deletionWarning(resource)}`,
        );
      if (operations.update === undefined) throw refusal(labelOf(resource));
      const { definition: current } = resource.describe();
      const collection = this.collection(key.kind);
      const keyFields = operations.keyFields ?? keyFieldsOf(collection);
      for (const field of keyFields)
        if (field in changes && changes[field] !== current[field])
          throw refusal(`the ${field} of ${labelOf(resource)}`);
      const { given, cleared } = splitChanges(collection.description, current, changes);
      const keys = Object.fromEntries(keyFields.map((field) => [field, current[field]]));
      const definition = readDefinition(key.kind, operations, { ...given, ...keys });
      await operations.update(forSteps(actor), key.id, definition, cleared);
      actor.client.noteChange(`update ${key.kind}`, resource);
      return this.get(BROKER_ITSELF, key);
    });
  }

  async delete(actor: Actor, key: ResourceKey, ifEmpty = false): Promise<void> {
    await this.#change(key.kind, async (operations) => {
      const resource = this.get(actor.client, key);
      await operations.delete(forSteps(actor), resource, ifEmpty);
      actor.client.noteChange(`delete ${key.kind}`, resource);
    });
  }

  /** See `ResourceOperations.checkClients`. */
  async checkClients(
    actor: Actor,
    resource: Resource,
    action: 'create' | 'update' | 'delete',
  ): Promise<void> {
    try {
      await this.collection(resource.kind).operations?.checkClients?.(actor, resource, action);
    } catch (caught) {
      throw this.brokerErrorOf(resource.kind, caught);
    }
  }

  /** Deletes the stored messages of a topic. */
  purge(actor: Actor, resource: Resource, options: { readonly dryRun: boolean }): Promise<PurgedTopic> {
    return this.#change(resource.kind, async (operations) => {
      if (operations.purge === undefined) throw notPurgeable(resource);
      const purged = await operations.purge(forSteps(actor), resource, options);
      if (!options.dryRun) actor.client.noteChange(`purge ${resource.kind}`, resource);
      return purged;
    });
  }

  /** Throws unless the client can publish to the resource through this node. */
  publisherOf(client: Client, resource: Resource): NonNullable<ResourceCollection['publish']> {
    requireNeeds(client, toPublish, resource);
    const { publish, operations } = this.collection(resource.kind);
    if (publish !== undefined) return publish;
    throw cannotPublish(
      resource,
      operations === undefined ? notRunning() : new BrokerError('invalid-argument', 'It takes no messages.'),
    );
  }

  /** An error in the result names the resource. */
  async publish(request: PublishRequest): Promise<PublishResult> {
    const { ids, error } = await this.publisherOf(request.client, request.resource)(request);
    return error === undefined ? { ids } : { ids, error: cannotPublish(request.resource, error) };
  }

  async #change<T>(kind: string, change: (operations: ResourceOperations) => Promise<T>): Promise<T> {
    const collection = this.collection(kind);
    // Operations check the registry before they change it, and only there is it never behind.
    if (!this.#placement.isHere(ON_CONTROLLER)) {
      const text = 'Resources can be changed only on the node that leads the controller partition.';
      throw new BrokerError('unavailable', text);
    }
    if (collection.operations === undefined) {
      if (!this.isRunning(kind)) throw notRunning();
      const text = `Resources of the kind ${kind} cannot be created, changed or deleted on their own.`;
      throw new BrokerError('invalid-argument', text);
    }
    try {
      return await change(collection.operations);
    } catch (caught) {
      throw this.brokerErrorOf(kind, caught);
    }
  }
}

/** The manager audits a change once, under the resource's kind, so the operation's own steps are not audited. */
function forSteps(actor: Actor): Actor {
  return { ...actor, client: actor.client.withoutChangeNotes() };
}

export function notPurgeable(resource: Resource): BrokerError {
  return new BrokerError('invalid-argument', `Cannot purge ${labelOf(resource)}: it is not a queue.`);
}

/** Whether the admin API's routes for queues and logs know the resource by its `channel`. */
export function showsChannel({ role }: { readonly role: string }): boolean {
  return role !== 'route' && role !== 'reader';
}

export function cannotPublish(resource: Resource, cause: BrokerError): BrokerError {
  return new BrokerError(cause.kind, `Cannot publish to ${labelOf(resource)}: ${cause.message}`, { cause });
}

/** The separator sorts before every character of a kind, so cursors have the order of kinds. */
function cursorOf({ kind, id }: ResourceKey): string {
  return `${kind},${id}`;
}

function keyFieldsOf({ description }: ResourceCollection): readonly string[] {
  return description.fields.flatMap(({ path, required, fixed }) =>
    required && fixed && path.length === 1 ? path : [],
  );
}

function readDefinition(kind: string, { schema }: ResourceOperations, given: unknown): Definition {
  const read = readShape(schema, given);
  if ('value' in read) return read.value;
  const [{ path, text }] = read.problems;
  throw new BrokerError('invalid-argument', `Invalid ${kind}: ${path.join('.') || 'the definition'} ${text}`);
}

export function notRunning(): BrokerError {
  const reason = 'Its connector is not running on this node. Enable it, or wait until the node has started.';
  return new BrokerError('unavailable', reason);
}
