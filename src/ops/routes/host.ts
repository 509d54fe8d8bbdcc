import type { Connector, MetricFamily } from '../../connectors/kit/connector.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import { BrokerError } from '../../core/errors.ts';
import type { WaitingRoute } from '../trace/route-waits.ts';
import type { RouteParts } from './parts.ts';
import { ROUTE, ROUTE_KIND, INTERNAL_SUBSCRIPTION_KIND } from './records.ts';
import type { RunningRoutes, Tally } from './running-routes.ts';
import { SINGLE_NODE, type NodeBus } from '../../core/ports/node-bus.ts';
import { ON_CONTROLLER } from '../../core/ports/placement.ts';
import { ROUTES, ROUTES_DECLARED } from '../services.ts';
import { repeatIfInterrupted } from '../../connectors/kit/forwarding/repeat.ts';

interface HostParts extends Omit<RouteParts, 'manager' | 'compilePattern' | 'batchMemory'> {
  /** The resources of the connectors. */
  readonly openResources: () => Promise<ResourceManager>;
}

/** What the broker knows of routes. Their code is imported when the first one is declared, created or found in the store. */
export class RouteHost implements Pick<Connector, 'takePublishCounts'> {
  /** Set once the code is loaded. */
  running: RunningRoutes | undefined;
  readonly #tallies = new Map<string, Tally>();
  readonly #hasDeclared = Promise.withResolvers<undefined>();
  #bus: NodeBus = SINGLE_NODE;
  #unwatch: readonly (() => void)[] = [];
  /** Resolves when the routes of earlier parts have stopped. */
  #stopped: Promise<unknown> = Promise.resolve();
  /** Set while this node may run routes. */
  #parts: HostParts | undefined;
  #loading: Promise<RunningRoutes> | undefined;
  /** No route may run by its old definition while a new leader applies the declarations. */
  #isHeld = false;

  join(bus: NodeBus): void {
    this.#bus = bus;
    ROUTES.serve(bus, (question) => this.running?.sharing.answer(question) ?? []);
  }

  /** Call it when the connectors have started. In a cluster, call it again when more have, or when this node begins to lead.
   * A leader's routes run only after `resume`. */
  start(parts: HostParts): void {
    if (this.#parts?.leads === true) return;
    void this.stop();
    this.#loading = undefined;
    this.#parts = parts;
    this.#isHeld = parts.leads;
    if (parts.leads) return;
    const { broker, log } = parts;
    const loadIfUsed = (): void => {
      if (this.#loading !== undefined || broker.registry.count(ROUTE_KIND) === 0) return;
      this.#loadOnce()
        .then((running) => running.sync())
        .catch((error: unknown) => log.error('Failed to start the routes', { error }));
    };
    this.#unwatch = [broker.registry.watch(ROUTE_KIND, loadIfUsed), parts.placement.watch(loadIfUsed)];
    loadIfUsed();
  }

  /**
   * For the connectors that start on every node of a cluster: resolves when the controller's leader has stored the declared routes, or has not
   * answered for half a minute. A message that came earlier would miss its route.
   */
  untilDeclared(
    { placement }: Pick<RouteParts, 'placement'>,
    hasRoutes: boolean,
  ): Promise<unknown> | undefined {
    const declared = ROUTES_DECLARED.serve(placement, () => this.#hasDeclared.promise);
    if (!hasRoutes || !placement.isPartitioned) return undefined;
    return repeatIfInterrupted(() => declared.ask(ON_CONTROLLER, undefined)).catch(() => undefined);
  }

  /** Runs all routes. Call it on the leader, when the declarations have been applied. */
  async resume(): Promise<void> {
    const isStored = [ROUTE_KIND, INTERNAL_SUBSCRIPTION_KIND].some(
      (kind) => (this.#parts?.broker.registry.count(kind) ?? 0) > 0,
    );
    this.#isHeld = false;
    try {
      if (isStored || this.#loading !== undefined) await (await this.load()).resume();
    } finally {
      this.#hasDeclared.resolve(undefined);
    }
  }

  /** For a change of the routes. */
  async load(): Promise<RunningRoutes> {
    if (this.#parts?.leads === false) throw notStarted();
    return this.#loadOnce();
  }

  #loadOnce(): Promise<RunningRoutes> {
    return (this.#loading ??= this.#load().catch((error: unknown) => {
      this.#loading = undefined;
      throw error;
    }));
  }

  /** Lets the running batches finish. Idempotent. */
  async stop(): Promise<void> {
    this.#parts = undefined;
    for (const unwatch of this.#unwatch) unwatch();
    this.#stopped = Promise.allSettled([this.#stopped, this.#loading?.then((running) => running.stop())]);
    await this.#stopped;
  }

  takePublishCounts(): ReturnType<NonNullable<Connector['takePublishCounts']>> {
    return Array.from(this.#tallies.values(), (one) => {
      const count = one.counts.results.moved - one.sampled;
      one.sampled = one.counts.results.moved;
      return { kind: ROUTE, id: one.name, count };
    });
  }

  async waitingRoutes(): Promise<readonly WaitingRoute[]> {
    return this.running?.sharing.waitingRoutes() ?? [];
  }

  async metrics(): Promise<readonly MetricFamily[]> {
    const { running } = this;
    return running === undefined ? [] : (await import('./metrics.ts')).routeMetrics(running);
  }

  async #load(): Promise<RunningRoutes> {
    const parts = this.#parts;
    if (parts === undefined) throw notStarted();
    const [{ RunningRoutes }, { BatchMemory }, manager, shared] = await Promise.all([
      import('./running-routes.ts'),
      import('./batch-memory.ts'),
      parts.openResources(),
      parts.placement.isPartitioned ? import('./route-sharing.ts') : undefined,
      this.#stopped,
    ]);
    const compilePattern = await manager.patterns?.();
    const batchMemory = new BatchMemory(parts.memory.requests);
    const all = { ...parts, manager, compilePattern, batchMemory };
    const running = (this.running = new RunningRoutes(
      all,
      this.#tallies,
      shared && ((own) => new shared.RouteSharing(all, this.#bus, own)),
    ));
    if (this.#isHeld) await running.pause();
    return running;
  }
}

function notStarted(): BrokerError {
  return new BrokerError(
    'unavailable',
    'Routes cannot be changed while the broker starts or stops. Try again.',
  );
}
