import type { Clock } from '../base/clock.js';
import type { IdSource } from '../base/ids.js';
import type { Log } from '../base/log.js';
import type { Address } from '../connectors/kit/connector.js';
import type { Broker } from '../core/broker-api.js';
import type { CoreLimits } from '../core/core-context.js';
import type { Journal } from '../core/ports/journal.js';
import type { Placement } from '../core/ports/placement.js';
import type { Phase } from '../ops/health.js';
import type { Config } from './settings.js';

export interface RunningBroker {
  readonly broker: Broker;
  /** In a cluster with several partitions: which channels are this node's. */
  readonly placement?: Placement;
  readonly config: Config;
  readonly phase: Phase;
  /** Every bound listener. */
  readonly addresses: readonly Address[];
  /** The listener of that name (`api`, `aws`, `gcp`, `amqp`, `native-grpc`); throws when it is not bound. */
  address(name: string): Address;
  /** Drains within `graceMs` (default: the configured one; 0 = none), then closes everything. Idempotent. */
  stop(graceMs?: number): Promise<void>;
  /** Resolves with the reason when another process has taken over the store or the controller partition. Stop this broker then. */
  readonly ended: Promise<string>;
  /** Reads certificates, token key and policy again. What is no good is logged, and the old one stays in force. */
  reload(): void;
}

export interface InstanceParts {
  readonly config: Config;
  readonly clock: Clock;
  readonly clusterClock?: Clock | undefined;
  readonly ids: IdSource;
  readonly log: Log;
  readonly journal?: Journal | undefined;
  readonly limits?: Partial<CoreLimits> | undefined;
  /** A cluster that does not answer is waited for; default: it is an error, as a wrong address would be. */
  readonly isPatient?: boolean;
  /** The node serves by forwarding, until it is its turn to start. */
  readonly onStandby?: () => void;
}

/** A broker that has not started yet; `stop` may come at any time. */
export interface Instance {
  start(): Promise<RunningBroker>;
  stop(graceMs?: number): Promise<void>;
  /** See `RunningBroker`; a node that waits has its files, too. */
  reload(): void;
}
