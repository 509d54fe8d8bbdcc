import type { Clock } from '../base/clock.ts';
import type { IdSource } from '../base/ids.ts';
import type { Log } from '../base/log.ts';
import type { Address } from '../connectors/kit/connector.ts';
import type { InitScript } from '../connectors/kit/lifetime.ts';
import type { CoreLimits } from '../core/core-context.ts';
import { BrokerError } from '../core/errors.ts';
import type { OwnBroker } from '../core/own-broker.ts';
import type { Journal } from '../core/ports/journal.ts';
import type { MessageEvents } from '../core/ports/observer.ts';
import type { Placement } from '../core/ports/placement.ts';
import type { Phase } from '../ops/health.ts';
import type { TestApi } from '../ops/test-api/test-api.ts';
import type { ConfigWatch } from './reload/config-watch.ts';
import type { Config } from './settings.ts';
import type { DeclarationSource } from './sources/declaration-sources.ts';

export interface RunningBroker {
  readonly broker: OwnBroker;
  /** What happens to messages on this node. */
  readonly events: MessageEvents;
  /** In a cluster with several partitions: tells which channels this node leads. */
  readonly placement?: Placement | undefined;
  /** Present with `TEST_API_ENABLE`. */
  readonly testApi?: TestApi | undefined;
  /** The init scripts with their results. Absent in a cluster. */
  readonly initScripts?: readonly InitScript[];
  readonly config: Config;
  readonly phase: Phase;
  /** Every bound listener. */
  readonly addresses: readonly Address[];
  /** The listener of that name (`api`, `aws`, `gcp`, `amqp`, `native-grpc`); throws when it is not bound. */
  address(name: string): Address;
  /** Drains within `graceMs` (default: the configured one; 0 = none), then closes everything. Idempotent. */
  stop(graceMs?: number): Promise<void>;
  /**
   * Resolves with the reason when another process has taken over the store or the controller partition, or when a cluster node must join
   * again because of a lost NATS or a wrong clock. Stop this broker then.
   */
  readonly ended: Promise<string>;
  /** Reloads certificates, token key and policy. An invalid file is logged, and the old one stays in use. */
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
  /** The node has run before in this process, so its settings are right: it retries joining after any error. */
  readonly isPatient?: boolean;
  /** The same object for all instances of one process, so that a node which has served is never refused when it joins again. */
  readonly passedCheck?: PassedCheck;
  /** Which file has given each declaration, unless `configWatch` says so. Absent: all count as those of the environment. */
  readonly declarationSources?: readonly DeclarationSource[] | undefined;
  /** Absent if the configuration comes from a program. */
  readonly configWatch?: ConfigWatch;
  /** Wait for NATS at the first start too. By default an unreachable NATS is an error, because a library's caller sees no log. */
  readonly waitsForNats?: boolean;
  /** Called when a cluster node starts to forward connections to the leader. */
  readonly onStandby?: () => void;
  /** Called when a client asks the broker to stop. By default the instance stops itself. */
  readonly onStopRequest?: () => void;
}

/** Remembers that a cluster node's declarations have passed their check. */
export interface PassedCheck {
  hasPassed?: boolean;
}

/** A broker that has not started yet. `stop` may be called at any time. */
export interface Instance {
  start(): Promise<RunningBroker>;
  stop(graceMs?: number): Promise<void>;
  /** Stops a cluster node without a grace period, and tells its clients that it will be back. */
  stopToRejoin?(): Promise<void>;
  /** See `RunningBroker.reload`. It also works while the node is waiting to serve. */
  reload(): void;
}

/** A cluster node lost NATS or its leadership while it was starting to serve. A new instance may succeed. */
export class TakeOverFailed extends Error {
  override readonly name = 'TakeOverFailed';

  constructor(cause: BrokerError) {
    super(cause.message, { cause });
  }

  /** Searches the chain of causes, because a connector that cannot start wraps the error in its own. */
  static ifUnavailable(error: unknown): unknown {
    for (let one = error; one instanceof Error; one = one.cause)
      if (one instanceof BrokerError && one.kind === 'unavailable') return new TakeOverFailed(one);
    return error;
  }
}

/** Returns a part that exists only once its stage has started. */
export function started<T>(part: T | undefined): T {
  if (part === undefined) throw new Error('The broker is not available because it has not finished starting');
  return part;
}
