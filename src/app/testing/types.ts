// This file imports only the generated settings, because the CommonJS entry gets a copy of the declarations of both.
import type { TestBrokerConfig } from './gen/config-types.ts';

export type { TestBrokerConfig };

export interface TestBrokerOptions {
  /** Settings in the shape of polymq.yaml, or the path of such a file. A list of them is merged in order. An unknown key is an error. */
  readonly config?: TestBrokerConfig | string | readonly (TestBrokerConfig | string)[] | undefined;
  /** The protocols to serve, in the words of `--protocol`, such as `['sqs', 'amqp']`. Default: all. An `enable` in `config` ranks above it. */
  readonly protocols?: readonly string[] | undefined;
  /** Makes likely mistakes fail, such as a check on an unknown channel. Default: they get a process warning. See docs/strict-mode.md. */
  readonly strict?: boolean | undefined;
  /** Strict points to add or remove: `NAME` enforces one, and `-NAME` turns one off. */
  readonly strictPoints?: readonly string[] | undefined;
  /** Opens the usual ports, such as 5672, in place of free ones. The start fails if one is taken, so test files cannot run in parallel. */
  readonly standardPorts?: boolean | undefined;
}

export type MessageEventKind =
  | 'published'
  | 'enqueued'
  | 'filtered'
  | 'dropped'
  | 'delivered'
  | 'acked'
  | 'nacked'
  | 'lease-expired'
  | 'dead-lettered'
  | 'expired'
  | 'purged'
  | 'moved'
  | 'fault'
  | 'refused';

/** All given conditions must hold, and none may be undefined. The decoded body, such as the message inside gzip or an SNS notification, matches too. */
export interface MessageQuery {
  /** Such as `sqs.orders`, or a protocol's own address, such as an ARN or an MQTT filter. `*` matches any text. */
  readonly channel?: string | undefined;
  /** Default: the message has reached the queue, or has gone from the topic or exchange to a queue or a subscriber. */
  readonly event?: MessageEventKind | undefined;
  /** Copies of the message match too. */
  readonly messageId?: string | undefined;
  /** A part of the JSON body, or the whole body as a string. Null matches a tombstone. Give large integers as bigints. */
  readonly body?: unknown;
  /** Text that the body contains. */
  readonly text?: string | undefined;
  readonly attributes?: Readonly<Record<string, string | number | bigint | boolean>> | undefined;
  /** How many matches are needed. Default: 1. */
  readonly count?: number | undefined;
  /** In real time. Default: 4000 for `waitForMessage`, 200 for `expectNoMessage`. */
  readonly timeoutMs?: number | undefined;
}

export interface ConsumerQuery {
  /** A topic or exchange includes the queues that it feeds. */
  readonly channel: string;
  /** Only members of this group count. */
  readonly group?: string | undefined;
  /** How many consumers are needed. Default: 1. */
  readonly count?: number | undefined;
  /** In real time. Default: 30000. */
  readonly timeoutMs?: number | undefined;
}

export interface MessageEvent {
  readonly event: MessageEventKind;
  /** Unix time in milliseconds, on the broker's clock. */
  readonly at: number;
  readonly resource: string;
  readonly messageId: string;
  /** The id of the message that this one is a copy of. */
  readonly parentId?: string;
  readonly source?: string;
  readonly target?: string;
  /** On a send to a name that does not exist: the nearest existing channel. */
  readonly suggestion?: string;
  readonly reason?: string;
  readonly client?: string;
  readonly consumer?: string;
  readonly attempt?: number;
  /** The HTTP status that an endpoint answered with. */
  readonly status?: number;
  readonly delayMs?: number;
  readonly heldMs?: number;
  /** Present if the broker discarded the message: the `reason` label of `polymq_messages_dropped_total`. */
  readonly dropReason?: string;
}

/** The event that matched, with its message. */
export interface FoundMessage<Json = unknown> extends MessageEvent {
  readonly channel: string;
  /** As UTF-8. Like `json` and `attributes`, it is absent when the trace store no longer has the message's content. */
  readonly body: string;
  /** Only for a body that is not valid UTF-8. */
  readonly bodyBase64?: string;
  /** Present for a record without a value. Its `body` is empty. */
  readonly tombstone?: true;
  /** The body as JSON, or else the decoded body, such as an Avro record. Undefined when neither is JSON. An integer that a number cannot hold is a bigint. */
  readonly json: Json;
  readonly attributes: Readonly<Record<string, string>>;
  /** The SNS notification that the message came in. The other fields describe the message inside it. */
  readonly envelope?: Readonly<Record<string, unknown>>;
  /** `body` without encodings such as gzip, Avro and protobuf. Absent if it has none. */
  readonly decoded?: {
    /** From the outside in. */
    readonly encodings: readonly string[];
    readonly body: string;
    readonly json: Json;
    /** What was cut or guessed. */
    readonly notes: readonly string[];
  };
  /** The key of a record, if it was written with a schema. Match it with `attributes: { key }`, or a field with `{ 'key.id': 7 }`. */
  readonly decodedKey?: {
    readonly encoding: string;
    /** Its JSON, but a string without its quotes. */
    readonly text: string;
    readonly json: unknown;
  };
}

/** All given conditions must hold. `channel` alone is not enough. */
export interface TraceSearch {
  /** Text in the body, an attribute or a property, in any case. */
  readonly text?: string | undefined;
  /** JSON fields by their paths, such as `order.id`. */
  readonly fields?: MessageQuery['attributes'];
  readonly attributes?: MessageQuery['attributes'];
  /** Only messages that were refused, dropped or dead-lettered, or are stuck. */
  readonly problems?: boolean | undefined;
  readonly channel?: string | undefined;
}

