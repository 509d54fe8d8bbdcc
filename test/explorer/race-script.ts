/* The part of the script language in which clients do not take turns. Each race has its own resources, whose names begin with `name`. */

export const RELAY_CLIENTS = ['amqp', 'amqp-confirms', 'amqp10', 'stomp', 'mqtt', 'servicebus'] as const;
export type RelayClient = (typeof RELAY_CLIENTS)[number];

export const SENDERS = [
  'sqs',
  'pubsub',
  'amqp',
  'amqp10',
  'stomp',
  'servicebus',
  'kafka',
  'mqtt',
  'native',
] as const;

/** Passes messages back and forth between two queues. It publishes each copy and acknowledges the original without waiting for an answer. */
export interface Relay {
  readonly is: 'relay';
  readonly name: string;
  readonly via: RelayClient;
  /** The client of a second connection, which publishes. Absent: one channel or session does both. */
  readonly to?: RelayClient | undefined;
  readonly prefetch: number;
  /** It holds each message for up to this long. */
  readonly workMs?: number | undefined;
}

/** Sends without a pause, and waits for each batch's confirmation. */
export interface Sender {
  readonly is: 'sender';
  readonly name: string;
  readonly via: (typeof SENDERS)[number];
}

/** A persistent MQTT session that unsubscribes from a shared subscription while it holds messages. */
export interface Worker {
  readonly is: 'worker';
  readonly name: string;
  readonly qos: 1 | 2;
  readonly holds: number;
  /** How many of them it acknowledges afterwards. */
  readonly acks?: number | undefined;
  /** The session of a second member, which acknowledges nothing. */
  readonly other?: 'clean' | 'persistent' | undefined;
  readonly disconnects?: boolean | undefined;
}

export type Traffic = Relay | Sender | Worker;

/** What goes on while the broker stops. Afterwards, every confirmed message must still be there. */
export interface Busy {
  readonly traffic?: readonly Traffic[] | undefined;
  /** The node of a cluster that stops before the other one. Absent: both stop at once. */
  readonly first?: 'clients' | 'controller' | undefined;
  /** The other node is frozen for a moment meanwhile, well within its lease. */
  readonly isSlow?: boolean | undefined;
}

/** These can be returned to their publisher. */
export const PUBLISH_WAYS = ['publish', 'delayed', 'commit', 'commit-with-ack'] as const;
/** `routed-late` is a delayed message that finds its binding only when its delay ends. */
export const EXCHANGE_WAYS = ['amqp10', 'stomp', 'routed-late'] as const;
export const DEAD_LETTER_WAYS = [
  'rejected',
  'expired',
  'delivery-limit',
  'drop-head',
  'reject-publish-dlx',
  'at-least-once',
] as const;

export type Way = (typeof PUBLISH_WAYS | typeof EXCHANGE_WAYS | typeof DEAD_LETTER_WAYS)[number];

/** Deletes AMQP queues to which messages are on their way. Each must be delivered, be rerouted, or be counted by the deletion. */
export interface Retirement {
  readonly name: string;
  readonly ways: readonly Way[];
  /** One queue for each: the time from its first message to the first attempt to delete it, which comes first unless this is positive. */
  readonly afterMs: readonly number[];
  /** The queues have a consumer, and the deletion is repeated until it succeeds. Otherwise nobody reads them. */
  readonly ifEmpty?: boolean | undefined;
  /** Publishes name the queue and are mandatory. Otherwise they go to an exchange that has an alternate exchange. */
  readonly isMandatory?: boolean | undefined;
  /** In a cluster, another node than the publishers' deletes. */
  readonly isRemote?: boolean | undefined;
}
