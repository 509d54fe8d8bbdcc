import { execFile } from 'node:child_process';
import { readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { processSeconds, residentMiB } from '../harness/cpu.ts';
import type { BenchOptions } from '../harness/options.ts';
import { benchModule, PRODUCT_FLAGS, productMain } from '../harness/paths.ts';
import { Child } from '../harness/process.ts';
import type { Row } from '../harness/report.ts';
import { median } from '../harness/stats.ts';
import { createTopic, storedRecords, whileProducing } from '../kafka/light-client.ts';
import { KAFKA_SETTINGS, polymqLaunch, SERVE_ALL } from '../server/polymq.ts';
import type { Launch } from '../server/server.ts';

type Kind = 'kafka' | 'events';

const LONG_EVENTS = 30_000_000;
const READ_RECORDS = 200_000;
const FILL_SECONDS_MAX = 3_600;
const NAME = 'long';

interface Figures {
  writingMiB: number;
  checkpointKiB: number;
  readonly restartMs: number[];
  readonly restartCpuSeconds: number[];
  readonly restartMiB: number[];
  readonly oldestRates: number[];
  readonly recentRates: number[];
}

/** Compares a long log with one of a tenth of its length. */
export async function measureLongLog(id: string, kind: Kind, options: BenchOptions) {
  const events = Math.ceil(LONG_EVENTS * options.scale);
  const [short, long] = (await measureEach(kind, [Math.ceil(events / 10), events], options.runs)) as [
    Figures,
    Figures,
  ];
  const subject = `${events.toLocaleString('en-US')} ${kind === 'kafka' ? 'Kafka batches' : 'events'}`;
  const row = (what: string, unit: string, pick: (figures: Figures) => number, ratioMax: number): Row => ({
    id,
    measure: `${what}, ${subject}`,
    unit,
    ours: pick(long),
    against: 'a tenth',
    other: pick(short),
    target: { kind: 'at-most', value: ratioMax },
  });
  const rows = [
    row('Memory while writing', 'MiB', ({ writingMiB }) => writingMiB, 1.25),
    row('Memory after a restart', 'MiB', ({ restartMiB }) => median(restartMiB), 1.25),
    row('Restart after SIGKILL', 'ms', ({ restartMs }) => median(restartMs), 1.5),
  ];
  if (kind === 'kafka')
    rows.push({
      id,
      measure: `Reading the oldest records while producing, ${subject}`,
      unit: 'msg/s',
      ours: median(long.oldestRates),
      against: 'recent records',
      other: median(long.recentRates),
      target: { kind: 'at-least', value: 0.5 },
    });
  return { rows, details: { short, long } };
}

/** The stores take turns, so that other load on the machine affects them alike. */
async function measureEach(kind: Kind, sizes: readonly number[], runs: number): Promise<Figures[]> {
  const stores = sizes.map((events) => ({
    events,
    server: polymqLaunch(productMain(), SERVE_ALL, KAFKA_SETTINGS),
  }));
  const all: Figures[] = [];
  try {
    for (const { server, events } of stores) {
      if (kind === 'kafka')
        await untilKilled(server, async (port) => {
          await createTopic(port, NAME, 1);
          await whileProducing(port, NAME, () => Promise.resolve());
        });
      const filled = await fill(join(server.cwd, 'store'), kind, events);
      all.push({
        ...filled,
        restartMs: [],
        restartCpuSeconds: [],
        restartMiB: [],
        oldestRates: [],
        recentRates: [],
      });
    }
    for (let run = 0; run < runs; run++)
      for (const [i, { server, events }] of stores.entries())
        await untilKilled(server, async (port, child) => {
          const figures = all[i] as Figures;
          figures.restartMs.push(performance.now() - child.launchedAt);
          figures.restartCpuSeconds.push(processSeconds(child.pid));
          figures.restartMiB.push(residentMiB(child.pid));
          if (kind === 'kafka') await compareReads(port, events, figures);
        });
    return all;
  } finally {
    for (const { server } of stores) rmSync(server.cwd, { recursive: true, force: true });
  }
}

async function compareReads(port: number, events: number, figures: Figures): Promise<void> {
  if ((await storedRecords(port, NAME)) < events) throw new Error('Records are missing after the restart');
  const records = Math.min(READ_RECORDS, events);
  await whileProducing(port, NAME, async () => {
    await readRate(port, -records, records);
    figures.recentRates.push(await readRate(port, -records, records));
    figures.oldestRates.push(await readRate(port, 0, records));
  });
}

async function untilKilled(
  server: Launch,
  work: (kafkaPort: number, child: Child) => Promise<void>,
): Promise<void> {
  const child = new Child(server);
  try {
    await work((await server.ready(child))['kafka'] ?? 0, child);
  } finally {
    await child.stop('SIGKILL');
  }
}

async function fill(store: string, kind: Kind, events: number) {
  const args = [...PRODUCT_FLAGS, benchModule('logs/fill.ts'), store, kind, NAME, String(events)];
  const child = new Child({ command: process.execPath, args });
  try {
    await child.says(/^filled$/m, FILL_SECONDS_MAX);
    const checkpoint = readdirSync(store)
      .filter((name) => /^checkpoint-\w+$/.test(name))
      .sort()
      .at(-1);
    return {
      writingMiB: residentMiB(child.pid),
      checkpointKiB: statSync(join(store, checkpoint ?? '')).size / 1024,
    };
  } finally {
    await child.stop('SIGKILL');
  }
}

/** A negative offset counts from the end. */
async function readRate(port: number, offset: number, records: number): Promise<number> {
  // With its default queue, librdkafka pauses for a second whenever it is 100,000 records ahead.
  const args = `-C -q -b 127.0.0.1:${port} -t ${NAME} -o ${offset} -c ${records} -f . -X queued.min.messages=1000000`;
  const began = performance.now();
  const { stdout } = await promisify(execFile)('kcat', args.split(' '));
  if (stdout.length !== records) throw new Error(`kcat read ${stdout.length} of ${records} records`);
  return (records * 1000) / (performance.now() - began);
}
