import { compare, type Side } from '../harness/comparison.ts';
import { contendersOf, wanted } from '../harness/contenders.ts';
import { residentMiB } from '../harness/cpu.ts';
import { timedRun } from '../harness/figures.ts';
import type { BenchOptions } from '../harness/options.ts';
import { productMain } from '../harness/paths.ts';
import { freePort, listening } from '../harness/process.ts';
import { BASELINE, type Measurement, type Row } from '../harness/report.ts';
import type { Run } from '../load/job.ts';
import type { RealMeasure } from '../real/measures.ts';
import { kafka, kafkaLaunch } from '../server/kafka.ts';
import { KAFKA_SETTINGS, polymqKafka, polymqLaunch, SERVE_ALL } from '../server/polymq.ts';
import { launch, type Contender } from '../server/server.ts';
import { firstRecordConsumedAt } from './light-client.ts';
import { measureRates, PLAIN, SMALL_LZ4, WITH_TLS } from './rates.ts';
import { measureShareGroup } from './share.ts';
import { produce, withTools } from './tools.ts';
import { idleFetchMs } from './idle-consumer.ts';

const START_RATIO_MAX = 0.1;
const STORED = { records: 10_000_000, recordBytes: 100, compression: 'none' } as const;

/** Comparisons with Apache Kafka. */
export const KAFKA_MEASURES: readonly RealMeasure[] = [
  { id: 'kafka-rates', slow: true, run: (id, options) => measureRates(id, PLAIN, options) },
  { id: 'kafka-tls', slow: true, run: (id, options) => measureRates(id, WITH_TLS, options) },
  { id: 'kafka-lz4', slow: true, run: (id, options) => measureRates(id, SMALL_LZ4, options) },
  { id: 'kafka-share', slow: true, run: measureShareGroup },
  { id: 'kafka-start', slow: true, run: measureFirstRecord },
  { id: 'kafka-memory', slow: true, run: measureStoredMemory },
  { id: 'kafka-idle', slow: true, run: measureIdleConsumer },
];

function bothServers(options: BenchOptions): Contender[] {
  return wanted(kafka, options) ? [polymqKafka, kafka] : [polymqKafka];
}

/** `figures` has Polymq's, and then Kafka's if it took part. */
function comparison([ours, other]: readonly number[], ratioMax: number) {
  const target: Row['target'] = other === undefined ? undefined : { kind: 'at-most', value: ratioMax };
  return { ours, other, target, against: other === undefined ? '' : kafka.name };
}

function measureFirstRecord(id: string, options: BenchOptions): Promise<Measurement> {
  const sides = contendersOf(polymqKafka, [kafka], options).map((contender): Side => {
    const main = productMain(contender.name === BASELINE ? options.baseline : undefined);
    const takeTurn = async (): Promise<Run> => timedRun('start', await timeFirstRecord(contender, main));
    return { name: contender.name, warmUpSeconds: 0, takeTurn };
  });
  const measure = 'Launch to the first record of a Kafka group';
  const columns = [{ measure, phase: 0, figure: 'time', against: { kafka: START_RATIO_MAX } } as const];
  return compare({ id, columns, sides }, options);
}

async function timeFirstRecord(contender: Contender, main: string): Promise<number> {
  const port = await freePort();
  const usual =
    contender === kafka
      ? await kafkaLaunch(port)
      : polymqLaunch(main, SERVE_ALL, { ...KAFKA_SETTINGS, CONNECTORS_KAFKA_PORT: String(port) });
  let ms = Number.NaN;
  const server = await launch({
    ...usual,
    ready: async (child) => {
      await listening(port, child);
      ms = (await firstRecordConsumedAt(port)) - child.launchedAt;
      return { kafka: port };
    },
  });
  await server.stop();
  return ms;
}

/** Resident memory right after a new server has stored the records. It leaves out the page cache, which both use. */
async function measureStoredMemory(id: string, options: BenchOptions) {
  const records = Math.ceil(STORED.records * options.scale);
  const mebibytes: number[] = [];
  for (const contender of bothServers(options)) {
    const server = await contender.start();
    try {
      await withTools((tools) => produce(tools, server, 'stored', { ...STORED, records }));
      mebibytes.push(residentMiB(server.pid));
    } finally {
      await server.stop();
    }
  }
  const measure = `Memory with ${records.toLocaleString('en-US')} Kafka records stored`;
  const row: Row = { id, measure, unit: 'MiB', ...comparison(mebibytes, 1) };
  return { rows: [row], details: { records, mebibytes } };
}

async function measureIdleConsumer(id: string, options: BenchOptions) {
  const timesMs: number[] = [];
  for (const contender of bothServers(options)) {
    const server = await contender.start();
    timesMs.push(await idleFetchMs(server).finally(() => server.stop()));
  }
  const measure = 'CPU time for an empty Fetch of 3,000 Kafka partitions';
  const row: Row = { id, measure, unit: 'ms', ...comparison(timesMs, 2) };
  return { rows: [row], details: { timesMs } };
}
