import type { Origin } from '../../../core/access/resource.ts';

/** The authenticated user of a connection. */
export interface Identity {
  readonly user: string;
  /** The user with the groups of its token. The broker's access rules check this. */
  readonly principal: string;
  /** RabbitMQ's user tags, e.g. `administrator`. */
  readonly tags: readonly string[];
  readonly origin: Origin;
}

/** A user whose credentials are right, before the login adds where they came from. */
export type KnownUser = Omit<Identity, 'origin'>;

/** An open connection, as it counts against the limits on connections and channels. */
export interface Occupant {
  readonly vhost: string;
  readonly user: string;
  readonly channels: number;
  /** Set if it stands for several connections of another node. */
  readonly connections?: number;
}

export type Json = Readonly<Record<string, unknown>>;

/** Which JSON views a request of the management API needs of each connection. */
export interface Wants {
  readonly view?: 'connection' | 'channels' | 'consumers';
  /** Only the connection or the channel with this name gets views, and those have all samples. */
  readonly named?: string | undefined;
  /** Only the consumers of queues with this name get views. */
  readonly queue?: string | undefined;
}

export interface ConsumerFacts {
  readonly queue: string;
  readonly channel: number;
  /** Set for the queue's exclusive or single active consumer. */
  readonly sole?: { readonly tag: string; readonly exclusive: boolean; readonly single: boolean } | undefined;
  readonly view?: Json | undefined;
}

/** An open connection, in a form that can travel between nodes. */
export interface ClientFacts {
  readonly id: number;
  readonly name: string;
  readonly user: string;
  readonly vhost: string;
  readonly channelCount: number;
  readonly consumers: readonly ConsumerFacts[];
  /** The view of the connection, or the views of its channels. */
  readonly views: readonly Json[];
}

/** Whether a request can be answered with only these clients of other nodes. */
export type Suffice = (clients: readonly ClientFacts[]) => boolean;

export interface ListedClient extends ClientFacts {
  close(reason: string): Promise<unknown>;
}
