import type { MovableClock } from '../../base/movable-clock.ts';
import type { Connector } from '../../connectors/kit/connector.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { OpenBroker } from '../../core/broker-types.ts';
import type { Faults } from '../../core/faults/faults.ts';
import type { StrictMode } from '../../core/strict/strict-mode.ts';
import type { Tracer } from '../trace/tracer.ts';

/** How long a reset waits for clients, in real time. */
export const RESET_PATIENCE_MS = {
  /** For all held messages. It is below the 10 seconds that Vitest gives a hook. */
  total: 8_000,
  /** For the next commit in a log. Kafka's clients commit every five seconds. */
  reader: 6_000,
  /** For the next acknowledgement or poll of a running consumer. */
  consumer: 3_000,
  /** For the acknowledgement of any other client. That is usually the test itself, which will never delete its message. */
  unknown: 500,
  /** For the next poll of such a client. */
  unknownPoller: 200,
} as const;

/** What the steps of a reset need. */
export interface ResetParts {
  readonly broker: OpenBroker;
  readonly faults: Faults;
  readonly strict: StrictMode;
  readonly clock: MovableClock;
  readonly tracer: Tracer;
  /** Filled when the connectors start. */
  readonly connectors: readonly Connector[];
  /** Works once the connectors have started. */
  readonly openResources: () => Promise<ResourceManager>;
}
