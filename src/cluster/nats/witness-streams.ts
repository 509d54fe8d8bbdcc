import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import type { Clock } from '../../base/clock.ts';
import { EXTENDED_LEASES_MAX, type WitnessStreams } from './witness.ts';

const TIMEOUT_MS = 1_000;
/** The most streams to consider. That is enough that one server is unlikely to lead them all. */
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
   * Chooses a stream that is not led by the bucket's leader. It prefers a stream that is not led by this node's server
   * either. Otherwise, after this host failed, the other nodes would have to wait for that stream's election before they
   * could end its term.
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
    // Purge the message later, because it would keep a whole block of the server's file on disk. It is needed only while a
    // heartbeat that preceded it can be extended.
    const filter = subject.replace(/[^.]*$/, '>');
    const purge = async (): Promise<unknown> =>
      (await this.#manager()).streams.purge(stream, { filter, seq: seq + 1 });
    clock.after(2 * EXTENDED_LEASES_MAX * leaseMs, () => void purge().catch(() => undefined));
    return seq;
  }

  /**
   * The server that leads the stream. Undefined for a stream that was never written to, which must not be a witness, because
   * its journal would take a message in it for a sign of damage.
   */
  async #leaderOf(stream: string): Promise<string | undefined> {
    const info = await (await this.#manager()).streams.info(stream).catch(() => undefined);
    return info?.state.last_seq === 0 ? undefined : info?.cluster?.leader;
  }

  #manager(): ReturnType<typeof jetstreamManager> {
    return jetstreamManager(this.#parts.nc, { timeout: TIMEOUT_MS, checkAPI: false });
  }
}
