import type { Client } from '../../core/access/gatekeeper.js';
import type { ChannelName } from '../../core/channel-name.js';
import type { BrokerError } from '../../core/errors.js';
import type { Tags } from '../../core/message.js';

/** What a channel name stands for in a connector's protocol. */
export interface Resource {
  /** The protocol's own term, such as `SQS queue` or `Pub/Sub topic`. */
  readonly type: string;
  /** The name that the protocol's clients use. */
  readonly name: string;
  readonly channel: ChannelName;
  /** A `topic` is published to, a `queue` is sent to, and an `internal` queue holds the connector's own state. */
  readonly role: 'topic' | 'queue' | 'internal';
  /** The resource is stored in the log of this name. */
  readonly usesLog: boolean;
  /** Of a topic: its messages can carry the native API's metadata. */
  readonly keepsMetadata?: boolean;
  /** Present when the resource depends on the queue of this name: a sentence that says how to delete the resource. */
  readonly queueDeletion?: string;
}

/** Tells the admin API which channel names are a connector's resources. */
export interface ResourceDirectory {
  /** For a name under one of the connector's prefixes: that prefix, and the type of resource that lives there. */
  namespaceOf(channel: ChannelName): { readonly prefix: string; readonly type: string } | undefined;
  /** Looks at the name as it is, without following aliases. */
  find(channel: ChannelName): Resource | undefined;
  /** All topics and queues that clients have created. */
  list(): readonly Resource[];
  /** Absent while the connector is not running on this node. */
  readonly publish?: PublishToTopic;
}

/** A message for a topic, in no particular protocol's form. */
export interface TopicMessage {
  readonly body: Uint8Array;
  /** Become the message's attributes. */
  readonly tags: Tags;
  readonly metadata?: string | undefined;
  /** The message group or ordering key. */
  readonly groupId?: string | undefined;
  readonly deduplicationId?: string | undefined;
  /**
   * Set for a message that is moved out of a queue, and unique to its place there. A topic that deduplicates uses it in place of
   * the message's original id, which would get the message dropped as a duplicate of itself.
   */
  readonly moveId?: string | undefined;
}

export interface PublishRequest {
  readonly topic: Resource;
  /** Whose permissions are checked. */
  readonly client: Client;
  /** Recorded as the sender, where the protocol has one. */
  readonly senderId: string;
  readonly messages: readonly TopicMessage[];
}

/** Messages are published in order, up to the first one that fails. */
export interface PublishResult {
  /** One id for each message that was published. */
  readonly ids: readonly string[];
  /** Why the next message was not published. Absent when all were. */
  readonly error?: BrokerError;
}

/** Publishes as a client of the protocol would, with the same checks. Rejects with AccessDenied. */
export type PublishToTopic = (request: PublishRequest) => Promise<PublishResult>;
