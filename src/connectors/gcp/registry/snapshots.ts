import { expiryTime } from '../../../base/expiry.ts';
import type { Clock } from '../../../base/clock.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { Change, RegistryEntry, RegistryIndex } from '../../../core/registry/types.ts';
import { forgetPolicy } from '../iam/policies.ts';
import { missingResource } from '../names/resource-names.ts';
import { Projects } from '../names/projects.ts';
import {
  SNAPSHOT_KIND,
  SNAPSHOT_PART_KIND,
  snapshotInfo,
  type SnapshotInfo,
  type SnapshotRecord,
  type TopicInfo,
} from './records.ts';
import { decodeRuns, encodeRuns, inParts } from './unacked.ts';

/**
 * A snapshot lives this long, minus the age of its oldest unacknowledged message. The log keeps
 * messages at least this long.
 */
export const SNAPSHOT_LIFE_MS = 7 * 24 * 60 * 60 * 1000;

interface PartRecord {
  readonly text: string;
}

const BY_TOPIC: RegistryIndex = {
  kind: SNAPSHOT_KIND,
  groupOf: ({ value }) => {
    const { topicId, topicCreatedAt } = value as SnapshotRecord;
    return `${topicId} ${topicCreatedAt}`;
  },
};

/**
 * The snapshots in the registry. An expired snapshot counts as missing, even before the sweep
 * removes it.
 */
export class Snapshots {
  readonly #broker: Broker;
  readonly #clock: Clock;
  readonly #projects: Projects;
  /** Snapshots that are being created, and are not in the registry yet. */
  #creating = 0;

  constructor(broker: Broker, clock: Clock, projects = new Projects(broker.registry)) {
    this.#projects = projects;
    this.#broker = broker;
    this.#clock = clock;
  }

  /** The unexpired snapshots in order of id, starting at `from`. */
  list(from: string): Iterable<SnapshotInfo> {
    return this.#unexpired(this.#broker.registry.scan(SNAPSHOT_KIND, from));
  }

  /**
   * Like `list`, for one topic. `createdAt` distinguishes it from an earlier topic of the same
   * name.
   */
  ofTopic(topicId: string, createdAt: number, from: string): Iterable<SnapshotInfo> {
    return this.#unexpired(this.#broker.registry.scanGroup(BY_TOPIC, `${topicId} ${createdAt}`, from));
  }

  /** Runs the creation of a snapshot, during which `mayNeedLogOf` is true for every topic. */
  async whileCreating<T>(create: () => Promise<T>): Promise<T> {
    this.#creating++;
    try {
      return await create();
    } finally {
      this.#creating--;
    }
  }

  /** Whether a seek to a snapshot may have to restore acknowledged messages of this topic. */
  mayNeedLogOf({ id, record }: TopicInfo): boolean {
    const [first] = this.ofTopic(id, record.createdAt, '');
    return this.#creating > 0 || first !== undefined;
  }

  *#unexpired(entries: Iterable<RegistryEntry>): Generator<SnapshotInfo> {
    const now = expiryTime(this.#clock);
    for (const entry of entries) {
      const info = snapshotInfo(entry);
      if (expiresAt(info) > now) yield info;
    }
  }

  #all(): readonly SnapshotInfo[] {
    return this.#broker.registry.list(SNAPSHOT_KIND).map(snapshotInfo);
  }

  get count(): number {
    return [...this.list('')].length;
  }

  find(id: string): SnapshotInfo | undefined {
    const entry = this.#broker.registry.get(SNAPSHOT_KIND, id);
    const info = entry === undefined ? undefined : snapshotInfo(entry);
    return info !== undefined && expiresAt(info) > expiryTime(this.#clock) ? info : undefined;
  }

  /** The snapshot a full name stands for; throws `invalid-argument` or `not-found`. */
  require(name: string): SnapshotInfo {
    const id = this.#projects.keyOf(name, 'snapshots');
    const info = this.find(id);
    if (info === undefined) throw missingResource(name, 'snapshots', id);
    return info;
  }

  /** The sequences up to `upTo` that were unacknowledged, in runs. */
  unackedOf({ id, record }: SnapshotInfo): readonly number[] {
    return decodeRuns(record.unacked + this.#joinParts(id, 1, record.parts));
  }

  /** The unacknowledged messages that are not in the topic's log, as `saveDirectMessages` encoded them. */
  directMessagesOf({ id, record }: SnapshotInfo): string {
    return this.#joinParts(id, record.parts + 1, partCount(record));
  }

  #joinParts(id: string, firstPart: number, lastPart: number): string {
    let text = '';
    for (let part = firstPart; part <= lastPart; part++) {
      const entry = this.#broker.registry.get<PartRecord>(SNAPSHOT_PART_KIND, partKey(id, part));
      if (entry === undefined) throw new Error(`Part ${part} of snapshot '${id}' is missing`);
      text += entry.value.text;
    }
    return text;
  }

  /** The changes that store a new snapshot, replacing an expired one of the same name. */
  creation(
    id: string,
    runs: readonly number[],
    record: Omit<SnapshotRecord, 'unacked' | 'parts' | 'directParts'>,
    direct = '',
  ): readonly Change[] {
    const [unacked = '', ...parts] = encodeRuns(runs);
    const directParts = inParts(direct);
    const value: SnapshotRecord = {
      ...record,
      unacked,
      parts: parts.length,
      ...(direct !== '' && { directParts: directParts.length }),
    };
    const before = this.#broker.registry.get<SnapshotRecord>(SNAPSHOT_KIND, id);
    return [
      ...(before === undefined ? [] : this.#removal(id, partCount(before.value))),
      { do: 'put', kind: SNAPSHOT_KIND, key: id, value, expected: before?.version ?? 0 },
      ...[...parts, ...directParts].map((text, i): Change => {
        const part: PartRecord = { text };
        return { do: 'put', kind: SNAPSHOT_PART_KIND, key: partKey(id, i + 1), value: part };
      }),
    ];
  }

  /** The changes that remove a snapshot with its parts and its policy. */
  deletion({ id, version, record }: SnapshotInfo): readonly Change[] {
    return [
      { do: 'remove', kind: SNAPSHOT_KIND, key: id, expected: version },
      ...this.#removal(id, partCount(record)),
    ];
  }

  #removal(id: string, parts: number): Change[] {
    const changes = forgetPolicy(this.#broker, 'snapshots', id);
    for (let part = 1; part <= parts; part++) {
      changes.push({ do: 'remove', kind: SNAPSHOT_PART_KIND, key: partKey(id, part) });
    }
    return changes;
  }

  /** Removes the expired snapshots. */
  async sweep(): Promise<void> {
    const now = expiryTime(this.#clock);
    for (const info of this.#all()) {
      if (expiresAt(info) <= now) await this.#broker.change(this.deletion(info));
    }
  }
}

function partCount({ parts, directParts = 0 }: SnapshotRecord): number {
  return parts + directParts;
}

function partKey(id: string, part: number): string {
  return `${id}/${part}`;
}

/** Unix ms. */
function expiresAt({ resource }: SnapshotInfo): number {
  const { expireTime } = resource;
  return expireTime === undefined ? Infinity : Number(expireTime.seconds) * 1000 + expireTime.nanos / 1e6;
}
