import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import type { OpenBroker } from '../../../src/core/broker.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { BrokerError } from '../../../src/core/errors.ts';
import { MemoryJournal } from '../../../src/journal/memory/memory-journal.ts';
import { BACKUP_IDLE_MS } from '../../../src/ops/api/requests/limits.ts';
import { bodiesIn, restore } from '../../support/broker/backups.ts';
import { runCli } from '../../support/broker/cli.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { SdkClients } from '../../support/protocol-helpers/sdk-clients.ts';
import { startServer, urlOf, type ServerOptions } from '../../support/broker/server.ts';

const ORDERS = channelName('orders');
const LEASE = { kind: 'lease', leaseMs: 3_600_000 } as const;

let folder: ReturnType<typeof temporaryFolder>;
let file: string;
const running: RunningBroker[] = [];

beforeEach(() => {
  folder = temporaryFolder();
  file = join(folder.path, 'backup.polymq');
});
afterEach(async () => {
  await Promise.all(running.splice(0).map((one) => one.stop(0)));
  folder.remove();
});

async function stoppedLater(starting: Promise<RunningBroker>): Promise<RunningBroker> {
  const started = await starting;
  running.push(started);
  return started;
}
const start = (options: ServerOptions = {}) =>
  stoppedLater(startServer({ connectors: [], alone: true, ...options }));
const send = ({ broker }: RunningBroker, ...bodies: string[]) =>
  broker.send(
    bodies.map((body) => ({ channel: ORDERS, body: Buffer.from(body) })),
    { form: 'send', createMissing: true },
  );
const call = (server: RunningBroker, method: string, path: string, body: object = {}) =>
  fetch(`${urlOf(server, 'api')}/api/v1/${path}`, {
    method,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  });

describe('polymq backup', () => {
  it.each(['disk', 'memory'] as const)(
    'saves the resources and messages of a running broker with a %s store',
    async (engine) => {
      const server = await start({ connectors: ['aws', 'gcp'], config: { store: { engine } } });
      const sdk = new SdkClients(server);
      await sdk.snsTopic('news', { subscription: { RawMessageDelivery: 'true' } });
      await sdk.close();
      const large = 'x'.repeat(2_500_000);
      const small = Array.from({ length: 4500 }, (_, i) => `order ${i}`);
      await send(server, 'consumed', 'in flight', large, ...small);
      await server.broker.send(
        [{ channel: ORDERS, body: Buffer.from('later'), policy: { delayMs: 3_600_000 } }],
        { form: 'send' },
      );
      const received = await server.broker.receive({
        channel: ORDERS,
        max: 2,
        waitMs: 0,
        dispatchMode: LEASE,
      });
      await server.broker.settle({ tokens: received.slice(0, 1), settlement: { kind: 'ack' } });

      expect(await runCli(server, ['backup', file])).toMatchObject({
        code: 0,
        out: expect.stringMatching(/^backed up 4503 messages/),
        error: '',
      });
      expect(readdirSync(folder.path)).toEqual(['backup.polymq']);
      expect(statSync(file).mode & 0o077).toBe(process.platform === 'win32' ? 0o066 : 0);

      const restored = await stoppedLater(restore(file, ['aws']));
      expect(await bodiesIn(restored.broker, ORDERS)).toEqual([large, ...small, 'later', 'in flight']);
      expect((await runCli(restored, ['send', 'sns.news', 'hello'])).code).toBe(0);
      expect(await bodiesIn(restored.broker, 'sqs.news-inbox')).toEqual(['hello']);
      // A receipt from after the backup must not match a new message.
      const [after] = await send(server, 'after the backup');
      const [sentAfter] = await send(restored, 'after the restore');
      expect((sentAfter as { sequence: number }).sequence).toBeGreaterThan(
        (after as { sequence: number }).sequence,
      );
    },
  );

  it('has every confirmed message exactly once while transactions move them and sends go on', async () => {
    const server = await start();
    const { broker } = server;
    const moved = channelName('moved');
    await broker.change([ORDERS, moved].map((channel) => ({ do: 'create-queue', channel })));
    const confirmed: string[] = [];
    const load = { isOn: true };
    const workers = Array.from({ length: 8 }, async (_, worker) => {
      for (let i = 0; load.isOn; i++) {
        await send(server, `${worker}-${i}`);
        confirmed.push(`${worker}-${i}`);
        const acks = await broker.receive({ channel: ORDERS, max: 1, waitMs: 0, dispatchMode: LEASE });
        await broker.send(
          acks.map(({ message }) => ({ channel: moved, body: message.body })),
          { form: 'move', allOrNothing: false, onlyAsLeader: false, acks },
        );
      }
    });
    await expect.poll(() => confirmed.length, { timeout: 30_000 }).toBeGreaterThan(100);
    const before = [...confirmed];
    const { code } = await runCli(server, ['backup', file]);
    load.isOn = false;
    await Promise.all(workers);
    expect(code).toBe(0);

    const restored = await stoppedLater(restore(file));
    const found = [...(await bodiesIn(restored.broker, ORDERS)), ...(await bodiesIn(restored.broker, moved))];
    expect(found).toEqual(expect.arrayContaining(before));
    expect(new Set(found).size).toBe(found.length);
  });

  it('leaves out a damaged message and names it', async () => {
    const store = join(folder.path, 'store');
    const first = await start({ folder: store });
    for (const body of ['first', 'the damaged one', 'last']) await send(first, body);
    await first.stop();
    for (const name of readdirSync(store).filter((one) => one.startsWith('segment-'))) {
      const bytes = readFileSync(join(store, name));
      const at = bytes.indexOf('the damaged one');
      if (at >= 0) writeFileSync(join(store, name), bytes.fill('T', at, at + 1));
    }
    const { code, error } = await runCli(await start({ folder: store }), ['backup', file]);
    expect({ code, error }).toEqual({ code: 0, error: expect.stringMatching(/damaged.*orders/) });
    expect(await bodiesIn((await stoppedLater(restore(file))).broker, ORDERS)).toEqual(['first', 'last']);
  });

  it('overwrites no file, and leaves neither a file nor an open backup when it fails', async () => {
    const journal = new MemoryJournal({ peekBytesMax: 0 });
    const server = await start({ journal });
    await send(server, 'one');
    for (let i = 0; i < 3; i++) {
      journal.faults.failNextRead = new BrokerError('unavailable', 'The disk is gone');
      expect(await runCli(server, ['backup', file])).toMatchObject({
        code: 1,
        error: 'polymq: The disk is gone\n',
      });
    }
    expect((await runCli(server, ['backup', join(folder.path, 'missing', 'file')])).error).toContain(
      'cannot be written',
    );
    expect(readdirSync(folder.path)).toEqual([]);
    writeFileSync(file, 'mine');
    expect((await runCli(server, ['backup', file])).error).toContain('already exists');
    expect(readFileSync(file, 'utf8')).toBe('mine');
  });
});

