import type { ChannelName } from '../../../../core/channel-name.js';
import type { PartitionStore } from '../../../../core/ports/partition-state.js';
import { ON_CONTROLLER } from '../../../../core/ports/placement.js';
import { progressStore, watchWork, worksHere } from '../../../kit/delivery/work-placement.js';
import { DELIVERY_QUEUE_KIND } from '../../event-model/events/records.js';
import type { Source } from './agenda.js';
import { Engine } from './engine.js';
import type { AwsContext } from '../../shared/context.js';

/** Runs an engine for each partition that this node leads. An entry fires in the partition of its group's or bus's queue. */
export class Engines {
  readonly counters = { fired: 0, late: 0, errors: 0 };
  /** The engine of a single node, or of the controller partition. */
  readonly main: Engine;
  readonly #services: AwsContext;
  readonly #sources: readonly Source[];
  readonly #others = new Map<PartitionStore, Engine>();
  readonly #ending = new Set<Promise<void>>();
  /** The partition of each queue at the last review. */
  #places = new Map<string, number | undefined>();
  #unwatch: (() => void) | undefined;

  constructor(services: AwsContext, sources: readonly Source[]) {
    this.#services = services;
    this.#sources = sources;
    this.main = this.#create(undefined);
  }

  start(): void {
    const { registry } = this.#services.broker;
    const isQueue = (channel: string): boolean => registry.get(DELIVERY_QUEUE_KIND, channel) !== undefined;
    this.#unwatch = watchWork(this.#services, isQueue, () => this.#review());
    this.#review();
  }

  async stop(): Promise<void> {
    this.#unwatch?.();
    await Promise.all([...this.#all().map((engine) => engine.stop()), ...this.#ending]);
  }

  #all(): readonly Engine[] {
    return [this.main, ...this.#others.values()];
  }

  #create(store: PartitionStore | undefined): Engine {
    const services = this.#services;
    const includes = (queue: ChannelName): boolean =>
      worksHere(services, { queue }) && progressStore(services, { queue }) === store;
    return new Engine(services, this.#sources, { store, includes, counters: this.counters });
  }

  #review(): void {
    const services = this.#services;
    const { broker, placement } = services;
    if (worksHere(services, ON_CONTROLLER)) this.main.start();
    const queues = broker.registry.list(DELIVERY_QUEUE_KIND).map(({ key }) => key as ChannelName);
    const before = this.#places;
    this.#places = new Map(queues.map((queue) => [queue, placement?.partitionOf({ queue })]));
    for (const [store, engine] of this.#others) {
      if (placement?.state.storeOf(store.partition) === store) continue;
      this.#others.delete(store);
      const ending = engine.stop().finally(() => this.#ending.delete(ending));
      this.#ending.add(ending);
    }
    // A queue that someone has deleted is created again, perhaps in another partition.
    if ([...this.#places].some(([queue, place]) => (before.get(queue) ?? place) !== place))
      for (const engine of this.#all()) engine.rescan();
    for (const queue of queues) {
      const store = progressStore(services, { queue });
      if (store === undefined || this.#others.has(store)) continue;
      const engine = this.#create(store);
      this.#others.set(store, engine);
      engine.start();
    }
  }
}