export interface Trace {
  /** Oldest first. Empty unless exactly one message was found. */
  readonly events: readonly MessageEvent[];
  /** Why the message, or each of its copies, waits. Absent if none does. */
  readonly waiting?: readonly {
    readonly resource: string;
    readonly messageId: string;
    /** Such as `no-consumer`. docs/reference/traces.md lists them. */
    readonly code: string;
    readonly sentence: string;
    readonly consumer?: string;
    /** It will probably stay until somebody acts. */
    readonly isStuck: boolean;
  }[];
  /** What a search has found, newest first. Absent if that is nothing. */
  readonly messages?: readonly {
    readonly messageId: string;
    readonly resource: string;
    readonly preview?: { readonly text: string };
    readonly outcome: { readonly state: string; readonly isProblem: boolean; readonly reason?: string };
  }[];
  /** Why events or messages may be missing. */
  readonly warnings?: readonly string[];
}

export interface FaultInput {
  /** `*` matches any text. */
  readonly channel: string;
  readonly kind:
    | 'duplicate'
    | 'reorder'
    | 'delay'
    | 'error'
    | 'lose-response'
    | 'disconnect'
    | 'slow'
    | 'rebalance';
  /** With neither `count` nor `probability`, the fault applies every time. */
  readonly count?: number | undefined;
  readonly probability?: number | undefined;
  readonly seed?: number | undefined;
  readonly operation?: 'send' | 'receive' | 'ack' | undefined;
  readonly delayMs?: number | undefined;
  /** For `error`: the protocol's own name of the error, such as `RequestThrottled` or `PERMISSION_DENIED`. */
  readonly error?: string | undefined;
  /** For `error`: it applies to single entries of a batch, and the others succeed. */
  readonly partial?: boolean | undefined;
}

export interface Fault extends FaultInput {
  readonly id: string;
  /** How often it has applied. */
  readonly applied: number;
}

/** The variables that point clients at the broker. Those of a disabled connector are absent. */
export interface TestEnvironment extends Readonly<Record<string, string>> {
  readonly POLYMQ_API: string;
  readonly AWS_ENDPOINT_URL: string;
  readonly AWS_REGION: string;
  readonly AWS_ACCESS_KEY_ID: string;
  readonly AWS_SECRET_ACCESS_KEY: string;
  readonly PUBSUB_EMULATOR_HOST: string;
  readonly AMQP_URL: string;
  readonly STOMP_URL: string;
  readonly STOMP_WS_URL: string;
  readonly KAFKA_BROKERS: string;
  readonly SCHEMA_REGISTRY_URL: string;
  readonly SERVICEBUS_CONNECTION_STRING: string;
  readonly MQTT_URL: string;
}

export interface TestBroker {
  readonly env: TestEnvironment;
  /** The URL of each open listener, such as `api`, `aws` or `amqp`. It is `host:port` where clients take no scheme. */
  readonly endpoints: Readonly<Record<string, string>>;
  /** The port of each open listener, by the same names. */
  readonly ports: Readonly<Record<string, number>>;
  /** Resolves with the first matching event since the start or the last reset, or waits for one. It consumes nothing. */
  waitForMessage<Json = unknown>(query?: MessageQuery): Promise<FoundMessage<Json>>;
  /** Rejects if an event has matched since the start or the last reset, or matches within `timeoutMs`. Also rejects if the trace cannot tell. */
  expectNoMessage(query?: MessageQuery): Promise<void>;
  /** Resolves when no message is ready or in flight, and no running consumer group lags. A topic or exchange includes what it feeds. Delayed messages, and dead letters that nobody consumes, do not count. */
  waitUntilIdle(options?: Pick<MessageQuery, 'channel' | 'timeoutMs'>): Promise<void>;
  /** Resolves when a client is subscribed or polls. A Kafka group must be fetching its partitions. */
  waitForConsumer(query: ConsumerQuery): Promise<void>;
  /** Makes the data ports close all connections (`refuse`, the default) or leave them unanswered, until `endOutage` or a reset. */
  startOutage(mode?: 'refuse' | 'hang'): Promise<void>;
  /** The ports serve again, on the same addresses. */
  endOutage(): Promise<void>;
  /** What happened to a message and to all its copies. A string is a message's id, or else text to search for. */
  trace(query: string | TraceSearch): Promise<Trace>;
  readonly clock: {
    /** Moves message time forward, and resolves when everything that fell due has happened. */
    advance(ms: number): Promise<void>;
    /** Message time, as Unix time in milliseconds. */
    now(): Promise<number>;
  };
  readonly faults: {
    add(fault: FaultInput): Promise<Fault>;
    list(): Promise<readonly Fault[]>;
    remove(id: string): Promise<void>;
    clear(): Promise<void>;
  };
  /** Removes all messages, traces and faults and, unless `keepResources` is set, returns to the declared resources. Only strict mode returns the clock to real time. */
  reset(options?: { readonly keepResources?: boolean | undefined }): Promise<void>;
  /** Call it after a failed test, unless the runner is Vitest or Jest. With POLYMQ_KEEP_OPEN_SECONDS, the first call prints the link to the traces, and blocks that long. */
  keepOpen(): void;
  /** Closes the broker's ports and connections. Calling it again does nothing. */
  stop(): Promise<void>;
  /** Calls `stop`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Starts a broker with the dev profile, in memory and on free loopback ports. It takes no setting from the environment, and logs nothing. */
export type StartTestBroker = (options?: TestBrokerOptions) => Promise<TestBroker>;
