import type { Client } from '../../core/access/gatekeeper.js';
import type { Clients } from '../kit/access/clients.js';
import type { Broker } from '../../core/broker-api.js';
import type { MessageEvents } from '../../core/ports/observer.js';
import type { Placement } from '../../core/ports/placement.js';
import { retryOnConflict } from '../../core/registry/conflicts.js';
import type { Clock } from '../../base/clock.js';
import type { IdSource } from '../../base/ids.js';
import type { Log } from '../../base/log.js';
import type { Faults } from '../../core/faults/faults.js';
import type { Pieces } from '../kit/http1/pieces.js';
import type { Authentication } from './access/authentication.js';
import type { AwsConfig } from './config.js';
import type { Input } from './requests/input.js';
import type { CaptureStore } from './sns/capture/capture-store.js';
import type { StructureShape } from './wire/shape.js';
import type { MoveTasks } from './sqs/redrive/move-tasks.js';
import type { ReceiveAttempts } from './sqs/receiving/receive-attempts.js';
import type { QueueRegistry } from './sqs/queues/queue-registry.js';
import type { Replays } from './sns/archive/replays.js';
import type { TopicRegistry } from './sns/topics/topic-registry.js';
import type { Triggers } from './triggers/triggers.js';
import type { Signing } from './webhooks/signing.js';
import type { Webhooks } from './webhooks/webhooks.js';

/** Plain counters, read at scrape time. */
export interface AwsCounters {
  /** Requests that were refused or failed. */
  faults: number;
  /** Copies of published messages that a subscribed queue could not take. */
  fanOutDropped: number;
  /** Copies that went to a subscription's dead-letter queue instead. */
  fanOutDeadLettered: number;
  /** Messages that a subscription's filter kept from it. */
  fanOutFiltered: number;
  /** Messages by topic, since the history last took them. */
  readonly published: Map<string, number>;
}

/** What every operation works with. */
export interface AwsServices {
  /** The client's, for its messages and queues; the connector's own for topics. */
  readonly broker: Broker;
  /** Absent: the test API is off. */
  readonly faults?: Faults | undefined;
  /** Undefined: this node has all channels. */
  readonly placement: Placement | undefined;
  readonly events: MessageEvents;
  readonly clients: Clients;
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
  readonly config: AwsConfig;
  readonly authentication: Authentication;
  readonly queues: QueueRegistry;
  readonly topics: TopicRegistry;
  readonly replays: Replays;
  readonly captures: CaptureStore;
  readonly signing: Signing;
  readonly webhooks: Webhooks;
  /** Undefined: the configuration has neither functions nor triggers. */
  readonly triggers: Triggers | undefined;
  /** What links begin with where no client says by which host it reached us: the advertised URL, else localhost. */
  readonly origin: () => string;
  readonly moveTasks: MoveTasks;
  readonly attempts: ReceiveAttempts;
  readonly counters: AwsCounters;
}

/** One request, protocol taken off. */
export interface Call {
  readonly services: AwsServices;
  /** Who asks, as the access rules see it; undefined when there are none. */
  readonly client: Client | undefined;
  readonly input: Input;
  /** Every string in the input is ASCII without a quote, backslash or control character. Absent: not known. */
  readonly hasPlainStrings?: boolean | undefined;
  /** Access key the request names; `anonymous` when it names none. */
  readonly senderId: string;
  /** The request is signed; where signatures are checked, the signature holds. */
  readonly signed: boolean;
  /** Scheme, host and port as the client sees them, no slash at the end. */
  readonly origin: string;
  /** Path of the request: may be a queue's. */
  readonly path: string;
  /** Value of a header field, its name in lower case. */
  header(name: string): string | undefined;
  /** Runs `work` with a signal that fires when the client leaves or the connector drains. */
  whileConnected<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T>;
}

/** One operation of a service: what it takes, what it gives, what it does. */
export interface Operation<R = unknown> {
  readonly name: string;
  readonly input: StructureShape;
  /** Absent: gives nothing (no result element in XML, `{}` in JSON). */
  readonly output: StructureShape | undefined;
  /** Whether a request may come without a signature where others need one. Absent: no. */
  readonly allowsUnsigned?: (input: Input) => boolean;
  readonly run: (call: Call) => R | Promise<R>;
  /** A faster way to the JSON than JSON.stringify, for the hottest. */
  readonly toJson?: (result: R) => string | Pieces;
}

/** An operation that reads the registry and changes it with a compare-and-set. It runs again when another request came in between. */
export function retriedOperation<R>(definition: Operation<R>): Operation {
  return operation({
    ...definition,
    run: (call) => retryOnConflict(call.services.broker, () => definition.run(call)),
  });
}

/** Keeps the result's type inside the operation's file. */
export function operation<R>(definition: Operation<R>): Operation {
  return definition as Operation;
}
