// What routes need from a kind of resource besides `publish` and `format`. See docs/adr/0057-routes.md.
import type { ChannelName } from '../../../core/channel-name.js';
import type { PublishRequest, Resource, TopicMessage } from './resources.js';
import type { Tags } from '../../../core/message.js';

export interface RouteEnd {
  /** Finds a resource by its name in access rules where `ConnectorResources.find` does not, such as an exchange. */
  readonly find?: (channel: ChannelName) => Resource | undefined;
  /** The id that a resource of this kind would have under this name, if that is not the name without the protocol's prefix. */
  readonly idOf?: (channel: ChannelName) => string | undefined;
  /**
   * For a target that stores a message in its other queues although one refuses it: the queues that each message would reach. A route
   * waits for room in them, because every retry would repeat the message in the others.
   */
  readonly queuesReached?: (request: PublishRequest) => Promise<readonly (readonly ChannelName[])[]>;
  /** Why a name of this kind can never be a route's source or target, as the end of a sentence. Undefined for any other name. */
  readonly nameProblem?: (channel: ChannelName, side: 'source' | 'target') => string | undefined;
  /** For a source whose messages are not stored in a queue or in logs that a route can read. */
  readonly tap?: Tap;
  /** The fields that carry a message's key to this target. Absent, or undefined as the result: the key becomes an attribute. */
  readonly withKey?: (key: string, target: Resource) => KeyFields | undefined;
  /** Whether the target refuses a message without a key. */
  readonly needsKey?: (target: Resource) => boolean;
}

export type KeyFields = Pick<TopicMessage, 'groupId' | 'routingKey' | 'properties'>;

/** Copies the messages of a topic, exchange or filter into a durable queue. It is used on the controller's leader, and checks no access. */
export interface Tap {
  /** The registry kinds whose changes can create or delete a source. */
  readonly registryKinds: readonly string[];
  /** For a source whose messages have their attributes in the body. Absent: the queue's format shows them. */
  readonly attributesOf?: ((body: Uint8Array) => Tags) | undefined;
  /** Creates what is missing, and resolves with the queue once every later message reaches it. */
  open(key: TapKey): Promise<ChannelName>;
  /** Whether the source's messages still reach the queue. */
  isOpen(key: TapKey): boolean;
  /** Removes all that `open` has created, also if the source is gone or `open` was interrupted. Idempotent. */
  close(key: TapKey): Promise<void>;
}

export interface TapKey {
  /** The `id` of the source. */
  readonly source: string;
  /** Unique, and valid as a name in every protocol: at most 40 lower-case letters, digits and hyphens. */
  readonly name: string;
  /** The user whose access rules apply to the route. Undefined: none do. */
  readonly owner?: string | undefined;
}
