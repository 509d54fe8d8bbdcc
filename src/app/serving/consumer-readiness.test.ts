import { describe, expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../../test/support/harness/folder.ts';
import { startServer, urlOf, type ServerOptions } from '../../../test/support/broker/server.ts';
import { channelName } from '../../core/channel-name.ts';
import { createMemoryJournal, type MemoryFaults } from '../../journal/memory/index.ts';
import type { RunningBroker } from '../instance.ts';

const channel = channelName('orders');

async function start(options: ServerOptions): Promise<RunningBroker> {
  const server = await startServer({ connectors: [], alone: true, ...options });
  onTestFinished(() => server.stop(0));
  return server;
}

const probe = (server: RunningBroker, path: string): Promise<Response> =>
  fetch(`${urlOf(server, 'api')}${path}`);

async function statuses(server: RunningBroker): Promise<{ ready: number; consumers: number }> {
  const [ready, consumers] = await Promise.all([probe(server, '/ready'), probe(server, '/ready/consumers')]);
  return { ready: ready.status, consumers: consumers.status };
}

const send = (server: RunningBroker, body = Buffer.from('hello')): Promise<unknown> =>
  server.broker.send([{ channel, body }], { form: 'send', createMissing: true });

const receive = (server: RunningBroker): Promise<readonly unknown[]> =>
  server.broker.receive({ channel, max: 100, waitMs: 0, dispatchMode: { kind: 'auto' } });

describe('GET /ready/consumers on a single node', () => {
  it('answers 200 with the same fields as /ready when nothing is wrong', async () => {
    const server = await start({});
    const expected = { ready: true, phase: 'serving', reasons: [], addresses: server.addresses };
    expect(await (await probe(server, '/ready')).json()).toEqual(expected);
    expect(await (await probe(server, '/ready/consumers')).json()).toEqual(expected);
  });

  it('stays 200 during a disk alarm, while consumers drain the backlog', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const before = await start({ folder: folder.path });
    await send(before);
    await before.stop(0);

    // No disk has this much free space.
    const config = { store: { minFreeBytes: Number.MAX_SAFE_INTEGER } };
    const server = await start({ folder: folder.path, config });
    await expect.poll(() => statuses(server)).toEqual({ ready: 503, consumers: 200 });
    await expect(send(server)).rejects.toMatchObject({ kind: 'unavailable' });
    expect(await receive(server)).toHaveLength(1);
  });

  it('stays 200 during a memory alarm, which ends when consumers drain the backlog', async () => {
    const server = await start({ config: { store: { memoryMaxBytes: 20_000 } } });
    const batch = Array.from({ length: 1_000 }, () => ({ channel, body: Buffer.from('hello') }));
    await server.broker.send(batch, { form: 'send', createMissing: true });
    expect(await statuses(server)).toEqual({ ready: 503, consumers: 200 });
    for (let left = batch.length; left > 0; left -= 100) expect(await receive(server)).toHaveLength(100);
    await expect.poll(() => statuses(server)).toEqual({ ready: 200, consumers: 200 });
  });

  it('answers 503 after the store has failed', async () => {
    const faults: MemoryFaults = {};
    const server = await start({ journal: createMemoryJournal({ faults }) });
    faults.broken = true;
    const answer = await probe(server, '/ready/consumers');
    expect(answer.status).toBe(503);
    expect(await answer.json()).toMatchObject({ reasons: [expect.stringContaining('store has failed')] });
  });

  it('answers 503 only once a hanging disk also stops deliveries, and recovers with the disk', async () => {
    const faults: MemoryFaults = {};
    const journal = createMemoryJournal({ faults });
    const server = await start({ journal, limits: { backlogBytesMax: 100_000 } });
    await send(server);
    faults.holdCommits = true;
    const pending = [send(server, Buffer.alloc(50_000))];
    expect(await statuses(server)).toEqual({ ready: 200, consumers: 200 });
    pending.push(send(server, Buffer.alloc(300_000)));
    expect(await statuses(server)).toEqual({ ready: 503, consumers: 503 });
    await expect(receive(server)).rejects.toMatchObject({ kind: 'unavailable' });

    faults.holdCommits = false;
    journal.commit();
    await Promise.all(pending);
    expect(await statuses(server)).toEqual({ ready: 200, consumers: 200 });
  });

  it('needs no token', async () => {
    const authentication = { enable: true, jwtConfig: { key: 'a-secret-of-at-least-thirty-two-bytes' } };
    const server = await start({ config: { authentication } });
    expect((await probe(server, '/api/v1/queues')).status).toBe(401);
    expect((await probe(server, '/ready/consumers')).status).toBe(200);
  });
});
