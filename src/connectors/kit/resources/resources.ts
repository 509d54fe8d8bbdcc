import type * as v from 'valibot';
import type { Authority } from '../../../core/access/authority.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Tags } from '../../../core/message.ts';
import type { BodyDecoder } from '../decoding/body-decoder.ts';
import type { SchemaCatalog } from '../decoding/schema-catalog.ts';
import type { RunAsUser } from '../delivery/run-as-user.ts';
import type { PortableMessage } from '../portable/message.ts';
import type { ClearedFields } from './cleared-fields.ts';
import type { MessageFormat } from './message-format.ts';
import type { ReaderOperations, ReaderProgress, RecordFormat } from './partitions.ts';
import type { RegistryEntry, RegistryIndex, RegistryView } from '../../../core/registry/types.ts';
import { readPage } from './listing.ts';
import { nameOfKey } from '../access/namespaces.ts';
import type { KindDescription } from './resource-kinds.ts';
import type { PatternCompiler, RouteEndpoint } from './route-endpoints.ts';
import type { AddressReader } from './addresses.ts';
import type { HiddenInTrace, QuotedInTrace } from './trace-mentions.ts';
import type { MigrationSteps } from '../migration.ts';

/** How many registry entries `each` reads at a time. */
const ENTRIES_PER_READ = 200;

/** A connector's queues, topics and the like, in its users' terms. `ResourceManager` joins those of all connectors. */
export interface ConnectorResources {
  readonly collections: readonly ResourceCollection[];
  /** The resource that a channel name stands for. Aliases are not followed. */
  find(channel: ChannelName): Resource | undefined;
  /** Lets waits, faults and traces take the protocol's own addresses. */
  readonly readAddress?: AddressReader;
  /** Decode the protocol's envelopes and schemas for display, search and waits. They need no running connector. */
  readonly decoders?: readonly BodyDecoder[];
  readonly schemas?: SchemaCatalog;
  /** Present while the connector runs. */
  readonly migration?: { readonly product: string; load(): Promise<MigrationSteps> };
  /** Imports the language in which routes filter bodies. One connector has it, whether or not it runs. */
  readonly patterns?: () => Promise<PatternCompiler>;
  /** Converts what the protocol's operations throw. Absent: they throw BrokerError. */
  readonly brokerErrorOf?: ((caught: unknown) => BrokerError) | undefined;
}

/** All resources of one kind. Reading works from the store alone and checks no permissions. */
export interface ResourceCollection {
  /** Unique among all connectors, such as `sqs-queue`. */
  readonly kind: string;
  /** Present if its resources are the registry's entries of this kind, with their keys as ids. */
  readonly registryKind?: string;
  /** In code unit order of their ids, starting at `from` or earlier. */
  list(from: string): Iterable<Resource>;
  /**
   * All of them in any order. Resources may be created and deleted while the iteration is paused. It yields undefined
   * for each channel that it skips, so that the caller can pause in between. Absent: `list` allows changes.
   */
  readonly each?: () => Iterable<Resource | undefined>;
  get(id: string): Resource | undefined;
  /**
   * Its resources that may have a link of this relation to `target`, found without reading all of them. It may return more than
   * those. Absent: all are read.
   */
  readonly linkedTo?: (relation: ResourceLink['relation'], target: Resource) => Iterable<Resource>;
  readonly description: KindDescription;
  /** Absent while the connector is not running on this node. */
  readonly operations?: ResourceOperations | undefined;
  /** Absent for a kind that takes no messages, and where publishing needs a connector that is not running on this node. */
  readonly publish?: Publish | undefined;
  /** While it is false, the admin API has the controller's leader publish. */
  readonly publishesHere?: () => boolean;
  /** Absent: a published message goes to the resource itself. */
  readonly preview?: Preview | undefined;
  /** The resources that their clients know by this name. Absent: at most the one whose channel is its prefix and the name. */
  readonly named?: (name: string) => Iterable<Resource>;
  /** Of a kind that traces name in the events of another resource, as they name a topic's consumer groups. */
  readonly hiddenInTrace?: HiddenInTrace;
  readonly quotedInTrace?: QuotedInTrace;
  /** The id and the name of a resource that does not exist. Absent: both are the channel without its prefix. */
  readonly missingAt?: (channel: ChannelName) => Pick<Resource, 'id' | 'name'> | undefined;
  /** Whether its resources can have a `plan`. */
  readonly hasSchedules?: boolean;
  /** Whether `publish` reads `delayMs`. */
  readonly takesDelay?: boolean;
  /** How its queues show and redrive messages. Absent: as native queues do. */
  readonly format?: MessageFormat;
  /** Of a kind whose resources have `partitions`. */
  readonly records?: RecordFormat;
  /** Of a kind with the role `reader`. Absent while the connector is not running on this node. */
  readonly readers?: ReaderOperations | undefined;
  /** Absent: a route reads and writes its queue or log as a native one. */
  readonly routeEndpoint?: RouteEndpoint | undefined;
}

