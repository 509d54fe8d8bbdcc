/* The language of scripts. A script is plain data, so it can be printed, shrunk and replayed. */
import type { Flow } from './flow-script.ts';
import type { Filter, Options } from './options.ts';
import type { Busy, Retirement } from './race-script.ts';
import type { RouteOptions, RouteSteps } from './route-script.ts';
import type { ShareOptions } from './share-options.ts';
import type { Varied } from './variations/table.ts';

export type Protocol = 'aws' | 'pubsub' | 'amqp' | 'servicebus' | 'kafka' | 'mqtt' | 'native';

export type ClientName =
  | 'sqs'
  | 'sns'
  | 'eventbridge'
  | 'webhook'
  | 'pubsub'
  | 'amqp'
  | 'amqp10'
  | 'stomp'
  | 'servicebus'
  | 'servicebus-jms'
  | 'kafka'
  | 'mqtt'
  | 'mqtt-ws'
  | 'native'
  | 'admin';

export type AttributeType = 'int' | 'long' | 'decimal' | 'dotnet-decimal' | 'boolean' | 'bytes';

/** Without a type, the value is a string. Bytes are in base64. */
export type Attribute = readonly [name: string, value: string, type?: AttributeType];

/** Like `Partial`, but a field may also be set to undefined. */
export type Optional<T> = { readonly [Field in keyof T]?: T[Field] | undefined };

export const PROPERTIES = [
  'id',
  'contentType',
  'contentEncoding',
  'correlationId',
  'replyTo',
  'subject',
  'priority',
  'metadata',
  'traceContext',
  'time',
] as const;
export type Property = (typeof PROPERTIES)[number];

export interface Message extends Optional<
  Record<Property, string> & {
    key: string;
    attributes: readonly Attribute[];
    delayMinutes: number;
    ttlMinutes: number;
    isRetained: boolean;
    isTransient: boolean;
  }
> {
  /** One character for each byte, as in `key`. `<5000 dots>` stands for that many dots, and null for an absent body. */
  readonly body: string | null;
}

/** Each kind uses some of these. */
export type Settings = Optional<
  Options &
    ShareOptions & {
      /** The variety within the kind, such as `quorum`, `fanout` or `raw`. */
      type: string;
      from: string;
      to: string;
      route: RouteOptions;
      deadLetter: string;
      filter: Filter;
      key: string;
      maxDeliveries: number;
      maxLength: number;
      maxBytes: number;
      partitions: number;
      ttlMinutes: number;
      delayMinutes: number;
      idleMinutes: number;
      rejectsWhenFull: boolean;
      keepsExpired: boolean;
      /** A seek can bring acknowledged messages back. */
      keepsAcked: boolean;
      /** A released message waits this long at first, and then longer. */
      retryMinutes: number;
      deduplicates: boolean;
      /** It delivers by message group, ordering key or session. */
      isGrouped: boolean;
      /** The message groups of an AMQP queue, by routing key or by the header `colour`. */
      groups: 'ordered' | 'fair';
      groupsByColour: boolean;
      /** A route reads `topic/#` instead of the MQTT topic alone. */
      isWide: boolean;
    }
>;

export interface Resource extends Settings {
  /** Its kind and a number, such as `sqs-queue_3`. */
  readonly name: string;
}

/**
 * `expire` lets the lease run out, and `hold` leaves it open. `close` and `cut` end the client, cleanly or not, while it holds the message.
 * With `overstay`, an AMQP consumer holds it beyond its consumer timeout.
 */
export type Outcome =
  | 'ack'
  | 'release'
  | 'reject'
  | 'defer'
  | 'ack-commit'
  | 'ack-rollback'
  | 'expire'
  | 'hold'
  | 'postpone'
  | 'overstay'
  | 'close'
  | 'cut';

/**
 * `commit`, `rollback` and `abandon` use a transaction, and the last one leaves it open. `close` disconnects cleanly without waiting for
 * confirmations. `will` leaves the last message as a will and cuts the connection.
 */
export type Ending = 'commit' | 'rollback' | 'abandon' | 'close' | 'will';

export interface Send {
  readonly to: string;
  readonly via: ClientName;
  readonly ending?: Ending | undefined;
  readonly messages: readonly Message[];
}

