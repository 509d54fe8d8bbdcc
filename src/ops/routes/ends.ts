// The two ends of a route. `Route` knows only these interfaces, so an end need not be in this broker.
import type { Removal } from '../../core/queue-types.js';
import type { PublishResult, TopicMessage } from '../../connectors/kit/resources/resources.js';
import type { ChannelName } from '../../core/channel-name.js';
import type { Tags } from '../../core/message.js';

/** A batch has at most this many messages, and this many bytes unless it has only one. */
export const BATCH = { messagesMax: 256, bytesMax: 2 * 1024 * 1024 } as const;

/** A message in no protocol's form. */
export interface RouteMessage {
  /** Where it is, and the id that it has there in traces. */
  readonly source: ChannelName;
  readonly id: string;
  readonly body: Uint8Array;
  /** Under their plain names. */
  readonly attributes: Tags;
  /** Its group, ordering key, record key, session, routing key or topic. */
  readonly key: string | undefined;
  /** The native API's metadata, or ''. */
  readonly metadata: string;
  /** The number of routes that it has passed. */
  readonly hops: number;
  /** Unique to the message, and the same in every attempt, so that a target can deduplicate. */
  readonly moveId: string;
  /** What only the connector of this kind of resource understands, such as the types of attributes. */
  readonly own?: { readonly kind: string } & Pick<TopicMessage, 'saved' | 'properties'>;
}

/** Where a message has gone, for its trace. */
export interface Place {
  readonly target: ChannelName;
  readonly targetKind?: 'log' | undefined;
}

/** Why a route is finished with a message. */
export type Result = Removal & ResultDetails;

interface ResultDetails extends Partial<Place> {
  readonly reason: string;
  /** The id of a moved message at the target. */
  readonly copyId?: string | undefined;
}

export interface RouteBatch {
  /** In the order of the source. */
  readonly messages: readonly RouteMessage[];
  /** Finishes the messages that have a result. The others come again in the same order, also if this rejects. */
  settle(results: ReadonlyMap<RouteMessage, Result>): Promise<void>;
}

export interface RouteSource {
  /** Waits for messages. Undefined: there are none yet. The previous batch must have been settled. A rejection makes the route wait. */
  take(signal: AbortSignal): Promise<RouteBatch | undefined>;
  /** The messages that the route has yet to finish. */
  backlog(): number;
  /** With `isRemoved`, the source also forgets how far it has been read. */
  close(isRemoved: boolean): Promise<void>;
}

export interface RouteTarget {
  /** Throws a BrokerError that says why the target takes nothing now. The result serves one batch. */
  open(): Promise<OpenTarget>;
}

export interface Admission {
  /** In their order. Once a message has to wait, all later ones do. */
  readonly admitted: readonly RouteMessage[];
  /** Why each of these can never fit. */
  readonly tooLarge: ReadonlyMap<RouteMessage, string>;
  /** Why the rest has to wait. */
  readonly full: string | undefined;
}

export interface OpenTarget {
  readonly place: Place;
  /** Decides which messages of a batch have room. */
  admit(messages: readonly RouteMessage[]): Promise<Admission>;
  /**
   * Publishes in order, up to the first failure, and resolves when the messages are durable. The error `invalid-argument` means that the
   * target can never take that message. Calls may overlap.
   */
  publish(messages: readonly RouteMessage[]): Promise<PublishResult>;
}
