import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import type { Clock } from '../../base/clock.js';
import { EXTENDED_LEASES_MAX, type WitnessStreams } from './witness.js';

const TIMEOUT_MS = 1_000;
/** Enough that one server is unlikely to lead them all. */
const CANDIDATES_MAX = 16;

/** A stream that captures the subjects with this prefix. */
export interface WitnessCandidate {
  readonly stream: string;
  readonly prefix: string;
}

interface WitnessStreamsParts {
  readonly nc: NatsConnection;
  readonly bucketStream: string;
  readonly candidates: () => readonly WitnessCandidate[];
  readonly leaseMs: number;
  readonly clock: Clock;
}

export class NatsWitnessStreams implements WitnessStreams {
  readonly #parts: WitnessStreamsParts;

  constructor(parts: WitnessStreamsParts) {
    this.#parts = parts;
  }

  /**
   * The stream's leader must not be the bucket's. It should not be this node's server either, or the other nodes would wait for its
   * election before they end the term of a failed host.
   */
  async choose(current: string | undefined): Promise<string | undefined> {
    const { nc, bucketStream } = this.#parts;
    const candidates = this.#parts.candidates();
    if (candidates.length === 0) return undefined;
    const bucketLeader = await this.#leaderOf(bucketStream);
    if (bucketLeader === undefined) return current;
    const own = nc.info?.server_name;
    const suitable = async ({ stream, prefix }: WitnessCandidate) => {
      const leader = await this.#leaderOf(stream);
      return leader === undefined || leader === bucketLeader ? [] : [{ prefix, isOwn: leader === own }];
    };
    const kept = await Promise.all(candidates.filter(({ prefix }) => prefix === current).map(suitable));
    if (kept.flat()[0]?.isOwn === false) return current;
    const others = await Promise.all(candidates.slice(0, CANDIDATES_MAX).map(suitable));
    const all = [...kept, ...others].flat();
    return (all.find(({ isOwn }) => !isOwn) ?? all[0])?.prefix;
  }

  async write(subject: string, lastSeq?: number): Promise<number> {
    const { nc, clock, leaseMs } = this.#parts;
    const expect = lastSeq === undefined ? {} : { lastSubjectSequence: lastSeq };
    const { stream, seq } = await jetstream(nc).publish(subject, '', {
      retries: 0,
      timeout: TIMEOUT_MS,
      expect,
    });
    // A message would pin a whole block of the server's file. It matters only while a heartbeat that preceded it can be extended.
    const filter = subject.replace(/[^.]*$/, '>');
    const purge = async (): Promise<unknown> =>
      (await this.#manager()).streams.purge(stream, { filter, seq: seq + 1 });
    clock.after(2 * EXTENDED_LEASES_MAX * leaseMs, () => void purge().catch(() => undefined));
    return seq;
  }

  /** A stream that was never written to has none here, because its journal would take a message in it for a sign of damage. */
  async #leaderOf(stream: string): Promise<string | undefined> {
    const info = await (await this.#manager()).streams.info(stream).catch(() => undefined);
    return info?.state.last_seq === 0 ? undefined : info?.cluster?.leader;
  }

  #manager(): ReturnType<typeof jetstreamManager> {
    return jetstreamManager(this.#parts.nc, { timeout: TIMEOUT_MS, checkAPI: false });
  }
}
