/*
 * The interface of every protocol's client. No client repeats a request behind its caller's back: a call resolves
 * once the broker has confirmed it, and rejects if the broker refuses or the connection breaks. After a failure, cut
 * the client and connect a new one. Calls need not time out, so a caller on a silent network sets its own deadline.
 */

/** Where a broker listens. A `BrokerProcess` is one. */
export interface Endpoint {
  /** Default: 127.0.0.1. */
  readonly host?: string | undefined;
  port(listener: string): number;
  /** Present: use TLS, and trust this certificate. The server's name is `localhost`. */
  readonly authority?: string | undefined;
  readonly login?: Login | undefined;
  /** The broker's time, if it has a test clock. */
  now?(): number;
  /** How far the system clock of the broker's process is ahead. Signed requests must agree with it. */
  readonly clockOffsetMs?: number;
}

export interface Login {
  readonly user: string;
  /** A JSON Web Token, a password or a secret key. */
  readonly token: string;
  /** For clients that sign their requests. Default: `token`. */
  readonly signingKey?: string;
  /** For clients that send no user name. Default: `token`. */
  readonly bearer?: string;
}

/** One way to use a protocol. A client with special abilities extends `Client`, and exposes its library's objects. */
export interface Protocol<C extends Client = Client> {
  readonly name: string;
  readonly listener: string;
  /** The listener for TLS, if that is another. */
  readonly tlsListener?: string;
  readonly guarantees: Guarantees;
  /** The broker's channel that holds the messages of `Client.create(name)`. */
  readonly channelOf: (name: string) => string;
  /** `signal` cuts the client, also while it is still connecting. */
  readonly connect: (endpoint: Endpoint, signal?: AbortSignal) => Promise<C>;
  /** Whether an application would try again after this error of a client. A broken connection is retryable. */
  readonly isRetryable: (error: unknown) => boolean;
}

/** What the protocol promises for a queue that was created with `isOrdered`. */
export interface Guarantees {
  /** The order of messages with one key. `strict`: across all consumers. `connection`: among one consumer's first deliveries. */
  readonly order: 'strict' | 'connection' | 'none';
  /** For this long, the broker drops a second message with the same `id`. 0 means never. */
  readonly deduplicatesMs: number;
  /**
   * What is known when `ack` resolves. `durable`: it survives a crash. `answered`: the broker has applied it, and stores it
   * with the journal's next write. `unanswered`: the protocol has no answer, and the broker has only read it.
   */
  readonly ack: 'durable' | 'answered' | 'unanswered';
  /** An unsettled delivery returns after `QueueOptions.leaseMs`. Otherwise it returns when its connection ends. */
  readonly hasLease: boolean;
  /** With several partitions, a connection and its unacknowledged messages outlive a change of their queue's leader and a lost link. */
  readonly outlivesLeaders?: true;
  /** Any consumer of the queue, on any node, can settle a delivery. */
  readonly settlesAnywhere?: true;
  /** Reading removes nothing, and deliveries have a `position`. */
  readonly isLog?: true;
  /** A message that is rejected, or released too often, moves to `QueueOptions.deadLetter`. */
  readonly deadLetters?: 'rejected' | 'released';
}

export interface Client {
  /** Creates a durable queue or log and whatever leads to it, such as a topic of the same name. It may exist already. */
  create(name: string, options?: QueueOptions): Promise<void>;
  /** Deletes all that `create` has made. */
  remove(name: string): Promise<void>;
  /** Sends durable messages in order, in as few requests as possible. If it rejects, any of them may be stored. */
  send(name: string, messages: readonly Message[]): Promise<void>;
  consume(name: string, options?: ConsumeOptions): Promise<Consumer>;
  /** Ends the connection as the protocol prescribes. It never rejects. */
  close(): Promise<void>;
  /** Drops the connection at once. Pending and later calls reject, and nothing keeps running. */
  cut(): void;
}

