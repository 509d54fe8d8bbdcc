import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { startServer } from '../../support/broker/server.ts';
import { runStoreCommand } from '../../support/broker/store-command.ts';
import { warningLog } from '../../support/cluster/nats-node.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { newWriter } from '../../support/kafka/stored-state.ts';
import { autoCreate, batchOf, connected, fetchFrom, kafkaOf, produce, wireOf } from './kafka-server.ts';

/** The start of a stored abort marker with the offset 2: the batch tag, the kind, the offset and the count. */
const ABORT_MARKER = Buffer.from([0x80, 3, 2, 1]);

async function start(folder: string, log = warningLog()): Promise<RunningBroker> {
  const config = { connectors: { kafka: { groupInitialRebalanceDelayMs: 0 } } };
  const server = await startServer({ connectors: ['kafka'], folder, alone: true, config, log });
  onTestFinished(() => server.stop(0));
  return server;
}

/** The folder of a stopped store. Offsets 2 and 4 are markers. */
async function filledStore(): Promise<string> {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const store = join(folder.path, 'store');
  const server = await start(store);
  const wire = await wireOf(server);
  await autoCreate(wire, 'orders');
  await produce(wire, 'orders', batchOf(['the first']));
  const writer = await newWriter(wire, 'writer');
  for (const value of ['aborted', 'committed']) {
    await writer.write(wire, 0, value);
    await writer.end(wire, value === 'committed');
  }
  for (const value of ['the middle', 'the last']) await produce(wire, 'orders', batchOf([value]));
  await server.stop();
  return store;
}

function damage(store: string, bytes: string | Buffer, length = 1): void {
  const files = readdirSync(store)
    .filter((name) => name.startsWith('segment'))
    .map((name) => join(store, name));
  const file = files.find((path) => readFileSync(path).includes(bytes))!;
  const content = readFileSync(file);
  const at = content.indexOf(bytes);
  writeFileSync(file, content.fill(0x55, at, at + length));
}

/** What a `read_committed` consumer gets, up to a new record. */
async function consumed(server: RunningBroker): Promise<string[]> {
  await produce(await wireOf(server), 'orders', batchOf(['new']));
  const seen: string[] = [];
  const consumer = await connected(kafkaOf(server).consumer({ groupId: 'reader', maxWaitTimeInMs: 50 }));
  await consumer.subscribe({ topic: 'orders', fromBeginning: true });
  await consumer.run({
    eachMessage: async ({ message }) => void seen.push(`${message.offset}:${String(message.value)}`),
  });
  await expect.poll(() => seen.at(-1), { timeout: 60_000 }).toMatch(/new$/);
  await consumer.disconnect();
  return seen;
}

describe('damaged bytes in a Kafka partition', () => {
  it('are set aside with their batch, and consumers move on, also past the last batch', async () => {
    const store = await filledStore();
    damage(store, 'the first');
    damage(store, 'the last', 8);
    const log = warningLog();
    const server = await start(store, log);
    // A filler takes the client past the end. Its marker lies before the offset that was asked for.
    expect(await fetchFrom(await wireOf(server), 'orders', 6)).toMatchObject({
      errorCode: 0,
      highWatermark: 7,
      records: [{ offset: 5 }],
    });
    expect(await consumed(server)).toEqual(['3:committed', '5:the middle', '7:new']);
    expect(log.lines.filter((line) => line.includes('kafka.orders'))).toHaveLength(2);
    expect(readdirSync(store).filter((name) => name.startsWith('damaged-'))).toHaveLength(2);
  });

  it("in an abort marker do not hide its producer's next transaction", async () => {
    const store = await filledStore();
    damage(store, ABORT_MARKER);
    expect(await consumed(await start(store))).toEqual([
      '0:the first',
      '3:committed',
      '5:the middle',
      '6:the last',
      '7:new',
    ]);
  });

  it('are left out of an export, which keeps all offsets', async () => {
    const store = await filledStore();
    damage(store, 'the last');
    const [file, imported] = [`${store}.export`, `${store}.imported`];
    expect((await runStoreCommand({ STORE_PATH: store }, 'export', file)).error).toContain('kafka.orders');
    expect(await runStoreCommand({ STORE_PATH: imported }, 'import', file)).toMatchObject({ code: 0 });
    expect(await consumed(await start(imported))).toEqual([
      '0:the first',
      '3:committed',
      '5:the middle',
      '7:new',
    ]);
  });

  it('are dropped by a repair, which keeps the later offsets', async () => {
    const store = await filledStore();
    damage(store, 'the middle', 8);
    expect(await runStoreCommand({}, 'repair', '--apply', store)).toMatchObject({ code: 0 });
    expect(await consumed(await start(store))).toEqual(['0:the first', '3:committed', '6:the last', '7:new']);
  });
});
