import { spawnSync } from 'node:child_process';
import { BODY_BYTES } from '../client/body.js';
import type { BenchOptions } from '../harness/options.js';
import { productMain, REPOSITORY } from '../harness/paths.js';
import { withSpareCoreForCompiler } from '../harness/process.js';
import { BASELINE, type Row } from '../harness/report.js';
import { median } from '../harness/stats.js';
import { BASELINE_RATIO_MIN } from '../harness/wires.js';
import { polymqKafka } from '../server/polymq.js';
import type { Server } from '../server/server.js';
import { contendersOf } from './servers.js';
import { consume, produce, type Load, type ToolRun } from './tools.js';

export interface Workload {
  readonly title: string;
  readonly load: Load;
  /** The targets for Polymq's rates divided by Kafka's. */
  readonly producedAtLeast: number;
  readonly consumedAtLeast: number;
  /** A further comparison, with a topic that Kafka syncs after every batch. It is slow, and so has fewer records. */
  readonly synced?: { readonly records: number; readonly producedAtLeast: number };
}

export const PLAIN: Workload = {
  title: '1 KiB',
  load: { records: 400_000, recordBytes: BODY_BYTES, compression: 'none' },
  producedAtLeast: 1,
  consumedAtLeast: 1,
  synced: { records: 100_000, producedAtLeast: 3 },
};

export const SMALL_LZ4: Workload = {
  title: '100 bytes with lz4',
  load: { records: 2_000_000, recordBytes: 100, compression: 'lz4' },
  producedAtLeast: 0.5,
  consumedAtLeast: 0.5,
};

/** A server with a kind of topic, and its timed runs. */
interface Side {
  readonly name: string;
  readonly server: Server;
  readonly load: Load;
  readonly produced: ToolRun[];
  /** Undefined if the topic is only written. */
  readonly consumed?: ToolRun[];
}

/** Compares the rates of Kafka's own tools. Each server has an untimed round, and then the servers take turns. */
export async function measureRates(id: string, workload: Workload, options: BenchOptions) {
  const scaled = (records: number): Load => ({
    ...workload.load,
    records: Math.ceil(records * options.scale),
  });
  const load = scaled(workload.load.records);
  const sides: Side[] = [];
  const contenders = contendersOf(options);
  const { baseline } = options;
  if (baseline !== undefined)
    contenders.push({
      ...polymqKafka,
      name: BASELINE,
      start: () => polymqKafka.start(productMain(baseline)),
    });
  try {
    for (const contender of contenders) {
      const server = await contender.start();
      sides.push({ name: contender.name, server, load, produced: [], consumed: [] });
      await withSpareCoreForCompiler(server.pid, async () => {
        await produce(server, 'warm-up', load);
        await consume(server, 'warm-up', load);
      });
    }
    const kafka = sides.find(({ name }) => name === 'kafka');
    if (kafka !== undefined && workload.synced !== undefined && !options.headline) {
      const synced = { ...scaled(workload.synced.records), topicSettings: { 'flush.messages': '1' } };
      sides.push({ name: 'kafka-sync', server: kafka.server, load: synced, produced: [] });
    }
    for (let run = 0; run < options.runs; run++) for (const side of sides) await takeTurn(side, run);
  } finally {
    for (const { server } of sides) await server.stop();
  }
  const details = sides.map(({ name, load: { records }, produced, consumed }) => ({
    name,
    records,
    produced,
    consumed,
  }));
  return { rows: rowsOf(id, workload, sides), details };
}

async function takeTurn({ name, server, load, produced, consumed }: Side, run: number): Promise<void> {
  // Otherwise what Kafka has left unsynced would be written during the next server's turn.
  spawnSync('sync', ['--file-system', REPOSITORY]);
  const topic = `${name}-${String(run)}`;
  produced.push(await produce(server, topic, load));
  consumed?.push(await consume(server, topic, load));
}

function rowsOf(id: string, workload: Workload, [ours, ...others]: readonly Side[]): Row[] {
  const [unsynced, synced, baseline] = ['kafka', 'kafka-sync', BASELINE].map((wanted) =>
    others.find(({ name }) => name === wanted),
  );
  const row = (phase: 'produced' | 'consumed', theirs: Side | undefined, atLeast: number): Row => {
    const figure = (side: Side | undefined, name: keyof ToolRun): number | undefined =>
      side && median((side[phase] ?? []).map((run) => run[name]));
    const measure = `Kafka's ${phase === 'produced' ? 'producer' : 'consumer'}, ${workload.title}`;
    const notes = [ours, theirs].flatMap((side) =>
      side === undefined
        ? []
        : `${side.name}, ${measure}: exact, server ${String(figure(side, 'serverMicros')?.toFixed(2))} µs a record, ` +
          `client ${String(figure(side, 'clientCores')?.toFixed(2))} cores`,
    );
    return {
      id,
      measure,
      unit: 'msg/s',
      ours: figure(ours, 'perSecond'),
      against: theirs?.name ?? '',
      other: figure(theirs, 'perSecond'),
      cpuMicros: { ours: figure(ours, 'serverMicros'), other: figure(theirs, 'serverMicros') },
      target: theirs && { kind: 'at-least', value: atLeast },
      note: notes.join('; '),
    };
  };
  return [
    row('produced', unsynced, workload.producedAtLeast),
    ...(synced && workload.synced ? [row('produced', synced, workload.synced.producedAtLeast)] : []),
    row('consumed', unsynced, workload.consumedAtLeast),
    ...(baseline
      ? (['produced', 'consumed'] as const).map((phase) => row(phase, baseline, BASELINE_RATIO_MIN))
      : []),
  ];
}
