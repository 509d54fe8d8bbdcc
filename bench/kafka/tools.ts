import { once } from 'node:events';
import { processSeconds } from '../harness/cpu.js';
import { Child, GENERATOR_CORE } from '../harness/process.js';
import { kafkaClass } from '../server/kafka.js';
import type { Server } from '../server/server.js';
import { createTopic, storedRecords } from './light-client.js';
import { consumedPerSecond, producedPerSecond } from './tools-output.js';

const PARTITIONS = 3;
/** This share of the records is not timed, because the producer's JVM compiles on the core that it runs on. */
const WARM_UP_SHARE = 0.4;
const RUN_SECONDS_MAX = 600;
const SILENCE_MS_MAX = 60_000;
const CPU_SAMPLE_MS = 100;
/** The output is parsed, so it must not depend on the locale. */
const TOOL_FLAGS = ['-Xmx512m', '-Duser.language=en', '-Duser.country=US'];

export interface Load {
  readonly records: number;
  readonly recordBytes: number;
  readonly compression: 'none' | 'lz4';
  readonly topicSettings?: Readonly<Record<string, string>>;
}

export interface ToolRun {
  readonly perSecond: number;
  /** The server's CPU time for each record, which depends little on what else runs on the machine. */
  readonly serverMicros: number;
  /** The share of its core that the tool used, from its start to its end. */
  readonly clientCores: number;
}

/** Fills a new topic with ProducerPerformance. Throws unless the topic then has exactly those records. */
export async function produce(server: Server, topic: string, load: Load): Promise<ToolRun> {
  const { records, recordBytes, compression, topicSettings } = load;
  const port = server.ports['kafka'] ?? 0;
  await createTopic(port, topic, PARTITIONS, topicSettings);
  const { output, ...usage } = await runTool(server, 'ProducerPerformance', records, [
    ...['--topic', topic, '--record-size', String(recordBytes), '--throughput', '-1'],
    ...['--warmup-records', String(Math.floor(records * WARM_UP_SHARE))],
    ...['--command-property', 'acks=all', `compression.type=${compression}`],
  ]);
  // The tool also ends with a summary and the code 0 when sends have failed.
  const stored = await storedRecords(port, topic);
  if (stored !== records) throw new Error(`${String(stored)} of ${String(records)} records were stored`);
  return { perSecond: producedPerSecond(output), ...usage };
}

/** Reads a whole topic in a new group with ConsumerPerformance. Throws unless all records arrive. */
export async function consume(server: Server, topic: string, { records }: Load): Promise<ToolRun> {
  const flags = ['--topic', topic, '--group', topic, '--timeout', String(SILENCE_MS_MAX)];
  const { output, ...usage } = await runTool(server, 'ConsumerPerformance', records, flags);
  return { perSecond: consumedPerSecond(output, records), ...usage };
}

async function runTool(server: Server, tool: string, records: number, flags: readonly string[]) {
  const serverSecondsBefore = processSeconds(server.pid);
  const child = new Child({
    command: 'java',
    args: [
      ...TOOL_FLAGS,
      ...kafkaClass(`org.apache.kafka.tools.${tool}`),
      ...['--bootstrap-server', `127.0.0.1:${String(server.ports['kafka'])}`],
      ...['--num-records', String(records), ...flags],
    ],
    core: GENERATOR_CORE,
  });
  let clientSeconds = 0;
  const sampler = setInterval(
    () => (clientSeconds = Math.max(clientSeconds, processSeconds(child.pid))),
    CPU_SAMPLE_MS,
  );
  const limit = setTimeout(() => child.kill(), RUN_SECONDS_MAX * 1000);
  try {
    const [code, signal] = (await once(child.process, 'close')) as [number | null, string | null];
    if (code !== 0)
      throw new Error(`${tool} exited with ${String(code ?? signal)}: ${child.output.slice(-300)}`);
    return {
      output: child.output,
      serverMicros: ((processSeconds(server.pid) - serverSecondsBefore) / records) * 1e6,
      clientCores: (clientSeconds * 1000) / (performance.now() - child.launchedAt),
    };
  } finally {
    clearInterval(sampler);
    clearTimeout(limit);
  }
}