/** A protocol ignores the options that it does not have. */
export interface QueueOptions {
  readonly isOrdered?: boolean;
  /** Pub/Sub's minimum is 10 s. */
  readonly leaseMs?: number;
  /** `name` must have been created before. */
  readonly deadLetter?: { readonly name: string; readonly maxDeliveries: number };
  /** SNS and Pub/Sub: subscribes the queue to this topic, and not to one of its own name. */
  readonly topic?: string;
  /** Only messages with these attributes reach the queue. */
  readonly filter?: Readonly<Record<string, string>>;
}

/** A protocol ignores the fields that it does not have. */
export interface Message {
  /** The AWS protocols carry only text. */
  readonly body: Buffer | string;
  /** Strings work everywhere. Numbers, booleans, buffers and lists of repeated values work where the protocol has them. */
  readonly attributes?: Readonly<Record<string, unknown>> | undefined;
  /** The message group, ordering key, session, partition key or routing key. */
  readonly key?: string | undefined;
  /** The message id or deduplication id. With an empty one, a FIFO queue or topic hashes the body. */
  readonly id?: string | undefined;
  readonly contentType?: string | undefined;
  readonly correlationId?: string | undefined;
  readonly contentEncoding?: string | undefined;
  readonly replyTo?: string | undefined;
  readonly subject?: string | undefined;
  readonly metadata?: string | undefined;
  readonly traceContext?: string | undefined;
  readonly priority?: number | undefined;
  /** AMQP 0-9-1: it is confirmed before it is synced. */
  readonly isTransient?: boolean | undefined;
  readonly delayMs?: number | undefined;
  readonly ttlMs?: number | undefined;
  /** In the native API this is a property of each message, instead of the queue. */
  readonly deadLetter?: QueueOptions['deadLetter'];
}

/** Its `id` is the broker's where the broker assigns one, and is the same in every delivery of a message. */
export interface Delivery extends Omit<Message, 'delayMs' | 'ttlMs' | 'deadLetter'> {
  readonly body: Buffer;
  readonly attributes: Readonly<Record<string, unknown>>;
  /** Undefined if the protocol does not say. */
  readonly isRedelivered?: boolean | undefined;
  /** The offset or sequence number in a log. */
  readonly position?: number | undefined;
  /** The number of earlier deliveries, if the protocol tells it. */
  readonly deliveryCount?: number | undefined;
}

export interface ConsumeOptions {
  /**
   * How many unsettled messages the broker may push. Default: `PREFETCH`. With 0, the consumer fetches only what `take`
   * asks for, if the protocol can.
   */
  readonly prefetch?: number;
  /** The position at which to start in a log. */
  readonly from?: number;
  /** Replaces the queue's lease, where a consumer can choose its own. */
  readonly leaseMs?: number;
}

export const PREFETCH = 20;

/** Each settlement is one request where the protocol has batches. If it rejects, any part of it may have been applied. */
export interface Consumer<D extends Delivery = Delivery> {
  /** Up to `max` messages, or none after about `waitMs`. Rejects once the connection has broken. One call at a time. */
  take(max: number, waitMs: number): Promise<D[]>;
  ack(deliveries: readonly D[]): Promise<void>;
  /** Makes the messages ready again. */
  release(deliveries: readonly D[]): Promise<void>;
  /** Makes the messages ready again after this time. Absent if the protocol cannot. */
  postpone?(deliveries: readonly D[], ms: number): Promise<void>;
  /** Dead-letters or drops the messages. Absent if the protocol cannot. */
  reject?(deliveries: readonly D[]): Promise<void>;
  /** Removes and returns what was pushed and not taken yet, even after a failure. Absent if nothing is pushed. */
  untaken?(): D[];
  /** Ends the deliveries. Those that were taken can still be settled. Absent if nothing is pushed, or the protocol cannot. */
  stop?(): Promise<void>;
}

export interface TransactionalClient extends Client {
  /** One transaction at a time. */
  begin(): Promise<Transaction>;
}

export interface Transaction {
  /** Resolves when the broker has read the messages. A refusal may come only with the commit. */
  send(name: string, messages: readonly Message[]): Promise<void>;
  /** Acknowledges deliveries of the same client. Absent if the protocol cannot. */
  ack?(deliveries: readonly Delivery[]): Promise<void>;
  commit(): Promise<void>;
  rollback(): Promise<void>;
}