export interface Resource {
  readonly kind: string;
  /** Unique within the kind. */
  readonly id: string;
  /** The protocol's own term, such as `SQS queue` or `Pub/Sub topic`. */
  readonly type: string;
  /** The name that the protocol's clients use. */
  readonly name: string;
  /** Where `name` is unique, if that is not the protocol's default place: a virtual host. */
  readonly scope?: string | undefined;
  /** Its name in access rules and, unless it is a `route` or a `reader`, in the admin API. */
  readonly channel: ChannelName;
  /**
   * A `topic` is published to, a `queue` is sent to, and an `internal` queue holds the connector's own state. A `route`, such as an
   * exchange or a binding, only passes messages on and has no channel of its own. A `reader`, such as a consumer group, keeps
   * offsets in the partitions of topics, and has no channel either.
   */
  readonly role: 'topic' | 'queue' | 'internal' | 'route' | 'reader';
  /** The resource is stored in the log of this name. */
  readonly usesLog: boolean;
  /** A topic that nobody has to create, because every name is one. */
  readonly isImplicit?: boolean;
  /** Of a topic that is divided into batch logs: their names, by partition. The first is `channel`. */
  readonly partitions?: () => readonly ChannelName[];
  /** Set by `find` for the name of a further partition, which need not exist. A publish then goes to that partition. */
  readonly partition?: number;
  /** The dead-letter queues that are part of it. They need not exist. */
  readonly deadLetterQueues?: readonly ChannelName[] | undefined;
  /** The queue or log whose deliveries stop when it is paused. Absent: its own queue if it has the role `queue`, and otherwise none. */
  readonly deliversFrom?: { readonly kind: 'queue' | 'log'; readonly channel: ChannelName } | undefined;
  /** Of a reader. */
  readonly progress?: () => ReaderProgress;
  /** Of a running route: the queues or logs that it reads, the messages that it has yet to finish, and why it waits. */
  readonly flow?: {
    readonly channels: readonly ChannelName[];
    /** In a cluster, fetches what `backlog` and `problem` return. */
    refresh?(): Promise<void>;
    backlog(): number;
    problem(): string | undefined;
    readonly isPaused?: boolean;
  };
  /** Of a resource that delivers on a user's behalf. */
  readonly runAsUser?: () => RunAsUser | undefined;
  /** Of a route or a shovel, which checks its owner's rights itself: that owner. See `ownerOf`. */
  readonly owner?: string | undefined;
  /** Of a resource that sends by itself at set times: the next few after `now`, in Unix ms. */
  readonly nextTimes?: (now: number) => readonly number[];
  /** Of the same: the texts that it sends, and the zone of its times. */
  readonly plan?: { readonly inputs: readonly string[]; readonly timeZone: string };
  /** Of a topic whose subscriptions can each have several routes. Absent: its routes are counted. */
  readonly subscriptionCount?: (() => number) | undefined;
  /** Of a topic: its messages can carry the native API's metadata. */
  readonly keepsMetadata?: boolean;
  /** Present when the resource depends on the queue of this name: a sentence that says how to delete the resource. */
  readonly queueDeletion?: string;
  /** Absent: a client sees the resource if it has any right to its channel. */
  readonly isVisibleTo?: (client: Client) => boolean;
  /** Computed on demand, because most callers need only the names. */
  describe(): ResourceDetails;
  /** Its part in the topology, which is cheaper to get than the details. Absent: it has only the links of its details. */
  readonly routing?: () => ResourceRouting;
}

