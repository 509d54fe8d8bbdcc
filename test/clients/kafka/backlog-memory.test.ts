import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Holder } from '../../../src/base/memory/holder.ts';
import { Loan } from '../../../src/base/memory/loan.ts';
import { startServer } from '../../support/broker/server.ts';
import { warningLog } from '../../support/cluster/nats-node.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import type { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { autoCreate, batchOf, fetchFrom, produce, wireOf } from './kafka-server.ts';

const MIB = 2 ** 20;
const BATCH_BYTES = 16 * 1024;
const BATCHES = 14 * (MIB / BATCH_BYTES);
const TOPICS = ['left', 'right'];

const valueOf = (topic: string, offset: number): string => `<${topic} ${offset}>`.padEnd(BATCH_BYTES, topic);
const isIntact = (topic: string, values: readonly string[]): boolean =>
  values.every((one) => one === `${parseInt(one)}:${valueOf(topic, parseInt(one))}`);

async function start(folder: string) {
  const server = await startServer({ connectors: ['kafka'], folder, alone: true, log: warningLog() });
  onTestFinished(() => server.stop(0));
  return server;
}

/** The folder of a stopped store, in which the batches of two topics alternate. */
async function filledStore(): Promise<string> {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const store = join(folder.path, 'store');
  const server = await start(store);
  const wire = await wireOf(server);
  for (const topic of TOPICS) await autoCreate(wire, topic);
  const offsets = Array.from({ length: BATCHES }, (_, offset) => offset);
  await Promise.all(
    offsets.flatMap((offset) => TOPICS.map((one) => produce(wire, one, batchOf([valueOf(one, offset)])))),
  );
  await server.stop();
  return store;
}

async function drain(wire: KafkaWireClient, topic: string): Promise<string[]> {
  const values: string[] = [];
  for (let offset = 0; offset < BATCHES; offset = parseInt(values.at(-1)!) + 1)
    values.push(...(await fetchFrom(wire, topic, offset)).values);
  return values;
}

function spyOn<T extends object>(prototype: T, method: keyof T) {
  const spy = vi.spyOn(prototype as Record<string, () => unknown>, method as string);
  onTestFinished(() => spy.mockRestore());
  return spy;
}

describe("a Kafka backlog that is sent from the journal's buffers", () => {
  it('stays intact and charged while a slow consumer waits and others turn the cache over', async () => {
    const server = await start(await filledStore());
    const [slow, fast] = [await wireOf(server), await wireOf(server)];
    const measurements = spyOn(Holder.prototype, 'measureOutput');
    slow.socket.pause();
    const waiting = fetchFrom(slow, 'left', 0, { partitionMaxBytes: 10 * MIB });
    // The response has 10 MiB, and keeps as much of the other topic in memory.
    const findHolder = () =>
      (measurements.mock.contexts as Holder[]).find((one) => one.outputBytes > 19 * MIB);
    const holder = await vi.waitUntil(findHolder, 30_000);
    measurements.mockRestore();

    for (const topic of TOPICS) {
      const values = await drain(fast, topic);
      expect([values.length, isIntact(topic, values)]).toEqual([BATCHES, true]);
    }
    slow.socket.resume();
    const { values } = await waiting;
    expect(values.length).toBeGreaterThan(600);
    expect(isIntact('left', values)).toBe(true);
    await expect.poll(() => holder.outputBytes).toBe(0);
  });

  it('leaves out a batch that is damaged on the disk', async () => {
    const store = await filledStore();
    const files = readdirSync(store).filter((name) => name.startsWith('segment'));
    const file = files
      .map((name) => join(store, name))
      .find((one) => readFileSync(one).includes('<left 100>'))!;
    const content = readFileSync(file);
    content[content.indexOf('<left 100>') + 5000]! ^= 1;
    writeFileSync(file, content);
    const server = await start(store);
    const loans = spyOn(Loan.prototype, 'add');

    const values = await drain(await wireOf(server), 'left');
    expect(values.map((one) => parseInt(one))).not.toContain(100);
    expect([values.length, isIntact('left', values)]).toEqual([BATCHES - 1, true]);
    expect(loans.mock.calls.length).toBeGreaterThan(BATCHES / 2);
  });
});
