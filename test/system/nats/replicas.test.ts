// Replicas of a real NATS can diverge when they restart or become the leader again. These tests check that a journal's
// stream is not affected.
import { jetstreamManager, type JetStreamManager } from '@nats-io/jetstream';
import { connect, headers, type NatsConnection } from '@nats-io/transport-node';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { SystemClock } from '../../../src/base/clock.ts';
import { openNatsStream } from '../../../src/journal/jetstream/index.ts';
import type { Expected, FencedStream } from '../../../src/journal/jetstream/stream.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';

const EACH = 10;
const PATIENTLY = { timeout: 60_000 };
/** The expectation that a fenced leader would send. */
const STALE: Expected = { lastSeq: 999 };

/** A stream with three replicas, and the messages that it has acknowledged. */
class Replicated {
  readonly acknowledged = new Map<number, string>();
  readonly #nc: NatsConnection;
  readonly #manager: JetStreamManager;
  readonly #name: string;
  readonly stream: FencedStream;

  private constructor(nc: NatsConnection, manager: JetStreamManager, name: string, stream: FencedStream) {
    this.#nc = nc;
    this.#manager = manager;
    this.#name = name;
    this.stream = stream;
  }

  static async open(nc: NatsConnection, name: string, bytesMax?: number): Promise<Replicated> {
    const stream = await openNatsStream({
      nc,
      clock: new SystemClock(),
      name,
      subject: `${name}.>`,
      replicas: 3,
      bytesMax,
    });
    // This server may learn of the leader's subjects after the creation is confirmed. A wrong stream name makes the probe store nothing.
    const probe = { headers: headers(), timeout: 2_000 };
    probe.headers.set('Nats-Expected-Stream', 'another');
    await vi.waitFor(() => nc.request(`${name}.probe`, '', probe), PATIENTLY);
    return new Replicated(nc, await jetstreamManager(nc), name, stream);
  }

  get lastSeq(): number {
    return Math.max(0, ...this.acknowledged.keys());
  }

  async publish(subject: string, expected: Expected = {}, bytes = 0): Promise<number> {
    const text = `${subject} ${this.acknowledged.size}`.padEnd(bytes);
    const seq = await this.stream.publish(`${this.#name}.${subject}`, Buffer.from(text), expected);
    this.acknowledged.set(seq, text);
    return seq;
  }

  /** Appends as a leader does: each message expects the sequence of the previous one. */
  async append(count: number): Promise<void> {
    for (let i = 0; i < count; i++) await this.publish('entries', { lastSeq: this.lastSeq });
  }

  /** The messages that the stream's leader has. */
  async held(): Promise<ReadonlyMap<number, string>> {
    const held = new Map<number, string>();
    for (let one = await this.stream.next(1); one !== undefined; one = await this.stream.next(one.seq + 1))
      held.set(one.seq, Buffer.from(one.payload).toString());
    return held;
  }

  async leader(): Promise<string | undefined> {
    return (await this.#manager.streams.info(this.#name)).cluster?.leader;
  }

  /** Resolves when all replicas are up to date. */
  async current(): Promise<void> {
    const areCurrent = async (): Promise<boolean> => {
      const { cluster } = await this.#manager.streams.info(this.#name);
      return cluster?.replicas?.every((one) => one.current && !one.offline) ?? false;
    };
    await vi.waitUntil(() => areCurrent().catch(() => false), PATIENTLY);
  }

  /** Makes the stream's leaders step down until `wanted` accepts the current one. */
  async ledBy(wanted: (server: string) => boolean): Promise<void> {
    const leads = async (): Promise<boolean> => {
      const leader = await this.leader();
      if (leader === undefined || wanted(leader)) return leader !== undefined;
      await this.#nc.request(`$JS.API.STREAM.LEADER.STEPDOWN.${this.#name}`);
      return false;
    };
    await vi.waitUntil(() => leads().catch(() => false), { ...PATIENTLY, interval: 300 });
  }
}

describe.skipIf(natsMissing !== undefined)('a journal on three NATS servers', () => {
  let nats: NatsServers;
  let nc: NatsConnection;
  beforeAll(async () => {
    nats = await startNats({ servers: 3 });
    // The last server is the one that restarts.
    nc = await connect({ servers: nats.url.split(',').slice(0, 1) });
  }, PATIENTLY.timeout);
  afterAll(async () => {
    await nc.close();
    await nats.stop();
  });

  it('does not rely on the answer of one replica', async () => {
    const { stream } = await Replicated.open(nc, 'believed');
    expect(stream.mayDiffer).toBe(true);
  });

  it('loses no message when a server is re-elected after a fenced leader has written', async () => {
    const one = await Replicated.open(nc, 'again');
    const first = await one.leader();
    for (let i = 0; i < EACH; i++) await one.publish('entries', STALE).catch(() => undefined);
    await one.ledBy((server) => server !== first);
    await one.append(3);
    await one.current();
    await one.ledBy((server) => server === first);
    await one.append(1);
    expect(await one.held()).toEqual(one.acknowledged);
  });

  describe("after one of them has restarted and become the stream's leader", () => {
    let purged: Replicated;
    let fenced: Replicated;
    let full: Replicated;

    async function purge(): Promise<void> {
      const seqs = { goes: [] as number[], stays: [] as number[], partly: [] as number[] };
      for (let i = 0; i < EACH; i++)
        for (const [subject, own] of Object.entries(seqs)) own.push(await purged.publish(subject));
      await purged.stream.purge('purged.goes', undefined, seqs.goes.slice(2));
      await purged.stream.purge('purged.partly', seqs.partly.at(-1));
      for (const seq of [...seqs.goes, ...seqs.partly.slice(0, -1)]) purged.acknowledged.delete(seq);
      await purged.append(1);
    }

    /** Publishes two messages that a server would reject, with a change of leader among the last two. */
    async function refuse(one: Replicated, refused: () => Promise<number>): Promise<void> {
      const mark = await one.publish('mark', { lastSubjectSeq: 0 });
      for (let i = 0; i < 2; i++) await refused().catch(() => undefined);
      await one.append(3);
      await one.publish('mark', { lastSubjectSeq: mark });
      await one.append(1);
    }

    beforeAll(async () => {
      const restarted = nats.names.at(-1);
      [purged, fenced, full] = await Promise.all([
        Replicated.open(nc, 'purged'),
        Replicated.open(nc, 'fenced'),
        Replicated.open(nc, 'full', 50_000),
      ]);
      const each = (work: (one: Replicated) => Promise<void>): Promise<unknown> =>
        Promise.all([purged, fenced, full].map(work));
      // Move the leadership away first, so that the restart causes no election.
      await each((one) => one.ledBy((server) => server !== restarted));
      await purge();
      await refuse(fenced, () => fenced.publish('entries', STALE));
      await refuse(full, () => full.publish('entries', { lastSeq: full.lastSeq }, 60_000));
      await each((one) => one.current());
      await nats.restart(nats.names.length - 1);
      await each(async (one) => {
        await one.append(4);
        await one.current();
        await one.ledBy((server) => server === restarted);
      });
    }, PATIENTLY.timeout * 2);

    it('has all messages that were not removed', async () => {
      expect(await purged.held()).toEqual(purged.acknowledged);
    });

    it('has every message at its sequence, although a fenced leader has written', async () => {
      expect(await fenced.held()).toEqual(fenced.acknowledged);
    });

    it('has every message at its sequence, although some were rejected for lack of space', async () => {
      expect(full.lastSeq).toBe(10);
      expect(await full.held()).toEqual(full.acknowledged);
    });
  });
});
