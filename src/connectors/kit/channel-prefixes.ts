import type { StateQueueTest } from '../../core/queue-stats-types.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { BrokerView } from '../../core/broker-api.ts';
import { BrokerError } from '../../core/errors.ts';
import type { RegistryEntry, RegistryView } from '../../core/registry/types.ts';

/** The start of the channel names of one kind of resource. */
export interface ChannelPrefix {
  readonly prefix: string;
  /** The kind and the type of the resources that have such names: `sqs-queue` and `SQS queue`. */
  readonly kind: string;
  readonly type: string;
  /** OpenTelemetry's `messaging.system` for them. */
  readonly messagingSystem?: string;
  /**
   * The registry entry that makes a name the connector's. Without that entry the name is a native channel, as it was before the
   * connector existed. `always` is only for the prefixes that the first release reserved.
   */
  readonly ownedWith: 'always' | OwningEntry;
  /** The registry entries of the topics under this prefix, if a message in a queue of a topic's name would never reach the topic. */
  readonly topics?: OwningEntry;
  /** While the connector is enabled, every name under the prefix is a topic's, even before that exists. */
  readonly hasOnlyTopics?: true;
  /** Ends the names of the connector's own queues that no route or alias may use. */
  readonly reservedSuffix?: string;
  /** Recognizes the queues under this prefix that hold the connector's own state. */
  readonly holdsState?: StateQueueTest;
  /** The names by which a storage quota covers a channel: its own, and those of the resources that it serves. Default: its own. */
  readonly quotaNamesOf?: (channel: string) => readonly string[];
  readonly feeds?: QueueFeeds;
}

/** The registry entries that say which topics feed a queue. The queue then counts in the storage quotas of those topics. */
export interface QueueFeeds {
  readonly registryKind: string;
  read(
    entry: RegistryEntry,
    registry: RegistryView,
  ): { readonly queue: ChannelName; readonly topics: readonly string[] } | undefined;
}

export function stateQueueTest(prefixes: readonly ChannelPrefix[]): StateQueueTest {
  const withState = prefixes.filter(({ holdsState }) => holdsState !== undefined);
  return (queue) =>
    withState.some(
      ({ prefix, holdsState }) => queue.channel.startsWith(prefix) && holdsState?.(queue) === true,
    );
}

export function isReserved(prefixes: readonly ChannelPrefix[], name: string): boolean {
  return prefixes.some(
    ({ prefix, reservedSuffix }) =>
      reservedSuffix !== undefined && name.startsWith(prefix) && name.endsWith(reservedSuffix),
  );
}

export interface OwningEntry {
  readonly registryKind: string;
  /** Gets a channel's name without the prefix, which may end with a message group or a partition. */
  readonly keyOf: (name: string) => string;
}

export function belongsTo(
  { prefix, ownedWith }: ChannelPrefix,
  registry: RegistryView,
  name: string,
): boolean {
  if (!name.startsWith(prefix)) return false;
  if (ownedWith === 'always') return true;
  return registry.get(ownedWith.registryKind, ownedWith.keyOf(name.slice(prefix.length))) !== undefined;
}

/** Gives the prefix of the connector that a channel name belongs to, or undefined for a native channel. */
export type PrefixFinder = (name: string) => ChannelPrefix | undefined;

export function prefixFinder(prefixes: readonly ChannelPrefix[], registry: RegistryView): PrefixFinder {
  return (name) => prefixes.find((one) => belongsTo(one, registry, name));
}

export function notAQueue(name: string, { type, prefix }: ChannelPrefix): BrokerError {
  return new BrokerError(
    'invalid-argument',
    `Cannot use '${name}' as a queue: it is the name of a ${type}, which would never get the messages. ` +
      `Create the topic and send to it as an Events Store channel or with \`polymq send\`, or choose a name that does not begin with '${prefix}'.`,
  );
}

/** Throws `invalid-argument` for the name of another protocol's topic. Call it before a client creates or fills a queue of any name. */
export type QueueNameCheck = (name: ChannelName) => void;

/** `enabled` has the prefixes of the enabled connectors. */
export function queueNameCheck(
  broker: BrokerView,
  { all, enabled }: Record<'all' | 'enabled', readonly ChannelPrefix[]>,
): QueueNameCheck {
  return (name) => {
    const real = broker.resolve(name);
    const found = all.find(({ prefix }) => real.startsWith(prefix));
    if (found?.topics === undefined) return;
    const { registryKind, keyOf } = found.topics;
    const isClaimed = found.hasOnlyTopics === true && enabled.includes(found);
    if (isClaimed || broker.registry.get(registryKind, keyOf(real.slice(found.prefix.length))) !== undefined)
      throw notAQueue(real, found);
  };
}
