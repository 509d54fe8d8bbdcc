// One of three real NATS servers is damaged or silent, and the node has only the permissions of docs/reference/own-nats.md.
import { readFileSync, rmSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SystemClock, type Clock } from '../../../src/base/clock.ts';
import { probeReach } from '../../../src/cluster/nats/isolation.ts';
import { NodeProblems } from '../../../src/cluster/problems.ts';
import { journalNames, openNatsStream } from '../../../src/journal/jetstream/index.ts';
import { readRange } from '../../../src/journal/jetstream/range.ts';
import { natsIsAtLeast, natsMissing, startNats } from '../../support/cluster/nats-server.ts';

const manual = readFileSync(join(import.meta.dirname, '../../../docs/reference/own-nats.md'), 'utf8');
const PERMISSIONS = /^permissions \{$[^]*?^\}$/m.exec(manual)?.[0] ?? 'the manual has no permissions block';
const CONFIG = `accounts { APP { jetstream: enabled, users: [
{ user: admin, password: secret }
{ user: poly, password: secret\n${PERMISSIONS}\n}
] } }`;
const ADMIN = { user: 'admin', pass: 'secret' };
const PATIENTLY = { timeout: 60_000, interval: 300 };
/** With this size limit, NATS spreads the messages over three files. It would repair the last one by itself. */
const STREAM_BYTES_MAX = 120_000;
const SEQS = Array.from({ length: 40 }, (_, i) => i + 1);
const names = journalNames('polymq', 0);

const system = new SystemClock();
/** Shortens the pause between two checks of a replica. */
const clock: Clock = {
  now: () => system.now(),
  after: (ms, run) => system.after(ms >= 10_000 ? 200 : ms, run),
};

/** A filled stream, opened through server n0. */
async function rig() {
  const nats = await startNats({ servers: 3, config: CONFIG, client: ADMIN });
  onTestFinished(() => nats.stop());
  const servers = nats.url.split(',').slice(0, 1);
  const admin = await connect({ servers, ...ADMIN });
  onTestFinished(() => admin.close());
  const nc = await connect({ servers, ...ADMIN, user: 'poly' });
  onTestFinished(() => nc.close());
  const { streams } = await jetstreamManager(admin, { checkAPI: false, timeout: 1_000 });
  const problems = new NodeProblems();
  const options = { nc, clock, problems, name: names.stream, subject: names.all, replicas: 3 };
  const stream = await vi.waitFor(
    () => openNatsStream({ ...options, bytesMax: STREAM_BYTES_MAX }),
    PATIENTLY,
  );
  // A new stream can answer before it has a leader, or before this server has learned of the leader's subjects.
  await vi.waitFor(async () => {
    for (const seq of SEQS.slice(await stream.lastSeq()))
      await stream.publish(names.extent(0), Buffer.alloc(2_000), { lastSeq: seq - 1 });
  }, PATIENTLY);
  const ledBy = (preferred: string): Promise<void> =>
    vi.waitFor(async () => {
      const { cluster } = await streams.info(names.stream);
      const request = JSON.stringify({ placement: { preferred } });
      if (cluster?.leader !== preferred)
        await admin.request(`$JS.API.STREAM.LEADER.STEPDOWN.${names.stream}`, request);
      expect(cluster).toMatchObject({ leader: preferred, replicas: [{ current: true }, { current: true }] });
    }, PATIENTLY);
  const readAll = async (): Promise<number[]> => {
    const seqs: number[] = [];
    await readRange({ stream, clock }, { from: 1, to: SEQS.length }, ({ seq }) => void seqs.push(seq));
    return seqs;
  };
  return { nats, nc, stream, problems, ledBy, readAll };
}

describe.skipIf(natsMissing !== undefined || !natsIsAtLeast(12))(
  'a stream on three NATS servers',
  { timeout: 180_000 },
  () => {
    it('is read whole around a truncated replica, whose server is named until it is repaired', async () => {
      const { nats, stream, problems, ledBy, readAll } = await rig();
      await ledBy('n2');
      await nats.kill(2, 'SIGTERM');
      truncateSync(join(nats.storeDir(2), 'jetstream/APP/streams', names.stream, 'msgs/1.blk'), 3_000);
      await nats.restart(2);
      await ledBy('n2');
      await vi.waitFor(async () => expect((await stream.next(2))?.seq).toBeGreaterThan(2), PATIENTLY);
      // Which replica answers is random, so the reads go on until one has met the damage.
      await vi.waitUntil(async () => {
        expect(await readAll()).toEqual(SEQS);
        return problems.list().length > 0;
      }, PATIENTLY);
      expect(problems.list()).toEqual([
        { code: 'replica-damaged', message: expect.stringContaining('server n2 has lost') as string },
      ]);

      await ledBy('n0');
      await nats.kill(2, 'SIGTERM');
      rmSync(nats.storeDir(2), { recursive: true });
      await nats.restart(2);
      expect(await readAll()).toEqual(SEQS);
      await vi.waitFor(() => expect(problems.list()).toEqual([]), PATIENTLY);
    });

    it('is read whole while one server is silent, and shows when a server has lost both peers', async () => {
      const { nats, nc, ledBy, readAll } = await rig();
      await ledBy('n0');
      nats.signal(2, 'SIGSTOP');
      expect(await readAll()).toEqual(SEQS);
      await expect.poll(() => probeReach(nc, [names.stream]), PATIENTLY).toBe('connected');
      nats.signal(1, 'SIGSTOP');
      await expect.poll(() => probeReach(nc, [names.stream]), PATIENTLY).toBe('isolated');
    });
  },
);
