import type { Clock } from '../../../base/clock.ts';
import { pause } from '../../../cluster/held-calls.ts';
import { BrokerError } from '../../../core/errors.ts';
import { readContents, type Asked, type JournalContents } from '../../../journal/jetstream/contents.ts';
import type { JournalIdentity } from '../../../journal/jetstream/identity.ts';
import { isStreamMissing, journalNames, partitionCount } from '../../../journal/jetstream/index.ts';
import type { ClusterStreams, Streams } from '../streams.ts';
import { compare, newClusterId, type Finding } from './findings.ts';
import type { ClusterRecord, PartitionRecord, Progress, Records } from './records.ts';

/** A finding counts only if it repeats, because a NATS server that has just become a leader may be behind for a moment. */
const CONFIRMATIONS = 2;
const CONFIRMATION_MS = 250;

export interface InventoryParts {
  /** `NATS_NAME` */
  readonly name: string;
  /** A new cluster's id is derived from it. */
  readonly nodeId: string;
  /** Whether a new cluster would have several partitions. */
  readonly isPartitioned: boolean;
  readonly records: Records;
  readonly streams: ClusterStreams;
  readonly clock: Clock;
}

/** A partition whose streams may be served. */
export interface Intact {
  readonly finding?: undefined;
  readonly streams: Streams;
  readonly identity: JournalIdentity;
}

export type Inspection = Intact | { readonly finding: Finding };

/**
 * Knows which partitions a cluster has, and whether their streams are the right ones. The bucket and every partition record the
 * cluster's id and its number of partitions, so the loss of any of them is noticed (docs/adr/0072).
 */
export class Inventory {
  readonly #parts: InventoryParts;
  readonly #streams = new Map<number, Streams>();
  #record: ClusterRecord = { cluster: 0, partitions: 0 };
  #journals = 0;

  constructor(parts: InventoryParts) {
    this.#parts = parts;
  }

  get clusterId(): number {
    return this.#record.cluster;
  }

  /** The number of partitions that have, or once had, a journal. */
  get partitionCount(): number {
    return Math.max(this.#record.partitions, this.#journals);
  }

  get hasJournals(): boolean {
    return this.#journals > 0;
  }

  /** See `JournalIdentity.keySpace`. */
  get keySpace(): number | undefined {
    return this.#record.keySpace;
  }

  get numbersCalls(): boolean {
    return this.#record.numbersCalls === true;
  }

  /** See `ClusterRecord.isNew`. */
  async isNew(): Promise<boolean> {
    return this.#record.isNew === true && (await this.#parts.records.cluster.read())?.isNew === true;
  }

  /** Records the format, and that the cluster is no longer new. `numbersCalls` never turns off. */
  async recordFormat(keySpace: number, numbersCalls: boolean): Promise<void> {
    if (this.keySpace !== undefined && (this.numbersCalls || !numbersCalls)) return;
    const chosen = { isNew: undefined, keySpace, ...(numbersCalls && { numbersCalls }) };
    this.#record = { ...this.#record, ...chosen };
    await this.#parts.records.cluster.update((known) =>
      known?.cluster === this.clusterId ? { ...known, ...chosen } : undefined,
    );
  }

