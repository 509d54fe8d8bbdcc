import { realTime, type Clock, type Timer } from '../../base/clock.ts';
import type { OpenBroker } from '../../core/broker-types.ts';
import { BrokerError } from '../../core/errors.ts';
import { DamagedBytes } from '../../core/ports/journal.ts';
import type { Snapshot, SnapshotHead } from '../../core/recovery/snapshot.ts';
import { BACKUP_IDLE_MS } from '../api/requests/limits.ts';

/** Backups that may be open at once. Each holds a copy of the state in memory. */
const BACKUPS_MAX = 2;

/** A partition that this node leads. */
export interface LedPartition {
  readonly number: number;
  readonly broker: Pick<OpenBroker, 'snapshot'>;
}

export type PartitionHead = Omit<SnapshotHead, 'tail'> & {
  readonly partition: number;
  readonly tail: string;
};

export type ByteRange = readonly [start: number, length: number];

/** Bytes in base64. `damaged` lists the ranges that were replaced by zeros, with the reasons. */
export interface SnapshotBytes {
  readonly bytes: string;
  readonly damaged: readonly { readonly start: number; readonly reason: string }[];
}

export interface ReadRequest {
  readonly partition: number;
  readonly of: 'state' | 'bodies';
  readonly ranges: readonly ByteRange[];
}

/** The steps of a backup on one node. Arguments and results travel between nodes as JSON. */
export interface SnapshotSteps {
  prepare(id: string): Promise<readonly number[]>;
  take(id: string, holdMs: number): Promise<readonly PartitionHead[]>;
  /** Whether every hold had lasted until now. */
  resume(id: string): Promise<boolean>;
  read(id: string, request: ReadRequest): Promise<SnapshotBytes>;
  /** Whether the backup is open on this node. */
  keep(id: string): Promise<boolean>;
  close(id: string): Promise<null>;
}

/** The open snapshots of the partitions that this node leads. */
export class NodeSnapshots implements SnapshotSteps {
  readonly #led: () => readonly LedPartition[];
  readonly #clock: Clock;
  readonly #open = new Map<string, { readonly snapshots: ReadonlyMap<number, Snapshot>; idle?: Timer }>();

  constructor(led: () => readonly LedPartition[], clock: Clock) {
    this.#led = led;
    this.#clock = realTime(clock);
  }

  async prepare(id: string): Promise<readonly number[]> {
    if (this.#open.size >= BACKUPS_MAX)
      throw new BrokerError(
        'unavailable',
        `${BACKUPS_MAX} backups are running already. An abandoned one ends after ${BACKUP_IDLE_MS / 1000} seconds`,
      );
    const snapshots = new Map(this.#led().map(({ number, broker }) => [number, broker.snapshot()]));
    this.#open.set(id, { snapshots });
    for (const snapshot of this.#use(id).values()) await snapshot.prepare();
    return [...snapshots.keys()];
  }

  take(id: string, holdMs: number): Promise<readonly PartitionHead[]> {
    const heads = [...this.#use(id)].map(async ([partition, snapshot]) => {
      const head = await snapshot.take(holdMs);
      return { ...head, partition, tail: Buffer.from(head.tail).toString('base64') };
    });
    return Promise.all(heads);
  }

  async resume(id: string): Promise<boolean> {
    return [...this.#use(id).values()].map((snapshot) => snapshot.resume()).every(Boolean);
  }

  async read(id: string, { partition, of, ranges }: ReadRequest): Promise<SnapshotBytes> {
    const snapshot = this.#use(id).get(partition);
    if (snapshot === undefined)
      throw new BrokerError('not-found', `This node has no snapshot of partition ${partition}`);
    const parts: Uint8Array[] = [];
    const damaged: SnapshotBytes['damaged'][number][] = [];
    for (const [start, length] of ranges) {
      try {
        parts.push(
          of === 'state' ? snapshot.readState(start, length) : await snapshot.readBody(start, length),
        );
      } catch (error) {
        if (!(error instanceof DamagedBytes)) throw error;
        damaged.push({ start, reason: error.reason });
        parts.push(new Uint8Array(length));
      }
    }
    // Once a snapshot is closed, the space of its bodies may be reused.
    this.#use(id);
    return { bytes: Buffer.concat(parts).toString('base64'), damaged };
  }

  async keep(id: string): Promise<boolean> {
    if (this.#open.has(id)) this.#use(id);
    return this.#open.has(id);
  }

  async close(id: string): Promise<null> {
    const backup = this.#open.get(id);
    this.#open.delete(id);
    backup?.idle?.cancel();
    for (const snapshot of backup?.snapshots.values() ?? []) snapshot.close();
    return null;
  }

  async closeAll(): Promise<void> {
    await Promise.all([...this.#open.keys()].map((id) => this.close(id)));
  }

  #use(id: string): ReadonlyMap<number, Snapshot> {
    const backup = this.#open.get(id);
    if (backup === undefined) throw backupNotFound(id);
    backup.idle?.cancel();
    backup.idle = this.#clock.after(BACKUP_IDLE_MS, () => void this.close(id));
    return backup.snapshots;
  }
}

export function backupNotFound(id: string): BrokerError {
  return new BrokerError(
    'not-found',
    `Backup ${id} is not open: it has expired, or its node was restarted. Start a new backup`,
  );
}
