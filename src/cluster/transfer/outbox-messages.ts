import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { openBroker, type OpenBroker } from '../../core/broker.ts';
import { isInternal, type ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { PartitionState } from '../../core/recovery/checkpoint.ts';
import { groupedQueuesOf } from '../../core/recovery/state-copy.ts';
import { CONTROLLER, type PeerPartitions } from '../../core/ports/peer-partitions.ts';
import { DEFAULT_QUEUE_SETTINGS } from '../../core/queue-types.ts';
import { Catalog, knownBy, recordFact } from '../catalog/catalog.ts';
import type { Fact } from '../catalog/facts.ts';
import { CHANNEL_KINDS, FIRST_CHANNEL_ID, RECORD_KINDS, type ChannelRecord } from '../catalog/records.ts';
import { Reconciler, type ReconcilerParts } from '../partitions/reconciler.ts';
import type { StoppedCluster } from './stopped-cluster.ts';
import type { OwnBroker } from '../../core/own-broker.ts';

/** How often the outboxes are polled, and how long delivery may make no progress before the export fails. */
const POLL_MS = 10;
const STUCK_MS = 30_000;

/**
 * Registers with the brokers of all partitions (the controller's first) the routing that connectors normally provide,
 * as far as it decides where an outbox message goes.
 */
export type RestoreRouting = (brokers: readonly [OwnBroker, ...OwnBroker[]]) => void;

export function hasOutboxMessages(state: PartitionState): boolean {
  return groupedQueuesOf(state).some(({ base }) => isInternal(base.name) && !base.empty);
}

/** Builds the catalog from the controller's state. */
export function catalogOf(controller: PartitionState, log: Log): Catalog {
  const here = (id: number): Omit<ChannelRecord, 'settings'> => ({
    partition: CONTROLLER,
    incarnation: String(id),
  });
  const facts: Fact[] = [];
  for (const { base, settings } of groupedQueuesOf(controller))
    if (!isInternal(base.name))
      facts.push({ of: 'queue', key: base.name, is: { ...here(base.id), settings } });
  for (const { id, name, settings } of controller.logs.byId.values())
    if (!isInternal(name)) facts.push({ of: 'log', key: name, is: { ...here(id), settings } });
  for (const [key, is] of controller.queues.channels.aliases)
    facts.push({ of: 'alias', key: key as ChannelName, is });
  for (const of of CHANNEL_KINDS) {
    for (const { key, value } of controller.registry.list<ChannelRecord>(RECORD_KINDS[of]))
      facts.push({ of, key: key as ChannelName, is: value });
  }
  facts.push(...controller.registry.list(FIRST_CHANNEL_ID.kind).map(recordFact));
  const catalog = new Catalog(log);
  catalog.apply(facts);
  return catalog;
}

/**
 * Does what the next start of the cluster would do: each partition applies the catalog and receives its pending outbox
 * messages. Each message is delivered exactly once, even if this is interrupted. The brokers' clock stands still
 * meanwhile, so that no message lease ends and nothing expires.
 */
export async function deliverOutboxMessages(
  cluster: StoppedCluster,
  catalog: Catalog,
  prepare: RestoreRouting,
): Promise<void> {
  const { log } = cluster;
  const now = cluster.clock.now();
  const clock: Clock = { now: () => now, after: () => ({ cancel: () => undefined }) };
  const outboxPort = new OutboxPort(catalog);
  try {
    for (let partition = 0; partition < cluster.partitions; partition++) {
      const journal = await cluster.open(partition);
      const peerPartitions = outboxPort.peerPartitionsOf(partition);
      // This machine's memory limit must not apply, because the cluster has already accepted these messages.
      const broker = await openBroker({
        journal,
        clock,
        log,
        peerPartitions,
        limits: { memoryBytesMax: Infinity },
        lastCheckpoint: () => false,
      });
      outboxPort.brokers.push(broker);
      // Write no checkpoint and no index page, either of which would raise the format of an old store.
      await broker.rest();
      if (partition !== CONTROLLER) await reconcile({ partition, broker, access: { catalog }, clock, log });
    }
    prepare(outboxPort.brokers as [OpenBroker, ...OpenBroker[]]);
    await outboxPort.deliverAll(cluster.clock);
  } finally {
    await outboxPort.close();
  }
}

async function reconcile(parts: Omit<ReconcilerParts, 'onLogReconciled' | 'onRoundEnd'>): Promise<void> {
  const round = Promise.withResolvers<unknown>();
  const reconciler = new Reconciler({
    ...parts,
    onLogReconciled: () => undefined,
    onRoundEnd: round.resolve,
  });
  const failure = reconciler.isDone ? undefined : await round.promise;
  reconciler.stop();
  if (failure !== undefined) throw BrokerError.from(failure);
}

/** Carries outbox messages between the brokers of one process. */
class OutboxPort {
  readonly brokers: OpenBroker[] = [];
  readonly #catalog: Catalog;
  /** Resolves with true when delivery may start, or with false if it never will. */
  readonly #mayDeliver = Promise.withResolvers<boolean>();
  #inFlight = 0;
  #deliveries = 0;
  #failure: BrokerError | undefined;

  constructor(catalog: Catalog) {
    this.#catalog = catalog;
  }

  peerPartitionsOf(partition: number): PeerPartitions {
    return {
      partition,
      ...knownBy(this.#catalog),
      deliver: (to, batch) => this.#track(() => this.#at(to).acceptOutboxMessages(batch)),
      createOnController: (queues) => this.#track(() => this.#createOnController(queues)),
    };
  }

  /** Delivering an outbox message can create others, so this waits until all outboxes are empty at the same moment. */
  async deliverAll(clock: Clock): Promise<void> {
    this.#mayDeliver.resolve(true);
    for (let stillMs = 0; stillMs < STUCK_MS;) {
      const before = this.#deliveries;
      await new Promise<void>((resolve) => clock.after(POLL_MS, resolve));
      if (this.#failure !== undefined) throw this.#failure;
      if (this.#inFlight === 0 && this.brokers.every((broker) => broker.stats().outboxMessages === 0)) return;
      stillMs = this.#deliveries === before ? stillMs + POLL_MS : 0;
    }
    throw new BrokerError(
      'unavailable',
      'Cannot export: forwarding of pending messages between partitions is making no progress',
    );
  }

  async close(): Promise<void> {
    this.#mayDeliver.resolve(false);
    await Promise.all(this.brokers.map((broker) => broker.close()));
  }

  #at(partition: number): OpenBroker {
    const broker = this.brokers[partition];
    if (broker === undefined) throw new BrokerError('not-found', `Partition ${partition} has no journal`);
    return broker;
  }

  async #track(act: () => Promise<void>): Promise<void> {
    this.#inFlight++;
    try {
      if (!(await this.#mayDeliver.promise)) throw new BrokerError('draining', 'The export has ended');
      await act();
      this.#deliveries++;
    } catch (error) {
      // The broker will not retry, because its timers never fire here.
      this.#failure ??= BrokerError.from(error);
      throw error;
    } finally {
      this.#inFlight--;
    }
  }

  async #createOnController(queues: readonly ChannelName[]): Promise<void> {
    const catalog = this.#catalog;
    const missing = queues.filter((name) => catalog.queueAt(name) === undefined);
    await this.#at(CONTROLLER).change(
      missing.map((channel) => ({ do: 'create-queue', channel, ifMissing: true })),
    );
    const is = { partition: CONTROLLER, incarnation: '', settings: DEFAULT_QUEUE_SETTINGS };
    catalog.apply(missing.map((key) => ({ of: 'queue', key, is })));
  }
}
