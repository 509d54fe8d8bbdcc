// What the command asks the broker for.
import * as v from 'valibot';
import type { Table } from '../../../input/schemas/read.ts';
import { resourceKey } from '../topology/records.ts';
import type { Estate } from './estate.ts';
import { MIGRATION_LIMITS } from './limits.ts';

const name = v.pipe(v.string(), v.maxBytes(255));
const count = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const QUEUE = { vhost: name, name };
const vhosts = v.array(name);
/** `source` tells one RabbitMQ cluster from another. */
const MOVE = { ...QUEUE, source: name };

/** `properties` and `body` are in Base64. */
const message = v.object({
  exchange: name,
  routingKey: name,
  redelivered: v.boolean(),
  /** It has used up its deliveries in RabbitMQ, and has no count. It gets one more here. */
  isLastDelivery: v.optional(v.boolean()),
  properties: v.string(),
  body: v.string(),
});

export const REQUESTS = {
  /** `connection` is the name of the command's connections, and `address` is the host and port that they go to. `vhosts` are to be compared. */
  plan: v.object({ definitions: v.string(), connection: v.string(), address: v.string(), vhosts }),
  import: v.object({ definitions: v.string() }),
  room: v.object(MOVE),
  /**
   * With `refusal`, an earlier message was refused, and these must not overtake it. `interruption` is `new` for the first messages of a
   * connection to RabbitMQ, and `earlier` for as long as those have been possible repeats.
   */
  store: v.object({
    ...MOVE,
    refusal: v.optional(v.string()),
    interruption: v.optional(v.picklist(['new', 'earlier'])),
    messages: v.pipe(v.array(message), v.maxLength(MIGRATION_LIMITS.batch)),
  }),
  /** Adds to the number of possible repeats, which outlives a killed command. `isLast` removes it. */
  repeats: v.object({ source: name, add: count, isLast: v.boolean() }),
  /** `mirrored` is the version that the command has acted on. Without it, the command has stopped following. */
  subscribers: v.object({ mirrored: v.optional(v.number()), vhosts }),
  /** It counts as a use of the queues, so that none expires while its consumers are in RabbitMQ. */
  counts: v.object({ queues: v.pipe(v.array(v.object(QUEUE)), v.maxLength(MIGRATION_LIMITS.batch)) }),
};

export type Step = keyof typeof REQUESTS;
export type Requests = { readonly [S in Step]: v.InferOutput<(typeof REQUESTS)[S]> };
export type TakenMessage = v.InferOutput<typeof message>;

export interface QueueName {
  readonly vhost: string;
  readonly name: string;
}

export interface SubscriberBinding {
  readonly exchange: string;
  readonly key: string;
  readonly arguments: unknown;
  /** Absent if it leads to the queue itself. */
  readonly toExchange?: string;
  /** Whether a proxy queue can have it. The field keeps its released name. */
  readonly suitsTwin: boolean;
}

/** A queue in this broker, with the bindings that lead to it, also through other exchanges. */
export interface Subscriber extends QueueName {
  /** Names the queue, or the route that reads it. */
  readonly label: string;
  readonly isTemporary: boolean;
  /** The shovel for which it collects the messages of an exchange. */
  readonly shovel?: QueueName | undefined;
  readonly bindings: readonly SubscriberBinding[];
}

/** A user that a migration has brought, with the virtual hosts in which it has permissions here. */
export interface MigratedUser {
  readonly name: string;
  readonly vhosts: readonly string[];
}

/** An entry of the definitions that cannot be imported. */
export interface Refusal extends QueueName {
  readonly section: string;
  /** From `entryId`. */
  readonly id: string;
  readonly reason: string;
}

/** A queue in this broker whose messages the import could drop. */
export interface Endangered extends QueueName {
  readonly reason: string;
}

export interface BrokerFacts {
  readonly rabbitmqVersion?: string | undefined;
  readonly serverVersion: string;
  /** As RabbitMQ names its listeners. */
  readonly protocols: readonly string[];
  readonly shovels: readonly QueueName[];
}

export interface QueueUsage {
  readonly messages: number;
  readonly consumers: number;
  readonly isPolled: boolean;
  /** Since the start of the broker. */
  readonly expired: number;
}

export interface Answers {
  /** `existing` describes the queues that both brokers have, and `users` the users that are new here. */
  readonly plan: Readonly<
    Record<'conflicts' | 'skipped' | 'differences' | 'existing' | 'users', readonly string[]>
  > & {
    /** What a later run adds. */
    readonly additions: readonly string[];
    readonly migrated: readonly MigratedUser[];
    /** The broker as the import would leave it, and `conflicts` by their kind. */
    readonly comparison: {
      readonly estate: Estate;
      readonly facts: BrokerFacts;
      readonly refused: readonly Refusal[];
      readonly endangered: readonly Endangered[];
      readonly circles: readonly string[];
    };
  };
  readonly import: object;
  /** `position` is the number of messages that a queue has ever stored. For a stream, it is RabbitMQ's offset to go on from. */
  readonly room: { readonly room: number; readonly position: number; readonly refusal?: string };
  /** The first `stored` messages are in their queue. Those with an index in `rescued` are in the queue `rescuedTo`. */
  readonly store: {
    readonly stored: number;
    readonly refusal?: string;
    readonly rescued?: readonly number[];
    readonly rescuedTo?: string;
    /** How many of the messages may have been stored before. */
    readonly repeats?: number;
  };
  readonly repeats: { readonly total: number };
  readonly subscribers: { readonly version: number; readonly subscribers: readonly Subscriber[] };
  readonly counts: { readonly counts: readonly number[]; readonly usage: readonly QueueUsage[] };
}

export type CallStep = <S extends Step>(step: S, request: Requests[S]) => Promise<Answers[S]>;

export function keyOf({ vhost, name }: QueueName): string {
  return resourceKey(vhost, name);
}

const IDENTIFYING_FIELDS = [
  'vhost',
  'name',
  'component',
  'user',
  'exchange',
  'source',
  'destination_type',
  'destination',
  'routing_key',
];

/** Tells an entry of a definitions file from the others. */
export function entryId(section: string, entry: Table): string {
  const given = section === 'bindings' ? entry['arguments'] : undefined;
  return JSON.stringify([section, IDENTIFYING_FIELDS.map((field) => entry[field]), given]);
}

export function labelOf({ vhost, name }: QueueName, kind = 'queue'): string {
  return `${kind} '${name}'${vhost === '/' ? '' : ` in vhost '${vhost}'`}`;
}
