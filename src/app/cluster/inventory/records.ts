// The inventory's keys in the cluster's bucket: `identity`, and `partitions.{n}`. Older releases ignore them.
import { jetstream } from '@nats-io/jetstream';
import { Kvm, type KV } from '@nats-io/kv';
import type { NatsConnection } from '@nats-io/transport-node';
import { isConflict, leadershipKey, type LeadershipRecord } from '../../../cluster/nats/bucket.js';
import { leadershipNameOf } from '../../../cluster/partitions/leadership-name.js';
import { BrokerError } from '../../../core/errors.js';

/** Attempts of a compare-and-set that other nodes keep winning. */
const TRIES = 10;
const REQUEST_TIMEOUT_MS = 1_000;

export interface ClusterRecord {
  readonly cluster: number;
  /** The streams of this many partitions have been created. */
  readonly partitions: number;
  /** The controller's first leader has yet to choose the format (docs/adr/0087). */
  readonly isNew?: true | undefined;
  /** See `JournalIdentity.keySpace`. */
  readonly keySpace?: number | undefined;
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
  readonly #kv: KV;

  constructor(kv: KV) {
    this.#kv = kv;
    this.cluster = new Entry(kv, 'identity');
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
  return new Records(await manager.open(bucket, { allow_direct: false }));
}

function unavailable(cause: unknown): never {
  throw new BrokerError('unavailable', `NATS request failed: ${String(cause)}`, { cause });
}
