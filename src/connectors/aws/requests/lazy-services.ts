import { BrokerError } from '../../../core/errors.ts';
import type { RegistryEntry } from '../../../core/registry/types.ts';
import type { RequestLine, RunningService, ServiceApi, ServiceEntry } from '../shared/lazy-service.ts';
import { DELIVERY_QUEUE_KIND } from '../event-model/events/records.ts';
import type { Deliveries } from '../deliveries/deliveries.ts';
import { EVENTBRIDGE } from '../events/entry.ts';
import { SCHEDULER } from '../scheduler/entry.ts';
import type { DeliveryContext } from '../deliveries/attempts.ts';

/** The workers that deliver to the targets of rules and schedules. */
const TARGET_DELIVERIES: ServiceEntry<DeliveryContext, Deliveries> = {
  usedWith: [{ kind: DELIVERY_QUEUE_KIND }],
  load: async (services) => new (await import('../deliveries/deliveries.ts')).Deliveries(services),
};

/** The parts of the AWS connector that are loaded on first use. */
export const LAZY_SERVICES = {
  events: EVENTBRIDGE,
  deliveries: TARGET_DELIVERIES,
  scheduler: SCHEDULER,
} as const;

type Entries = typeof LAZY_SERVICES;
type Name = keyof Entries;
type Running<N extends Name> = Awaited<ReturnType<Entries[N]['load']>>;

/** The service that a request is addressed to. */
export interface AddressedService {
  readonly name: Name;
  readonly api: ServiceApi;
}

/** Loads each service at its first request or once the store has used it, and passes the connector's life cycle on to those loaded. */
export class LazyServices {
  readonly #entries: ReadonlyMap<Name, ServiceEntry<DeliveryContext>>;
  readonly #withApi: readonly AddressedService[];
  readonly #services: () => DeliveryContext;
  readonly #loading = new Map<Name, Promise<RunningService<DeliveryContext>>>();
  readonly #loaded: RunningService<DeliveryContext>[] = [];
  readonly #unwatch: (() => void)[] = [];
  #isWorking = false;
  #isStopped = false;

  constructor(services: () => DeliveryContext) {
    this.#entries = new Map(Object.entries(LAZY_SERVICES) as [Name, ServiceEntry<DeliveryContext>][]);
    this.#withApi = [...this.#entries].flatMap(([name, { api }]) =>
      api === undefined ? [] : [{ name, api }],
    );
    this.#services = services;
  }

  /** Undefined for a request that is for SQS, SNS or STS, or for no service of Polymq. */
  serviceFor(request: RequestLine): AddressedService | undefined {
    for (const addressed of this.#withApi) if (addressed.api.matches(request)) return addressed;
    return undefined;
  }

  get<N extends Name>(name: N): Promise<Running<N>> {
    let loading = this.#loading.get(name);
    if (loading === undefined) {
      this.#loading.set(name, (loading = this.#load(name)));
      loading.catch(() => this.#loading.delete(name));
      this.#services().clock.track?.(loading);
    }
    return loading as Promise<Running<N>>;
  }

  /** Loads the services that the store has used, now and when it first does so through another node. */
  async start(): Promise<void> {
    const { broker, log } = this.#services();
    const used = new Set<Name>();
    for (const [name, { usedWith }] of this.#entries) {
      for (const use of usedWith) {
        const matters = (entry: RegistryEntry): boolean => use.matters?.(entry) ?? true;
        const seen = (_key: string, entry: RegistryEntry | undefined): void => {
          if (entry === undefined || this.#loading.has(name) || !matters(entry)) return;
          this.get(name).catch((error: unknown) =>
            log.error('Failed to load an AWS service', { service: name, error }),
          );
        };
        this.#unwatch.push(broker.registry.watch(use.kind, seen));
        if (broker.registry.list(use.kind).some(matters)) used.add(name);
      }
    }
    await Promise.all([...used].map((name) => this.get(name)));
  }

  startWorkers(): void {
    this.#isWorking = true;
    for (const service of this.#loaded) service.workers.start();
  }

  async beforeReset(): Promise<void> {
    for (const service of this.#loaded) await service.beforeReset?.();
  }

  async clear(): Promise<void> {
    for (const service of this.#loaded) await service.clear?.();
  }

  async drain(graceMs: number): Promise<void> {
    this.#isWorking = false;
    await Promise.all(this.#loaded.map(({ workers }) => workers.drain(graceMs)));
  }

  async stop(): Promise<void> {
    this.#isWorking = false;
    this.#isStopped = true;
    for (const unwatch of this.#unwatch.splice(0)) unwatch();
    await Promise.allSettled(this.#loading.values());
    await Promise.all(this.#loaded.map(({ workers }) => workers.stop()));
    for (const service of this.#loaded) service.close?.();
  }

  takePublishCounts(): ReturnType<NonNullable<RunningService['takePublishCounts']>> {
    return this.#loaded.flatMap((service) => [...(service.takePublishCounts?.() ?? [])]);
  }

  counters(): Readonly<Record<string, number>> {
    return Object.fromEntries(this.#loaded.flatMap((service) => Object.entries(service.counters?.() ?? {})));
  }

  async #load(name: Name): Promise<RunningService<DeliveryContext>> {
    const entry = this.#entries.get(name);
    if (entry === undefined || this.#isStopped)
      throw new BrokerError('draining', 'The broker is shutting down');
    const service = await entry.load(this.#services());
    this.#loaded.push(service);
    if (this.#isWorking) service.workers.start();
    return service;
  }
}