describe('an open backup', () => {
  it('keeps the bodies of consumed messages until it expires', async () => {
    const clock = new ManualClock();
    const journal = new MemoryJournal({ extentBytes: 4096 });
    const server = await start({ journal, clock });
    const broker = server.broker as OpenBroker;
    for (let i = 0; i < 20; i++) await send(server, 'x'.repeat(1000));
    const [oldest] = journal.extents();
    const { id } = (await (await call(server, 'POST', 'backups')).json()) as { id: string };
    await broker.purge(ORDERS, { ready: true, delayed: true, inFlight: true });
    const checkpoint = async (): Promise<void> => {
      await broker.checkpoint();
      await broker.flush();
    };
    await checkpoint();
    clock.advance(BACKUP_IDLE_MS - 1);
    expect((await call(server, 'PUT', `backups/${id}`)).status).toBe(204);
    clock.advance(BACKUP_IDLE_MS - 1);
    await checkpoint();
    expect(journal.extents()).toContain(oldest);

    clock.advance(1);
    await checkpoint();
    expect(journal.extents()).not.toContain(oldest);
    expect((await call(server, 'PUT', `backups/${id}`)).status).toBe(404);
  });

  it('is one of at most two, and refuses ranges that are too large or not its own', async () => {
    const server = await start();
    const { id } = (await (await call(server, 'POST', 'backups')).json()) as { id: string };
    expect((await call(server, 'POST', 'backups')).status).toBe(201);
    expect(await (await call(server, 'POST', 'backups')).json()).toMatchObject({
      message: expect.stringContaining('2 backups are running'),
    });
    for (const range of [
      [0, 2 ** 21],
      [2 ** 40, 1],
      [-1, 1],
    ]) {
      const read = { node: 'local', partition: 0, of: 'bodies', ranges: [range] };
      expect((await call(server, 'POST', `backups/${id}/read`, read)).status).toBe(400);
    }
  });
});
