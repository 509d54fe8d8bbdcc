// The inventory's keys in the cluster's bucket: `identity`, `installation` and `partitions.{n}`. Older releases ignore them.
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { Kvm, type KV } from '@nats-io/kv';
import type { NatsConnection } from '@nats-io/transport-node';
import type { Member } from '../../../cluster/contract.ts';
import {
  heartbeatOf,
  isConflict,
  leadershipKey,
  memberKey,
  type LeadershipRecord,
} from '../../../cluster/nats/bucket.ts';
import { leadershipNameOf } from '../../../cluster/partitions/leadership-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { isStreamMissing } from '../../../journal/jetstream/index.ts';

/** Attempts of a compare-and-set that other nodes keep winning. */
const TRIES = 10;
const REQUEST_TIMEOUT_MS = 1_000;

export interface ClusterRecord {
  readonly cluster: number;
  /** The streams of this many partitions have been created. */
  readonly partitions: number;
  /** The controller's first leader has yet to choose the format (docs/adr/0049). */
  readonly isNew?: true | undefined;
  /** See `JournalIdentity.keySpace`. */
  readonly keySpace?: number | undefined;
  readonly numbersCalls?: boolean;
}

/** A member as its last heartbeat describes it, however old that is. */
export interface StoredMember extends Member {
  readonly revision: number;
}

/** The sequences that a partition's streams are known to have reached. */
export interface Progress {
  readonly journal: number;
  readonly checkpoints: number;
}

export interface PartitionRecord extends Progress {
  readonly cluster: number;
  /** See `JournalIdentity.generation`. */
  readonly generation: number;
  /** Streams of an earlier generation were given up, and must not return. */
  readonly generationMin: number;
  /** Set while `polymq cluster accept-loss` changes the streams. */
  readonly repair?: 'keep' | 'empty' | undefined;
}

/** One JSON value in the bucket. Its methods reject with `unavailable`. */
class Entry<T> {
  readonly #kv: KV;
  readonly #key: string;

  constructor(kv: KV, key: string) {
    this.#kv = kv;
    this.#key = key;
  }

  async read(): Promise<T | undefined> {
    return (await this.#read()).value;
  }

  /** A compare-and-set. Nothing is written if `change` returns undefined. */
  async update(change: (value: T | undefined) => T | undefined): Promise<void> {
    for (let tries = 1; ; tries++) {
      const { value, revision } = await this.#read();
      const changed = change(value);
      if (changed === undefined) return;
      try {
        await this.#kv.put(this.#key, JSON.stringify(changed), { previousSeq: revision });
        return;
      } catch (error) {
        if (!isConflict(error) || tries >= TRIES) unavailable(error);
      }
    }
  }

  async #read(): Promise<{ readonly value: T | undefined; readonly revision: number }> {
    const entry = await this.#kv.get(this.#key).catch(unavailable);
    return {
      value: entry?.operation === 'PUT' ? entry.json<T>() : undefined,
      revision: entry?.revision ?? 0,
    };
  }
}

export class Records {
  readonly cluster: Entry<ClusterRecord>;
  /** The `NATS_INSTALLATION` of the first node that had one. */
  readonly installation: Entry<string>;
  readonly #kv: KV;
  readonly #memberIds: () => Promise<readonly string[]>;

  constructor(kv: KV, memberIds: () => Promise<readonly string[]>) {
    this.#kv = kv;
    this.#memberIds = memberIds;
    this.cluster = new Entry(kv, 'identity');
    this.installation = new Entry(kv, 'installation');
  }

  /** For a node that has not joined. A member asks its coordinator. */
  async members(): Promise<readonly StoredMember[]> {
    const read = async (id: string): Promise<readonly StoredMember[]> => {
      const entry = await this.#kv.get(memberKey(id)).catch(unavailable);
      const about = heartbeatOf(entry)?.about;
      return entry === null || about === undefined ? [] : [{ id, about, revision: entry.revision }];
    };
    return (await Promise.all((await this.#memberIds()).map(read))).flat();
  }

  partition(partition: number): Entry<PartitionRecord> {
    return new Entry(this.#kv, `partitions.${partition}`);
  }

  leadership(partition: number): Entry<LeadershipRecord> {
    return new Entry(this.#kv, leadershipKey(leadershipNameOf(partition)));
  }
}

/** Sends no request, so the bucket need not exist yet. */
export async function openRecords(nc: NatsConnection, bucket: string): Promise<Records> {
  const manager = new Kvm(jetstream(nc, { timeout: REQUEST_TIMEOUT_MS }));
  return new Records(await manager.open(bucket, { allow_direct: false }), () => listMemberIds(nc, bucket));
}

/** `KV.keys` would create a consumer, for which the account may have no room. */
async function listMemberIds(nc: NatsConnection, bucket: string): Promise<readonly string[]> {
  const prefix = `$KV.${bucket}.${memberKey('')}`;
  const { streams } = await jetstreamManager(nc, { timeout: REQUEST_TIMEOUT_MS, checkAPI: false });
  try {
    const { state } = await streams.info(`KV_${bucket}`, { subjects_filter: `${prefix}>` });
    return Object.keys(state.subjects ?? {}).map((subject) => subject.slice(prefix.length));
  } catch (error) {
    return isStreamMissing(error) ? [] : unavailable(error);
  }
}

function unavailable(cause: unknown): never {
  throw new BrokerError('unavailable', `NATS request failed: ${String(cause)}`, { cause });
}
