import type { Clock } from '../../base/clock.js';
import type { IdSource } from '../../base/ids.js';
import type { Log } from '../../base/log.js';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.js';
import type { Gatekeeper } from '../../core/access/gatekeeper.js';
import type { Broker } from '../../core/broker-api.js';
import type { MessageEvents } from '../../core/ports/observer.js';
import type { PatternCompiler } from '../../connectors/kit/resources/route-endpoints.js';
import type { BatchMemory } from './batch-memory.js';
import type { Placement } from '../../core/ports/placement.js';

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
  readonly batchMemory: BatchMemory;
  readonly events: MessageEvents;
  /** Message time. */
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
}
