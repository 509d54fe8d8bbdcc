import { Readable } from 'node:stream';
import { ManualClock, SystemClock } from '../../../src/base/clock.ts';
import { SystemIds } from '../../../src/base/ids.ts';
import { silentLog } from '../../../src/base/log.ts';
import { knownBy, type Catalog } from '../../../src/cluster/catalog/catalog.ts';
import { FIRST_CHANNEL_ID } from '../../../src/cluster/catalog/records.ts';
import {
  exportCluster,
  importCluster,
  type RestoreRouting,
  type TargetOf,
} from '../../../src/cluster/transfer/index.ts';
import { catalogOf } from '../../../src/cluster/transfer/outbox-messages.ts';
import { openBroker, type OpenBroker } from '../../../src/core/broker.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { listedSlots } from '../../../src/core/log/held-copies.ts';
import type { PartitionState } from '../../../src/core/recovery/checkpoint.ts';
import { exportState, type PortableItem } from '../../../src/core/recovery/portable.ts';
import { groupedQueuesOf } from '../../../src/core/recovery/state-copy.ts';
import { recoveredState } from '../../../src/core/recovery/stopped-state.ts';
import { CONTROLLER, type PeerPartitions } from '../../../src/core/ports/peer-partitions.ts';
import { createMemoryJournal, type MemoryJournal } from '../../../src/journal/memory/index.ts';

/** A cluster's journals in memory. With one partition, they are the store of a single node. */
export class StoppedJournals {
  readonly partitions: number;
  /** That of the brokers; an export waits on the machine's. */
  readonly time = new ManualClock();
  readonly clock = { now: (): number => this.time.now(), after: SYSTEM.after.bind(SYSTEM) };
  readonly log = silentLog;
  /** The one that was opened last, by partition. */
  readonly journals: MemoryJournal[] = [];

  constructor(partitions: number) {
    this.partitions = partitions;
  }

  open(partition: number): Promise<MemoryJournal> {
    const image = this.journals[partition]?.image();
    return Promise.resolve((this.journals[partition] = createMemoryJournal(image && { image })));
  }

  /** Reads a partition's state without changing it. */
  state(partition: number): Promise<PartitionState> {
    const image = this.journals[partition]?.image();
    return recoveredState({
      journal: createMemoryJournal(image && { image }),
      clock: this.time,
      log: this.log,
    });
  }

  /** Serves one partition for a while. Its outbox messages are not delivered unless `deliver` accepts them. */
  async serve<T>(
    partition: number,
    use: (broker: OpenBroker) => Promise<T>,
    deliver?: PeerPartitions['deliver'],
  ): Promise<T> {
    const catalog = catalogOf(await this.state(CONTROLLER), this.log);
    const peerPartitions = { ...cutOff(catalog, partition), ...(deliver && { deliver }) };
    const journal = await this.open(partition);
    const broker = await openBroker({
      journal,
      clock: this.time,
      log: this.log,
      ...(this.partitions > 1 && { peerPartitions }),
    });
    try {
      return await use(broker);
    } finally {
      await broker.close();
    }
  }

  async export(prepare: RestoreRouting = () => undefined): Promise<PortableItem[]> {
    const source =
      this.partitions > 1
        ? exportCluster(this, prepare)
        : exportState({ journal: await this.open(CONTROLLER), clock: this.time, log: this.log });
    const items: PortableItem[] = [];
    for await (const item of source) items.push({ ...item, bytes: Buffer.from(item.bytes) });
    return items;
  }

  async import(items: readonly PortableItem[], targetOf: TargetOf = () => undefined): Promise<this> {
    await importCluster(this, Readable.from(items), { targetsBy: () => targetOf, ids: new SystemIds() });
    return this;
  }
}

const SYSTEM = new SystemClock();

/** The peers of a partition that can reach none of them. */
export function cutOff(catalog: Catalog, partition: number): PeerPartitions {
  const away = (): Promise<void> => Promise.reject(new BrokerError('unavailable', 'away'));
  return {
    partition,
    ...knownBy(catalog),
    deliver: away,
    createOnController: away,
  };
}

/** A state without the details that are specific to its store: channel ids, slots and the positions of bodies. */
export function contentsOf(state: PartitionState): unknown {
  const { queues, journal } = state.core;
  const { table } = queues;
  const body = (position: number, length: number): string =>
    Buffer.from(journal.peek(position, length) ?? 'missing').toString('hex');
  const message = (slot: number): unknown => ({
    channel: queues.queueOf(slot).name,
    columns: (
      ['sequence', 'enqueuedAt', 'firstReceived', 'count', 'state', 'priority', 'bodyBytes'] as const
    ).map((column) => table.chunk(slot)[column][table.index(slot)]),
    extras: table.extras.get(slot),
    deadline: queues.deadlines.of(slot),
    body: body(table.position(slot), table.length(slot)),
  });
  const groupedQueues = groupedQueuesOf(state).map((groupedQueue) => {
    const { settings, nextSequence, dedup, ready, parked, bytes } = groupedQueue;
    const members = [...groupedQueue.members].map((one) => [
      one.name,
      one.held,
      one.delayedCount,
      one.readyBytes,
    ]);
    const messages = listedSlots(state.core, groupedQueue).map(message);
    const states = [...queues.groupStates.of(groupedQueue)].map(([group, slot]) => [group, message(slot)]);
    return [
      groupedQueue.base.name,
      { settings, nextSequence, dedup, ready, parked, bytes, members, messages, states },
    ] as const;
  });
  const logs = [...state.logs.byId.values()].map((log) => {
    const { index, settings, cursors, committed, bytes, lastStoredAt } = log;
    const events = Array.from({ length: index.size }, (_, i) => index.first + i).map((s) => [
      s,
      index.storedAt(s),
      body(index.position(s), index.length(s)),
    ]);
    return [log.name, { settings, cursors, committed, bytes, lastStoredAt, events }] as const;
  });
  return {
    queues: Object.fromEntries(groupedQueues),
    logs: Object.fromEntries(logs),
    registry: [...state.registry.all()].filter(({ kind }) => kind !== FIRST_CHANNEL_ID.kind),
    aliases: new Map(state.queues.channels.aliases),
    retired: queues.directory.retired,
    liveBytes: queues.live.total,
  };
}