export interface ResourceRouting {
  readonly links: readonly ResourceLink[];
  /** The filter or binding key that selects its messages. */
  readonly filter?: string | undefined;
  /** Where the broker itself delivers its messages. */
  readonly endpoints?: readonly Endpoint[];
  /** The broker created it, so it is left out of the topology while it is unused. */
  readonly isBuiltIn?: boolean;
  /** One word for why no message takes its links at the moment, such as `disabled`. */
  readonly inactive?: string | undefined;
  /** What happens behind its dead-letter link or, if it has none, behind its target. Absent: a message may take any edge there. */
  readonly onward?: () => Onward | undefined;
}

/** What the protocol's own router says of the messages that take one link to an exchange or a topic. */
export interface Onward {
  /** The key that all of them have. */
  readonly label?: string | undefined;
  /** The ids of the bindings that they can take, and of the exchanges whose alternate they can reach. Absent: all. */
  readonly hops?: ReadonlySet<string>;
  /** Present if none of them reaches a queue, whoever asks: the reason, as a sentence fragment. */
  readonly obstacle?: string | undefined;
}

/** A destination outside the broker. */
export interface Endpoint {
  readonly kind: 'endpoint' | 'function';
  /** An address without its password, or a function's name. */
  readonly name: string;
  readonly relation: 'push' | 'trigger';
}

