// What routes need from a kind of resource. See docs/adr/0061-routes-transfer.md.
import type { Steps } from '../../../base/slices.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { StoredMessage } from '../../../core/message.ts';
import type { CannotTell } from '../decoding/filtered-body.ts';
import type { PortableMessage } from '../portable/message.ts';
import type { PortableWriter, WriterRequest } from '../portable/writer.ts';
import type { Resource } from './resources.ts';

/** Reads a message as the clients of `resource` see it. `channel` is the queue, message group or log that holds it. */
export type PortableReader = (
  message: StoredMessage,
  place: { readonly resource: Resource; readonly channel: ChannelName; readonly storedAt: number },
) => PortableMessage;

/** Why a message does not match a filter, or why that cannot be told. Undefined: it matches. */
export type FilterVerdict = string | CannotTell | undefined;

/** Compiles a pattern for JSON bodies, or throws `invalid-argument`. `isEncoded` says whether the message declares an encoding of its body. */
export type PatternCompiler = (
  pattern: string,
) => (body: Uint8Array, isEncoded: () => boolean) => Steps<FilterVerdict>;

export interface RouteEndpoint {
  /** The registry kind that has the resources under their ids. It is needed if one can come or go without a change to its channel. */
  readonly registryKind?: string;
  /** The same for resources outside the registry: reports the channel of each that comes or goes. Returns the function that stops it. */
  readonly watch?: (seen: (channel: ChannelName) => void) => () => void;
  /** Finds a resource by its name in access rules where `ConnectorResources.find` does not, such as an exchange. */
  readonly find?: (channel: ChannelName) => Resource | undefined;
  /** The id that a resource of this kind would have under this name, if that is not the name without the protocol's prefix. */
  readonly idOf?: (channel: ChannelName) => string | undefined;
  /** Why a name of this kind can never be a route's source or target, as the end of a sentence. Undefined for any other name. */
  readonly nameProblem?: (channel: ChannelName, side: 'source' | 'target') => string | undefined;
  /** For a source whose messages are not stored in a queue or in logs that a route can read. */
  readonly internalSubscription?: InternalSubscription;
  /** Imports the reader of its messages, or of those in its internal subscription. Absent: they are read as native ones. */
  readonly reader?: () => Promise<PortableReader>;
  /** Absent: messages are stored in its queue or log as native ones. */
  readonly writer?: (request: WriterRequest) => Promise<PortableWriter>;
}

/**
 * Copies the messages of a topic, exchange or filter into a durable queue. It is used on the controller's leader and on the node that runs its route. The route checks the access.
 * The code that creates a source must also call `attachInternalSubscriptions`.
 */
export interface InternalSubscription {
  /** The registry kind and key of what joins the queue to the source, so that the route notices when a client removes it. */
  readonly joinKind?: string | undefined;
  joinIdOf?(key: InternalSubscriptionKey): string | undefined;
  /** Stores a source that takes messages before anyone has created it. Undefined for any other name. */
  readonly storeBuiltIn?: ((channel: ChannelName) => Promise<void> | undefined) | undefined;
  /** `open` can give an open internal subscription another source. */
  readonly isMovable?: boolean;
  /** Creates what is missing, and resolves with the queue once every later message reaches it. */
  open(key: InternalSubscriptionKey): Promise<ChannelName>;
  /** Whether the source's messages still reach the queue. */
  isOpen(key: InternalSubscriptionKey): boolean;
  /** Removes all that `open` has created, also if the source is gone or `open` was interrupted. Idempotent. */
  close(key: InternalSubscriptionKey): Promise<void>;
  /** For a filter, whose topics have rights of their own: the name of a copy's topic in access rules. */
  topicOf?(copy: StoredMessage): ChannelName | undefined;
  /** Whether messages match the filter, but none reaches the queue because the owner may not read their topics. */
  skipsAll?(queue: ChannelName): boolean;
}

export interface InternalSubscriptionKey {
  /** The `id` of the source. */
  readonly source: string;
  /** Unique, and valid as a name in every protocol: at most 40 lower-case letters, digits and hyphens. */
  readonly name: string;
  /** The user whose access rules apply to the route. Undefined: none do. */
  readonly owner?: string | undefined;
}
