import type { Connector, MetricFamily } from '../../connectors/kit/connector.js';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.js';
import { BrokerError } from '../../core/errors.js';
import type { WaitingRoute } from '../trace/route-waits.js';
import type { RouteDefinition } from './definition.js';
import type { RouteParts } from './parts.js';
import { ROUTE, ROUTE_KIND, TAP_KIND } from './records.js';
import type { RunningRoutes } from './running-routes.js';
import type { BodyBudget } from '../../base/body-budget.js';

interface HostParts extends Omit<RouteParts, 'manager' | 'compilePattern' | 'batchMemory'> {
  /** The memory for requests, from which batches take theirs. */
  readonly bodies: BodyBudget;
  /** The resources of the connectors. */
  readonly openResources: () => Promise<ResourceManager>;
}

/** What the broker knows of routes. Their code is imported when the first one is declared, created or found in the store. */
export class RouteHost implements Pick<Connector, 'takePublishCounts'> {
  /** Set once the code is loaded. */
  running: RunningRoutes | undefined;
  readonly #declared: readonly RouteDefinition[];
  /** Set while this node is the one that runs routes. */
  #parts: HostParts | undefined;
  #loading: Promise<RunningRoutes> | undefined;

  constructor(declared: readonly RouteDefinition[]) {
    this.#declared = declared;
  }

  /** Call it on a single node or on the controller's leader, when all connectors have started. */
  async start(parts: HostParts): Promise<void> {
    this.#parts = parts;
    await this.declare();
  }

  /** Stores the routes of the configuration, and runs all routes. */
  async declare(): Promise<void> {
    const isStored = [ROUTE_KIND, TAP_KIND].some(
      (kind) => (this.#parts?.broker.registry.count(kind) ?? 0) > 0,
    );
    if (this.#declared.length === 0 && !isStored) return;
    const [{ declareRoutes }, running] = await Promise.all([import('./changes.js'), this.load()]);
    // No route may run by its old definition while the others are being stored.
    await running.pause();
    await declareRoutes(running.parts, this.#declared);
    await running.resume();
  }

  load(): Promise<RunningRoutes> {
    return (this.#loading ??= this.#load().catch((error: unknown) => {
      this.#loading = undefined;
      throw error;
    }));
  }

  /** Lets the running batches finish. Idempotent. */
  async stop(): Promise<void> {
    this.#parts = undefined;
    await Promise.allSettled([this.#loading]);
    await this.running?.stop();
  }

  takePublishCounts(): ReturnType<NonNullable<Connector['takePublishCounts']>> {
    return (this.running?.all ?? []).map((one) => {
      const count = one.counts.results.moved - one.sampled;
      one.sampled = one.counts.results.moved;
      return { kind: ROUTE, id: one.record.definition.name, count };
    });
  }

  /** Empty on a node that does not run the routes. */
  waitingRoutes(): readonly WaitingRoute[] {
    return (this.running?.all ?? []).flatMap(({ record, source, route }) => {
      const { channels, readsLog } = source;
      const { problem } = route;
      return problem === undefined ? [] : [{ record, channels, readsLog, problem }];
    });
  }

  async metrics(): Promise<readonly MetricFamily[]> {
    const { running } = this;
    return running === undefined ? [] : (await import('./metrics.js')).routeMetrics(running);
  }

  async #load(): Promise<RunningRoutes> {
    const parts = this.#parts;
    if (parts === undefined)
      throw new BrokerError(
        'unavailable',
        'Routes cannot be changed while the broker starts or stops. Try again.',
      );
    const [{ RunningRoutes }, { BatchMemory }, manager] = await Promise.all([
      import('./running-routes.js'),
      import('./batch-memory.js'),
      parts.openResources(),
    ]);
    const compilePattern = await manager.patterns?.();
    const batchMemory = new BatchMemory(parts.bodies);
    return (this.running = new RunningRoutes({ ...parts, manager, compilePattern, batchMemory }));
  }
}