/** A URL with its password hidden. */
export function shownUrl(url: string): string {
  return url.replace(/^(https?:\/\/[^/?#@:]*):[^/?#]*@/, '$1:****@');
}

/** A resource's settings, in the form that declares it in the configuration file. */
export type Definition = Readonly<Record<string, unknown>>;

export interface ResourceDetails {
  readonly definition: Definition;
  /** What clients address it by besides its name, such as `arn` and `url`. */
  readonly addresses?: Readonly<Record<string, string>>;
  readonly links: readonly ResourceLink[];
}

/** Points to another resource, which need not exist: messages come from a `source` and go to the others. */
export interface ResourceLink {
  readonly relation: 'source' | 'target' | 'dead-letter' | 'alternate';
  readonly kind: string;
  readonly id: string;
  /** Set if the owner knows that the resource does not exist: the name to show for it. Only `routing` has it. */
  readonly missingName?: string;
}

/** One link, or none if there is no id. */
export function linkTo(
  relation: ResourceLink['relation'],
  kind: string,
  id: string | undefined,
): readonly ResourceLink[] {
  return id === undefined ? [] : [{ relation, kind, id }];
}

/** On whose behalf an operation runs. */
export interface Actor {
  /** Whose permissions are checked. The broker's own configuration is applied as `BROKER_ITSELF`. */
  readonly client: Authority;
  /** Recorded as the sender, where the protocol has one. */
  readonly senderId: string;
}

/** Calls the operations that a client on the wire calls, with the same validation and permission checks. */
export interface ResourceOperations<D extends Definition = Definition> {
  readonly schema: v.GenericSchema<unknown, D>;
  /** The fields of a definition that say which resource it is, which `update` cannot change. Default: the description's `KEY_FIELD`s. */
  readonly keyFields?: readonly string[];
  /** The id of the resource that a definition describes. Undefined while the server has yet to assign it. */
  idOf(definition: D): string | undefined;
  /** If the resource exists, the protocol decides whether that is an error. */
  create(actor: Actor, definition: D): Promise<unknown>;
  /**
   * Sets what the definition lists, returns what is `cleared` to its default, and leaves the rest. The definition has passed `schema`, so
   * a default there would replace a value that the caller did not list. Absent: the protocol cannot change such a resource.
   */
  update?(actor: Actor, id: string, definition: D, cleared: ClearedFields): Promise<unknown>;
  /** With `ifEmpty`, a resource that senders address directly stays if it has messages, and this fails with `precondition`. */
  delete(actor: Actor, resource: Resource, ifEmpty?: boolean): Promise<unknown>;
  /** The resources that a deletion or an update may delete too, besides the bindings, rules and subscriptions that link to it. */
  mayAlsoDelete?(resource: Resource): Iterable<Pick<Resource, 'kind' | 'id'>>;
  /**
   * For a dry run, which acts on a copy without clients: throws what the action on an existing resource would throw because of its
   * clients. For a resource that only clients create, it makes all checks of the action.
   */
  checkClients?(
    actor: Actor,
    resource: Resource,
    action: 'create' | 'update' | 'delete',
  ): Promise<void> | void;
  /** Of a topic: deletes its stored messages. Queues are purged without their connector. */
  purge?(actor: Actor, resource: Resource, options: { readonly dryRun: boolean }): Promise<PurgedTopic>;
}

export interface PurgedTopic {
  readonly records: number;
  /** The records that stay, because they follow the start of an open transaction. */
  readonly uncommitted: number;
}

/** A portable message with an operator's instructions. These take precedence over its content, and are refused where they do not apply. */
export interface AdminMessage extends PortableMessage {
  readonly body: Uint8Array;
  /** The protocol's own types for some attributes. Only a kind that declares `attributeTypes` gets any. */
  readonly attributeTypes?: Tags | undefined;
  /** Values of the kind's `sendProperties`, by name. They take precedence over those of `saved`. */
  readonly fields?: Readonly<Record<string, string>> | undefined;
  /** The message group or ordering key. Unlike a key, it is never adapted to the protocol's rules. */
  readonly groupId?: string | undefined;
  readonly deduplicationId?: string | undefined;
  readonly delayMs?: number | undefined;
  /**
   * Set for a message that is moved out of a queue, and unique to its place there. A topic that deduplicates uses it in place of
   * the message's original id, which would get the message dropped as a duplicate of itself.
   */
  readonly moveId?: string | undefined;
  /** Set for a message that was saved from a queue and is being restored. */
  readonly saved?: SavedFields | undefined;
}

/** What `ShownMessage` had besides the body and the attributes' texts. A protocol reads the properties that it knows. */
export interface SavedFields {
  /** The `protocol` of the queue's `MessageFormat`. Absent in files of older versions, and in those written by hand. */
  readonly protocol?: string | undefined;
  readonly messageId?: string | undefined;
  readonly attributeTypes: Tags;
  readonly properties: Readonly<Record<string, string>>;
  readonly encodedProperties?: string | undefined;
  readonly routingKey?: string | undefined;
}

export interface PublishRequest extends Actor {
  readonly client: Client;
  readonly resource: Resource;
  readonly messages: readonly AdminMessage[];
}

/** Messages are published in order, up to the first one that fails. */
export interface PublishResult {
  /** One id for each message that was published. */
  readonly ids: readonly string[];
  /** Why the next message was not published. Absent when all were. */
  readonly error?: BrokerError;
}

/** Publishes as a client of the protocol would, with the same checks. */
export type Publish = (request: PublishRequest) => Promise<PublishResult>;

/** A place that a message could go to. */
export interface Destination {
  /** A queue, a log, or the name of an exchange in access rules. */
  readonly channel?: ChannelName | undefined;
  /** Names a destination that has no channel. */
  readonly endpoint?: string | undefined;
  /** The subscription or exchange that leads there. */
  readonly via?: string | undefined;
  /** Why the message does not go there. Absent: it does. */
  readonly reason?: string | undefined;
}

/** Says where `Publish` would put a message, with the same checks, and stores nothing. Rejects with BrokerError. */
export type Preview = (request: PublishRequest, message: AdminMessage) => Promise<readonly Destination[]>;

/** Publishes one message at a time. `publishOne` returns the message's id. */
export async function publishEach(
  messages: readonly AdminMessage[],
  publishOne: (message: AdminMessage) => Promise<string>,
  brokerErrorOf = (caught: unknown): BrokerError => BrokerError.from(caught),
): Promise<PublishResult> {
  const ids: string[] = [];
  try {
    for (const message of messages) ids.push(await publishOne(message));
    return { ids };
  } catch (caught) {
    return { ids, error: brokerErrorOf(caught) };
  }
}

/** Throws `invalid-argument` for a message that has a group or a deduplication id. `what` names resources that have neither. */
export function rejectGroups(what: string, { groupId, deduplicationId }: AdminMessage): void {
  if ((groupId ?? deduplicationId) === undefined) return;
  const reason = `${what} have no message groups (--group) and no deduplication (--dedup-id).`;
  throw new BrokerError('invalid-argument', reason);
}

/** For each relation that a kind of resource has: an index that groups them by the linked resource's id, without its namespace. */
export type LinkIndexes = Readonly<Partial<Record<ResourceLink['relation'], RegistryIndex>>>;

/** Defines one of `LinkIndexes`. `idOf` must depend on nothing but the entry. */
// eslint-disable-next-line @typescript-eslint/no-unnecessary-type-parameters -- as in `RegistryView`, the caller names the type of its records
export function linkIndex<T>(
  kind: string,
  idOf: (record: T, key: string) => string | undefined,
): RegistryIndex {
  return {
    kind,
    groupOf({ key, value }) {
      const id = idOf(value as T, key);
      return id === undefined ? undefined : nameOfKey(id);
    },
  };
}

/** The reading half of a collection whose resources are the registry's entries of one kind, with their keys as ids. */
// eslint-disable-next-line @typescript-eslint/no-unnecessary-type-parameters -- as in `RegistryView`, the caller names the type of its records
export function registryCollection<T>(
  registry: RegistryView,
  registryKind: string,
  resourceOf: (id: string, record: T) => Resource,
  links?: LinkIndexes,
): Pick<ResourceCollection, 'list' | 'each' | 'get' | 'linkedTo' | 'registryKind'> {
  const entries = {
    from: (key: string) => registry.scan<T>(registryKind, key),
    keyOf: ({ key }: { readonly key: string }) => key,
  };
  return {
    registryKind,
    *each() {
      for (let after = ''; ;) {
        const { items, lastKey } = readPage<RegistryEntry<T>>(entries, after, ENTRIES_PER_READ);
        for (const { key, value } of items) yield resourceOf(key, value);
        if (lastKey === undefined) return;
        after = lastKey;
      }
    },
    *list(from) {
      for (const { key, value } of registry.scan<T>(registryKind, from)) yield resourceOf(key, value);
    },
    get(id) {
      const entry = registry.get<T>(registryKind, id);
      return entry && resourceOf(id, entry.value);
    },
    ...(links !== undefined && {
      *linkedTo(relation, { id }) {
        const index = links[relation];
        // The entries are read at once, because the caller may pause between resources.
        const found = index === undefined ? [] : [...registry.scanGroup<T>(index, nameOfKey(id))];
        for (const { key, value } of found) yield resourceOf(key, value);
      },
    }),
  };
}

/** Adds what a running connector can do, by kind, to the resources that are read from the store. */
export function withOperations(
  stored: ConnectorResources,
  brokerErrorOf: ConnectorResources['brokerErrorOf'],
  byKind: Readonly<
    Record<
      string,
      Pick<
        ResourceCollection,
        'operations' | 'publish' | 'publishesHere' | 'preview' | 'takesDelay' | 'readers' | 'routeEndpoint'
      >
    >
  >,
): ConnectorResources {
  const collections = stored.collections.map((one) => ({ ...one, ...byKind[one.kind] }));
  return { ...stored, collections, brokerErrorOf };
}
