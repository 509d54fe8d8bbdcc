import { JetStreamApiCodes, JetStreamApiError } from '@nats-io/jetstream';
import type { KvEntry, KvWatchEntry } from '@nats-io/kv';
import type { QueuedIterator } from '@nats-io/transport-node';
import type { LeaseBucket } from '../../../src/cluster/nats/bucket.ts';
import type { BucketAccess } from '../../../src/cluster/nats/coordinator.ts';
import type { Reach } from '../../../src/cluster/nats/isolation.ts';
import type { WitnessStreams } from '../../../src/cluster/nats/witness.ts';
import type { Random } from '../harness/random.ts';
import { EPOCH_MS, type ProcessClock, type SimulatedTime } from './time.ts';

interface Kept {
  readonly key: string;
  readonly revision: number;
  readonly storedAt: number;
  /** Undefined if the key was deleted. */
  readonly value: string | undefined;
}

const TRIP_MS_MAX = 5;
const TIMEOUT_MS = 200;

/** The servers' state of a simulated KV bucket. */
export class SimulatedBucket {
  readonly kept = new Map<string, Kept>();
  readonly watchers = new Set<(kept: Kept) => void>();
  /** When set, the servers answer pings but no requests to the bucket. */
  hasNoLeader = false;
  /** How far the servers' clock is ahead of the simulation's time. */
  wallOffsetMs = 0;
  readonly #time: SimulatedTime;
  #revision = 0;

  constructor(time: SimulatedTime) {
    this.#time = time;
  }

  /**
   * Throws JetStream's conflict error if `expected` is not the current revision. 0 means that the key must not exist.
   */
  write(key: string, value: string | undefined, expected?: number): number {
    const known = this.kept.get(key);
    const revision = known?.value === undefined ? 0 : known.revision;
    if (expected !== undefined && expected !== revision && expected !== known?.revision)
      throw wrongRevision();
    const kept = {
      key,
      value,
      revision: ++this.#revision,
      storedAt: EPOCH_MS + this.#time.now + this.wallOffsetMs,
    };
    this.kept.set(key, kept);
    for (const watcher of [...this.watchers]) watcher(kept);
    return kept.revision;
  }
}

function wrongRevision(): JetStreamApiError {
  return new JetStreamApiError({
    code: 400,
    err_code: JetStreamApiCodes.StreamWrongLastSequence,
    description: 'wrong last sequence',
  });
}

/** One process's connection to a bucket. Requests take time, and may be lost before or after they take effect. */
export class SimulatedBucketClient implements LeaseBucket {
  /** The probability that a request or its reply is lost. */
  lost = 0;
  /** When set, no message gets through in either direction. */
  isSevered = false;
  serversLeft = 0;
  /** What a check for an isolated server finds. */
  reach: Reach = 'connected';
  /** Watch updates come from a replica whose revisions differ from the leader's by this number. */
  revisionShift = 0;
  readonly #bucket: SimulatedBucket;
  readonly #time: SimulatedTime;
  readonly #own: ProcessClock;
  readonly #random: Random;

  constructor(bucket: SimulatedBucket, parts: { time: SimulatedTime; own: ProcessClock; random: Random }) {
    this.#bucket = bucket;
    this.#time = parts.time;
    this.#own = parts.own;
    this.#random = parts.random;
  }

  /** What a coordinator needs to use this connection. */
  get access(): BucketAccess {
    const ping = (): Promise<void> => (this.isSevered ? new Promise(() => undefined) : Promise.resolve());
    const server = { ping, reach: () => Promise.resolve(this.reach), leave: () => this.serversLeft++ };
    return { kv: this, server, bucketLeader: () => Promise.resolve('n0') };
  }

  /** Lets this connection's bucket stand for the streams that witness node leases. */
  get witnesses(): WitnessStreams {
    return {
      choose: () => Promise.resolve('witness'),
      write: (subject, lastSeq) => this.update(subject, '', lastSeq),
    };
  }

  get(key: string): Promise<KvEntry | null> {
    return this.#ask(() => {
      const kept = this.#bucket.kept.get(key);
      return kept === undefined ? null : entryOf(kept);
    });
  }

  create(key: string, value: string): Promise<number> {
    return this.#ask(() => this.#bucket.write(key, value, 0));
  }

  update(key: string, value: string, revision: number | undefined, timeoutMs = TIMEOUT_MS): Promise<number> {
    return this.#ask(() => this.#bucket.write(key, value, revision), timeoutMs);
  }

  async delete(key: string, options?: { previousSeq?: number }): Promise<void> {
    await this.#ask(() => this.#bucket.write(key, undefined, options?.previousSeq));
  }

  async watch(): Promise<QueuedIterator<KvWatchEntry>> {
    const found = await this.#ask(() => [...this.#bucket.kept.values()]);
    const updateOf = (kept: Kept, isUpdate: boolean): KvWatchEntry => ({
      ...entryOf({ ...kept, revision: kept.revision + this.revisionShift }),
      isUpdate,
    });
    // As in the NATS client, the last of the stored entries is the first update.
    const waiting = found.map((kept, i) => updateOf(kept, i === found.length - 1));
    let wake = (): void => undefined;
    let isStopped = false;
    const hear = (kept: Kept): void => {
      // The process has ended, so it cannot stop its watch itself.
      if (this.#own.ended) this.#bucket.watchers.delete(hear);
      if (this.#own.ended || this.isSevered) return;
      this.#trip(() => {
        waiting.push(updateOf(kept, true));
        wake();
      });
    };
    this.#bucket.watchers.add(hear);
    const { watchers } = this.#bucket;
    const iterate = async function* (): AsyncGenerator<KvWatchEntry> {
      while (!isStopped) {
        const next = waiting.shift();
        if (next !== undefined) yield next;
        else await new Promise<void>((resolve) => (wake = resolve));
      }
    };
    const stop = (): void => {
      isStopped = true;
      watchers.delete(hear);
      wake();
    };
    return { [Symbol.asyncIterator]: iterate, stop } as unknown as QueuedIterator<KvWatchEntry>;
  }

  #ask<T>(act: () => T, timeoutMs = TIMEOUT_MS): Promise<T> {
    return new Promise((resolve, reject) => {
      const timer = this.#own.after(timeoutMs, () => reject(new Error('timeout')));
      if (this.isSevered || this.#bucket.hasNoLeader || this.#random.chance(this.lost)) return;
      this.#time.after(this.#random.below(TRIP_MS_MAX), () => {
        let answer: () => void;
        try {
          const done = act();
          answer = () => resolve(done);
        } catch (error) {
          answer = () => reject(error instanceof Error ? error : new Error(String(error)));
        }
        if (this.#random.chance(this.lost)) return;
        this.#trip(() => {
          timer.cancel();
          answer();
        });
      });
    });
  }

  #trip(act: () => void): void {
    this.#time.after(this.#random.below(TRIP_MS_MAX), () => {
      if (!this.isSevered) this.#own.input(act);
    });
  }
}

function entryOf({ key, revision, value, storedAt }: Kept): KvWatchEntry {
  const operation = value === undefined ? 'DEL' : 'PUT';
  const entry: Partial<KvWatchEntry> = {
    key,
    revision,
    operation,
    created: new Date(storedAt),
    string: () => value ?? '',
  };
  return entry as KvWatchEntry;
}