export interface Steps extends RouteSteps<Resource, Send> {
  create: Resource;
  /** Replaces the resource's settings. */
  edit: Resource;
  /** With `ifEmpty`, an AMQP client deletes the queue, and must be refused if it has messages. */
  delete: { readonly name: string; readonly ifEmpty?: boolean | undefined };
  retire: Retirement;
  flow: Flow;
  purge: { readonly name: string };
  send: Send;
  /** Takes the first `count` ready messages, or all. `outcomeOf` chooses each one's outcome. */
  receive: {
    readonly from: string;
    readonly via: ClientName;
    readonly outcomes: readonly Outcome[];
    readonly count?: number | undefined;
  };
  /** A member of a Kafka group reads `count` records, or all, from the group's offsets on. */
  consume: {
    readonly from: string;
    readonly group: string;
    readonly commits: boolean;
    readonly count?: number | undefined;
  };
  /** Moves a Pub/Sub subscription or a `group` in a Kafka topic, or replays an archive of EventBridge or SNS. */
  seek: {
    readonly name: string;
    readonly to: 'start' | 'end' | 'snapshot';
    readonly group?: string | undefined;
  };
  /** Makes the one snapshot of a Pub/Sub subscription. */
  snapshot: { readonly name: string };
  /** An operator returns all dead letters to their sources. */
  redrive: { readonly from: string };
  /** A new subscriber gets the retained message of an MQTT topic. */
  subscribe: { readonly to: string };
  /** Receives with a selector that matches nothing. */
  select: { readonly from: string; readonly via: ClientName };
  /** Commits the offsets 1, 2, … for a Kafka group, each inside or beside one open transaction. */
  offsets: {
    readonly of: string;
    readonly commits: readonly ('inside' | 'beside')[];
    readonly ending: 'commit' | 'rollback';
  };
  /** Runs one of `conversations/`, whose resources begin with `name`. */
  converse: { readonly about: string; readonly name: string };
  advance: { readonly minutes: number };
  /** Changes the network between the broker and the ends of remote shovels. */
  network: { readonly event: 'target-down' | 'target-up' | 'source-cut' };
  /** Stops cleanly, and starts with a configuration file that declares this new or changed resource. */
  restart: Busy & { readonly declare?: Resource | undefined };
  /** SIGKILL, as soon as the send is confirmed. */
  kill: Pick<Busy, 'traffic'> & { readonly after?: Send | undefined };
}

export type StepName = keyof Steps;
export type Step<Name extends StepName = StepName> = {
  [One in Name]: { readonly do: One } & Steps[One];
}[Name];

export interface Setup extends Varied {
  readonly isCluster: boolean;
  /** MQTT's topics are joined with `amq.topic`. */
  readonly hasBridge: boolean;
  /** Tracing is on, and the test kit's answers are checked. The broker takes other paths without it, so only some scripts have it. */
  readonly isTraced?: boolean | undefined;
  /** Some of the broker's limits are tiny. */
  readonly isTight?: boolean | undefined;
  /** Environment variables of the broker. They win over all others. */
  readonly settings?: Readonly<Record<string, string>> | undefined;
  /** The broker's time when a run began, in milliseconds. */
  readonly startedAt?: number;
}

export interface Script extends Setup {
  readonly seed: number;
  /** The shapes that it was made from. */
  readonly shapes?: readonly string[];
  readonly steps: readonly Step[];
}

export const DAY_MINUTES = 1440;
export const MINUTE_MS = 60_000;
/** The time that passes when a receiver lets a lease run out. */
export const EXPIRE_MINUTES = 10;

/** The outcome `postpone` extends a lease to this time, or returns a native message with this delay. */
export const POSTPONE_MINUTES = 10;

export function isTransaction(ending: Ending | undefined): boolean {
  return ending === 'commit' || ending === 'rollback' || ending === 'abandon';
}

/** It depends only on the number in the body, so a client and the model agree whatever the order of delivery is. */
export function outcomeOf(outcomes: readonly Outcome[], { body }: Message): Outcome {
  return outcomes[Number(/#(\d+)/.exec(body ?? '')?.[1] ?? 0) % outcomes.length]!;
}

export function toBytes(text: string | null): Buffer {
  return Buffer.from(
    (text ?? '').replace(/<(\d+) dots>/, (_, count) => '.'.repeat(Number(count))),
    'latin1',
  );
}

export function fromBytes(bytes: Uint8Array | string): string {
  return Buffer.from(bytes)
    .toString('latin1')
    .replace(/\.{100}\.*/, (dots) => `<${dots.length} dots>`);
}
