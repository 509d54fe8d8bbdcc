// Measures the CPU time of a broker whose schedules are not due. See "Idle schedules" in bench/README.md.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { createSchedules } from './aws.ts';
import { BrokerProcess } from './broker-process.ts';
import { Client } from './client.ts';

/** The garbage collector and the compiler keep working for a while after a load. */
const SETTLE_MS = 30_000;

const { values } = parseArgs({
  options: { schedules: { type: 'string', default: '100000' }, seconds: { type: 'string', default: '20' } },
});
const [count, seconds] = [Number(values.schedules), Number(values.seconds)];
if (!Number.isInteger(count) || count < 1 || !(seconds > 0)) {
  console.error('--schedules needs a positive whole number, and --seconds a positive number.');
  process.exit(2);
}

const folder = mkdtempSync(join(tmpdir(), 'polymq-schedules-'));
const broker = new BrokerProcess();

async function printIdleCost(schedules: number): Promise<void> {
  await sleep(SETTLE_MS);
  const before = await broker.ask();
  await sleep(seconds * 1000);
  const cpuMs = (await broker.ask()).cpuMs - before.cpuMs;
  console.log(`${schedules} schedules: ${(cpuMs / seconds).toFixed(2)} ms of CPU time a second`);
}

try {
  const { ports } = await broker.ask({ open: folder });
  await printIdleCost(0);
  const client = new Client(ports);
  await createSchedules(client, count);
  client.close();
  await printIdleCost(count);
} finally {
  await broker.stop();
  rmSync(folder, { recursive: true, force: true });
}
