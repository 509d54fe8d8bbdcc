import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { javaTools, withClient, type ClientProcess } from '../harness/client-process.ts';
import { processSeconds } from '../harness/cpu.ts';
import { GENERATOR_CORE } from '../harness/process.ts';
import { phaseBetween, readUsage, together, type Phase } from '../load/job.ts';
import { USER } from '../production/shape.ts';
import { certificateFiles } from '../server/certificate.ts';
import { kafkaFlags, PLAIN_LOGIN } from '../server/kafka.ts';
import type { Server } from '../server/server.ts';
import { addressOf, createTopic, kafkaPortOf, storedRecords } from './light-client.ts';
import { consumedPerSecond, producedPerSecond } from './tools-output.ts';

/** For each server. The JVM of Kafka's tools compiles on the core that it runs on. */
export const WARM_UP_SECONDS = 20;
const PARTITIONS = 3;
/** This share of the records is not timed, because the producer connects and fills its buffer meanwhile. */
const WARM_UP_SHARE = 0.1;
const SILENCE_MS_MAX = 60_000;

export interface Load {
  readonly records: number;
  readonly recordBytes: number;
  readonly compression: 'none' | 'lz4';
  readonly partitions?: number;
  readonly topicSettings?: Readonly<Record<string, string>>;
}

/** Runs a JVM for Kafka's tools during `work`. */
export function withTools<T>(work: (tools: ClientProcess) => Promise<T>): Promise<T> {
  return withClient({ ...javaTools(['-Xmx512m', ...kafkaFlags()]), core: GENERATOR_CORE }, work);
}

/** Fills a new topic with ProducerPerformance. Throws unless the topic then has exactly those records. */
export async function produce(
  tools: ClientProcess,
  server: Server,
  topic: string,
  load: Load,
): Promise<Phase> {
  const { records, recordBytes, compression, partitions = PARTITIONS, topicSettings } = load;
  const port = kafkaPortOf(server);
  await createTopic(port, topic, partitions, topicSettings);
  const { output, whole } = await runTool(tools, server, records, [
    'ProducerPerformance',
    ...['--topic', topic, '--record-size', String(recordBytes), '--throughput', '-1'],
    ...['--warmup-records', String(Math.floor(records * WARM_UP_SHARE))],
    ...['--command-property', 'acks=all', `compression.type=${compression}`],
  ]);
  // The tool also ends with a summary and the code 0 when sends have failed.
  const stored = await storedRecords(port, topic);
  if (stored !== records) throw new Error(`${String(stored)} of ${String(records)} records were stored`);
  return atRate(whole, producedPerSecond(output));
}

/**
 * Reads a whole topic with ConsumerPerformance, in one new group after another, until `seconds` have passed. A topic that took
 * seconds to read once would not fit in the page cache. Throws unless each group gets all records.
 */
export async function consume(
  tools: ClientProcess,
  server: Server,
  topic: string,
  { records, seconds }: { readonly records: number; readonly seconds: number },
): Promise<Phase> {
  const passes: Phase[] = [];
  let fetchSeconds = 0;
  while (fetchSeconds < seconds) {
    const group = `${topic}-${String(passes.length)}`;
    const flags = ['--topic', topic, '--group', group, '--timeout', String(SILENCE_MS_MAX)];
    const { output, whole } = await runTool(tools, server, records, ['ConsumerPerformance', ...flags]);
    passes.push(whole);
    fetchSeconds += records / consumedPerSecond(output, records);
  }
  return atRate(together(passes), (records * passes.length) / fetchSeconds);
}

/** Reads a whole topic in the share group of its name with ShareConsumerPerformance. Throws unless exactly `records` arrive. */
export async function consumeShared(
  tools: ClientProcess,
  server: Server,
  topic: string,
  { records, members }: { readonly records: number; readonly members: number },
): Promise<Phase> {
  const { output, whole } = await runTool(tools, server, records, [
    'ShareConsumerPerformance',
    ...[
      '--topic',
      topic,
      '--group',
      topic,
      '--timeout',
      String(SILENCE_MS_MAX),
      '--threads',
      String(members),
    ],
  ]);
  return atRate(whole, consumedPerSecond(output, records, 'nMsg.sec'));
}

async function runTool(
  tools: ClientProcess,
  server: Server,
  records: number,
  [tool, ...flags]: readonly string[],
) {
  const port = kafkaPortOf(server);
  const command = [
    `org.apache.kafka.tools.${tool!}`,
    ...['--bootstrap-server', addressOf(port)],
    ...(typeof port === 'number' ? [] : ['--command-config', writeLoginSettings()]),
    ...['--num-records', String(records), ...flags],
  ];
  const before = readUsage([server.pid], processSeconds(tools.pid));
  const output = (await tools.ask(command.join('\t'))).join('\n');
  const whole = phaseBetween(tool!, records, before, readUsage([server.pid], processSeconds(tools.pid)));
  return { output, whole };
}

/** Returns the path of the file, which is deleted with the certificate. */
function writeLoginSettings(): string {
  const { authority } = certificateFiles();
  const file = join(dirname(authority), 'kafka-client.properties');
  const lines = [
    'security.protocol=SASL_SSL',
    'ssl.truststore.type=PEM',
    `ssl.truststore.location=${authority}`,
    'sasl.mechanism=PLAIN',
    `sasl.jaas.config=${PLAIN_LOGIN} required username="${USER.name}" password="${USER.password}";`,
  ];
  writeFileSync(file, lines.join('\n'));
  return file;
}

/** The tools leave their own start out of the rate. The server's CPU time for each record stays that of the whole run. */
function atRate(whole: Phase, perSecond: number): Phase {
  return { ...whole, perSecond, serverCores: (whole.serverCores * perSecond) / whole.perSecond };
}
