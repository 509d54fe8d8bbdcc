import type { Table } from '../../../input/schemas/read.ts';

export interface ShovelMessage {
  readonly exchange: string;
  readonly routingKey: string;
  /** The property list as it is on the wire, so that every header keeps its type. */
  readonly properties: Buffer;
  readonly body: Buffer;
  /** What it was published with, if it goes to a queue with the name of its source. */
  readonly namesakeRoute?: Pick<ShovelMessage, 'exchange' | 'routingKey'> | undefined;
}

/** Names where a message is published, for the user and as a key. */
export function routeOf({ exchange, routingKey }: ShovelMessage): string {
  return exchange === '' ? `queue '${routingKey}'` : `exchange '${exchange}' with the key '${routingKey}'`;
}

export interface Subscription {
  readonly queue: string;
  readonly consumerTag: string;
  readonly prefetch: number;
  readonly arguments: Table;
  /** It must be fast and must not throw. */
  deliver(message: ShovelMessage, acknowledge: () => void): void;
}

export const UNROUTABLE = 'it reached no queue';
export const REFUSED = 'a queue refused it, probably because the queue is full';

/** The connection of one endpoint of a shovel, to this broker or to another. */
export interface ShovelSession {
  /** Resolves with the reason when the session has failed, and after `close`. */
  readonly ended: Promise<string>;
  /** The broker takes no messages, because it has a resource alarm. */
  readonly isBlocked: boolean;
  /** The number of ready messages, or undefined if the queue does not exist. */
  countReady(queue: string): Promise<number | undefined>;
  /** Only for another broker: whether the queue has an `x-expires`, although `args` has none. */
  hasUnwantedExpiry?(queue: string, args: Table): Promise<boolean>;
  /** Only for another broker: whether the queue has no ready message, and no other consumer that could hold one. */
  isDrained?(queue: string, ownConsumers: number): Promise<boolean>;
  /** Declares a durable queue. */
  declare(queue: string, args: Table): Promise<void>;
  bind(queue: string, exchange: string, key: string): Promise<void>;
  /** A missing binding is no error, and a refusal does not end the session. */
  unbind(queue: string, exchange: string, key: string): Promise<void>;
  deleteQueue(queue: string, ifEmpty: boolean): Promise<void>;
  consume(subscription: Subscription): Promise<void>;
  /** Only for another broker, which counts what a closed session has left. Resolves after the consumer's last delivery. */
  cancel?(): Promise<void>;
  /** Pauses or resumes deliveries, if the broker can. The consumer stays, because its queue may be deleted without one. */
  setFlow(active: boolean): Promise<void>;
  /** `done` gets undefined for a confirm, or why the message was not stored. It is not called if the session ends first. */
  publish(message: ShovelMessage, done: (refusal: string | undefined) => void): void;
  /** Sends the acknowledgements that are due. The broker requeues the other deliveries. Idempotent. */
  close(): Promise<void>;
}

/** A queue that exists is used as it is, whatever its type and arguments. */
export async function ensureQueue(
  session: ShovelSession,
  queue: string,
  endpoint: { readonly queueArguments: Table; readonly isPredeclared: boolean },
): Promise<void> {
  if ((await session.countReady(queue)) !== undefined) return;
  if (endpoint.isPredeclared) throw new Error(`the predeclared queue '${queue}' does not exist`);
  await session.declare(queue, endpoint.queueArguments);
}
