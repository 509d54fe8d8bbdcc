import type { Clock } from '../../base/clock.ts';
import type { IdSource } from '../../base/ids.ts';
import type { Log } from '../../base/log.ts';
import type { MemoryAccount } from '../../base/memory/account.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { Gatekeeper } from '../../core/access/gatekeeper.ts';
import type { Broker } from '../../core/broker-api.ts';
import type { MessageEvents } from '../../core/ports/observer.ts';
import type { PatternCompiler } from '../../connectors/kit/resources/route-endpoints.ts';
import type { BatchMemory } from './batch-memory.ts';
import type { Placement } from '../../core/ports/placement.ts';

/** What running routes work with. */
export interface RouteParts {
  /** Checks no access rules. */
  readonly broker: Broker;
  readonly gate: Gatekeeper;
  /** The resources of all connectors. */
  readonly manager: ResourceManager;
  /** Undefined in a build without the connector that has the language. */
  readonly compilePattern: PatternCompiler | undefined;
  readonly placement: Placement;
  /** This is a single node, or the controller's leader. */
  readonly leads: boolean;
  /** Whether a kind's connector runs only on the controller's leader. */
  readonly needsController: (kind: string) => boolean;
  /** Batches and fan-outs take theirs from its memory for requests. */
  readonly memory: MemoryAccount;
  readonly batchMemory: BatchMemory;
  readonly events: MessageEvents;
  /** Message time. */
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
}