  /** Reads the cluster's identity. If the bucket has none, it gets that of most partitions, or a new one. */
  async load(): Promise<void> {
    const { name, records, streams } = this.#parts;
    const known = await records.cluster.read();
    this.#journals = partitionCount(name, await streams.names());
    this.#record = known ?? (await this.#rebuild());
    await Promise.all(upTo(this.#journals).map((partition) => this.#restoreEpoch(partition)));
  }

  /** Begins a new cluster in the place of one whose journals were all deleted. */
  async startOver(): Promise<void> {
    this.#record = { cluster: newClusterId(this.#parts.nodeId), partitions: 0 };
    await this.#parts.records.cluster.update(() => this.#record);
  }

  /** Creates the streams of those of the first `count` partitions that never had any. */
  async grow(count: number): Promise<void> {
    const { records, streams } = this.#parts;
    const from = this.#record.partitions;
    if (count <= from) return;
    await streams.create(upTo(count).slice(from));
    const grown = { ...this.#record, partitions: count };
    await records.cluster.update((known = { ...grown, partitions: 0 }) =>
      known.partitions < count ? { ...known, partitions: count } : undefined,
    );
    this.#record = (await records.cluster.read()) ?? grown;
  }

  /** Checks a partition's streams without writing to them. Rejects with `unavailable` if NATS cannot say. */
  async inspect(partition: number): Promise<Inspection> {
    let inspection = await this.#inspect(partition, 'leaders');
    for (let i = 0; i < CONFIRMATIONS && inspection.finding !== undefined; i++) {
      await pause(this.#parts.clock, CONFIRMATION_MS);
      inspection = await this.#inspect(partition, 'replicas');
    }
    return inspection;
  }

  async recordOf(partition: number): Promise<PartitionRecord> {
    return this.#own(await this.#parts.records.partition(partition).read());
  }

  replaceRecord(partition: number, record: PartitionRecord): Promise<void> {
    return this.#parts.records.partition(partition).update(() => record);
  }

  /** Raises a partition's recorded sequences, unless a loss has been accepted since its journal was opened. */
  recordProgress(partition: number, { generation }: JournalIdentity, progress: Progress): Promise<void> {
    return this.#parts.records.partition(partition).update((stored) => {
      const record = this.#own(stored);
      if (record.generation > generation) return undefined;
      const journal = Math.max(record.journal, progress.journal);
      const checkpoints = Math.max(record.checkpoints, progress.checkpoints);
      return { ...record, generation, journal, checkpoints };
    });
  }

  /** Opens a partition's streams, and creates those that are missing. */
  async recreate(partition: number): Promise<Streams> {
    await this.#parts.streams.create([partition]);
    return this.#parts.streams.open(partition);
  }

  /** A record from before `startOver` does not count. */
  #own(record: PartitionRecord | undefined): PartitionRecord {
    const { cluster } = this.#record;
    return record?.cluster === cluster
      ? record
      : { cluster, generation: 0, generationMin: 0, journal: 0, checkpoints: 0 };
  }

  async #inspect(partition: number, asked: Asked): Promise<Inspection> {
    const names = journalNames(this.#parts.name, partition);
    // The record comes first, because a leader may raise it at any time.
    const record = await this.recordOf(partition);
    const read = await this.#read(partition, asked);
    if (read === undefined) {
      const existing = await this.#parts.streams.names();
      const missing = [names.stream, names.checkpoints].filter((name) => !existing.includes(name));
      if (missing.length === 0)
        throw new BrokerError('unavailable', `NATS has not opened the stream ${names.stream} yet`);
      return { finding: { kind: 'missing', found: `NATS has no stream ${missing.join(' or ')}` } };
    }
    const finding = compare(names, read.contents, record);
    if (finding !== undefined) return { finding };
    const generation = Math.max(record.generation, read.contents.identity?.generation ?? 0);
    return { streams: read.streams, identity: { ...this.#record, generation } };
  }

  /** Undefined if a stream is missing. */
  async #read(
    partition: number,
    asked: Asked,
  ): Promise<{ streams: Streams; contents: JournalContents } | undefined> {
    try {
      const streams = this.#streams.get(partition) ?? (await this.#parts.streams.open(partition));
      this.#streams.set(partition, streams);
      return { streams, contents: await readContents(streams, asked) };
    } catch (error) {
      if (!isStreamMissing(error)) throw error;
      this.#streams.delete(partition);
      return undefined;
    }
  }

  /** A journal refuses a leader whose epoch is lower than that of its last one, so a leadership that the bucket has lost gets that epoch. */
  async #restoreEpoch(partition: number): Promise<void> {
    const leadership = this.#parts.records.leadership(partition);
    if ((await leadership.read()) !== undefined) return;
    const epoch = (await this.#read(partition, 'replicas'))?.contents.leaderEpoch ?? 0;
    if (epoch > 0) await leadership.update((known) => (known === undefined ? { term: 0, epoch } : undefined));
  }

  /** For a new cluster, one from a release without an inventory, and one whose bucket was lost. */
  async #rebuild(): Promise<ClusterRecord> {
    const { records, nodeId } = this.#parts;
    const all = await Promise.all(
      upTo(this.#journals).map(async (one) => (await this.#read(one, 'leaders'))?.contents),
    );
    const identities = all.flatMap((contents) => contents?.identity ?? []);
    const votes = ({ cluster }: JournalIdentity): number =>
      identities.filter((one) => one.cluster === cluster).length;
    const cluster = identities.toSorted((a, b) => votes(b) - votes(a))[0]?.cluster ?? newClusterId(nodeId);
    const own = identities.filter((one) => one.cluster === cluster);
    let partitions = Math.max(
      all.findLastIndex((contents) => contents?.journal.isEmpty === false) + 1,
      ...own.map((one) => one.partitions),
    );
    // In every release, a partition that has had a leader has had streams.
    while ((await records.leadership(partitions).read()) !== undefined) partitions++;
    const rebuilt: ClusterRecord = {
      cluster,
      partitions,
      ...(partitions === 0 && this.#parts.isPartitioned && { isNew: true }),
      keySpace: own.find((one) => one.keySpace !== undefined)?.keySpace,
      ...(own.some((one) => one.numbersCalls === true) && { numbersCalls: true }),
    };
    await records.cluster.update((known) => (known === undefined ? rebuilt : undefined));
    return (await records.cluster.read()) ?? rebuilt;
  }
}

export function upTo(count: number): number[] {
  return Array.from({ length: count }, (_, i) => i);
}
