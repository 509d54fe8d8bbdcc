import type { Clock } from '../../base/clock.ts';
import type { IdSource } from '../../base/ids.ts';
import { BrokerError } from '../../core/errors.ts';
import { SINGLE_NODE, type NodeBus } from '../../core/ports/node-bus.ts';
import {
  backupNotFound,
  NodeSnapshots,
  type LedPartition,
  type PartitionHead,
  type ReadRequest,
  type SnapshotBytes,
  type SnapshotSteps,
} from './node-snapshots.ts';
import { BACKUP, type BackupStep } from '../services.ts';

/**
 * How long the partitions of a cluster may hold back confirmations, for each attempt. All snapshots must be taken within that time.
 * The last attempts accept a longer pause, because a slow cluster needs a backup too.
 */
const HOLDS_MS = [80, 80, 80, 500, 5_000];

export interface BackupSources {
  readonly led: () => readonly LedPartition[];
  readonly partitionCount: () => number;
}

export interface OpenBackup {
  readonly id: string;
  /** A cluster's partitions are merged into one export, even if there is only one. */
  readonly isCluster: boolean;
  /** In the order of their numbers. */
  readonly partitions: readonly (PartitionHead & { readonly node: string })[];
}

/** Takes snapshots of all partitions, wherever they are led. It keeps nothing, so any node can serve any request of a backup. */
export class Backups {
  /** Set by the composition root. */
  sources: BackupSources = { led: () => [], partitionCount: () => 1 };
  readonly #ids: IdSource;
  readonly #own: NodeSnapshots;
  #bus: NodeBus = SINGLE_NODE;

  constructor(clock: Clock, ids: IdSource) {
    this.#ids = ids;
    this.#own = new NodeSnapshots(() => this.sources.led(), clock);
  }

  join(bus: NodeBus): void {
    this.#bus = bus;
    BACKUP.serve(bus, (step) => this.#run(step));
  }

  async open(): Promise<OpenBackup> {
    for (const holdMs of this.sources.partitionCount() === 1 ? [0] : HOLDS_MS) {
      const id = this.#ids.uuid();
      let backup: OpenBackup | undefined;
      try {
        backup = await this.#attempt(id, holdMs);
      } finally {
        if (backup === undefined) await this.close(id);
      }
      if (backup !== undefined) return backup;
    }
    throw new BrokerError(
      'unavailable',
      "The cluster's nodes answer too slowly for a consistent backup. Try again later",
    );
  }

  read(id: string, node: string, request: ReadRequest): Promise<SnapshotBytes> {
    return this.#on(node, 'read', id, request);
  }

  /** Keeps a backup from expiring. */
  async keep(id: string): Promise<void> {
    if (!(await this.#onAll({ step: 'keep', args: [id] })).includes(true)) throw backupNotFound(id);
  }

  async close(id: string): Promise<void> {
    await this.#onAll({ step: 'close', args: [id] });
  }

  stop(): Promise<void> {
    return this.#own.closeAll();
  }

  /** Undefined if a partition had to resume before the last snapshot was taken. */
  async #attempt(id: string, holdMs: number): Promise<OpenBackup | undefined> {
    const count = this.sources.partitionCount();
    const nodes = count === 1 ? [this.#self] : this.#bus.members();
    const prepared = await Promise.allSettled(nodes.map((node) => this.#on(node, 'prepare', id)));
    const led = prepared.map((result) => (result.status === 'fulfilled' ? result.value : []));
    for (let partition = 0; partition < count; partition++) {
      if (led.flat().filter((one) => one === partition).length === 1) continue;
      const failures = prepared.flatMap((result) =>
        result.status === 'rejected' ? [BrokerError.from(result.reason).message] : [],
      );
      const reason =
        [...new Set(failures)].join('. ') ||
        'Its leader is changing, or it has none. Try again, or see polymq cluster status';
      throw new BrokerError('unavailable', `Cannot back up partition ${partition}. ${reason}`);
    }
    const leaders = nodes.filter((_, index) => (led[index]?.length ?? 0) > 0);
    // The other nodes are asked first, because this node's own snapshots keep it from sending.
    leaders.sort((a, b) => Number(a === this.#self) - Number(b === this.#self));
    const heads = await Promise.all(
      leaders.map(async (node) =>
        (await this.#on(node, 'take', id, holdMs)).map((head) => ({ ...head, node })),
      ),
    );
    const held = holdMs === 0 ? [] : await Promise.all(leaders.map((node) => this.#on(node, 'resume', id)));
    if (held.includes(false)) return undefined;
    return {
      id,
      isCluster: this.#bus !== SINGLE_NODE,
      partitions: heads.flat().sort((a, b) => a.partition - b.partition),
    };
  }

  get #self(): string {
    return this.#bus.self;
  }

  async #on<Name extends keyof SnapshotSteps>(
    node: string,
    step: Name,
    ...args: Parameters<SnapshotSteps[Name]>
  ): Promise<Awaited<ReturnType<SnapshotSteps[Name]>>> {
    const isHere = node === this.#self;
    const result = await (isHere ? this.#run({ step, args }) : BACKUP.ask(this.#bus, node, { step, args }));
    return result as Awaited<ReturnType<SnapshotSteps[Name]>>;
  }

  async #onAll(step: BackupStep): Promise<readonly unknown[]> {
    const [own, others] = await Promise.all([this.#run(step), BACKUP.askAll(this.#bus, step)]);
    return [own, ...others.answers.values()];
  }

  async #run({ step, args }: BackupStep): Promise<unknown> {
    return (this.#own[step] as (...given: readonly unknown[]) => Promise<unknown>).apply(this.#own, [
      ...args,
    ]);
  }
}
