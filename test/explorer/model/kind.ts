import type { ClientName, Protocol, Resource, Settings } from '../script.ts';
import type { Copy, Death } from './copy.ts';

export const REFERENCES = ['from', 'to', 'deadLetter'] as const;
type Reference = (typeof REFERENCES)[number];

/** Random choices, for a kind's `generate`. */
export interface DiceOf<Model> {
  pick<const T>(values: readonly T[]): T;
  /** One of the values, or more often undefined. */
  maybe<const T>(...values: readonly T[]): T | undefined;
  /** The name of a resource of one of these kinds, which is created if need be. */
  some(...kinds: readonly string[]): string;
  maybeSome(...kinds: readonly string[]): string | undefined;
  /** The same, among the kinds of the system's protocols. */
  any(test: (kind: KindOf<Model>) => boolean): string;
}

/** All that the explorer knows about one kind of resource. */
export interface KindOf<Model> {
  readonly protocol: Protocol;
  /** Queues and logs keep messages. An alias stands for the queue in `to`. */
  readonly role: 'queue' | 'log' | 'topic' | 'link' | 'alias';
  readonly senders?: readonly ClientName[];
  readonly receivers?: readonly ClientName[];
  readonly editable?: readonly (keyof Settings)[];
  /** Its list in the configuration file. */
  readonly declaredAt?: string;
  /** The kind of a resource that comes and goes with this one. */
  readonly child?: string;
  /** The references whose deletion also deletes this resource, and those that may lead nowhere. Others prevent the deletion. */
  readonly goesWith?: readonly Reference[];
  readonly outlives?: readonly Reference[];
  /** The size limit, beside which bodies are generated. */
  readonly bytesMax?: number;
  readonly neverExpires?: true;
  generate?(dice: DiceOf<Model>): Settings;
  /** Its definition in the admin API and the configuration file. */
  define?(self: Resource, model: Model): object;
  /** The definition of the AMQP policy that only this resource has. */
  policy?(self: Resource): object | undefined;
  channel?(self: Resource, model: Model): string;
  /** The resource has been created, or has replaced `old`. */
  onPut?(self: Resource, old: Resource | undefined, model: Model): void;
  onDelete?(self: Resource, model: Model): void;
  /** A client's message was refused. */
  onRefused?(self: Resource, copy: Copy, model: Model): void;
  /** A transaction with these messages was not committed. */
  onAborted?(self: Resource, copies: readonly Copy[], model: Model): void;
  /** Higher priorities are delivered first, and equal ones in the order of their arrival. Undefined: only lanes have an order. */
  priorityOf?(self: Resource, copy: Copy, model: Model): number | undefined;
  /** Calls `assume` for what must hold after every step. */
  check?(self: Resource, model: Model): void;
  /** Whether a queue passes all its messages on, so that no client can receive from it. */
  forwards?(self: Resource, model: Model): boolean;
  /** Whether a sender gets an error. */
  refuses?(self: Resource, copy: Copy, model: Model): boolean;
  /** Default: a queue or log stores the message, and a topic offers it to all that have it as `from`. */
  accept?(self: Resource, copy: Copy, model: Model): void;
  /** The subscription, rule or route gets a message of its `from`. */
  offer?(self: Resource, copy: Copy, model: Model): void;
  /** Whether a message stays although it has reached `maxDeliveries`. */
  isLimitSuspended?(self: Resource, model: Model): boolean;
  /** Default: the message is dropped. */
  deadLetter?(self: Resource, copy: Copy, model: Model, death: Death): void;
  /** Does what happens without a client. It is called until nothing moves any more. */
  run?(self: Resource, model: Model): void;
}
