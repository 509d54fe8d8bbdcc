import { advantage, hasFailed, type Row } from './report.ts';

interface HeadlineRow extends Pick<Row, 'id' | 'measure' | 'against'> {
  /** The row's title in the README, if it is shown there. */
  readonly readme?: string;
}

/** The rows of one id against one peer: each has its title, and perhaps another for the README. */
function rowsOf(
  id: string,
  against: string,
  ...titles: readonly (readonly [string, string?])[]
): HeadlineRow[] {
  return titles.map(([measure, readme]) => ({
    id,
    against,
    measure,
    ...(readme !== undefined && { readme }),
  }));
}

/** The rows that open the performance page, in their order. Where the client limits both rates, the server's CPU time comes first. */
export const HEADLINE_ROWS: readonly HeadlineRow[] = [
  ...rowsOf(
    'production-amqp',
    'rabbitmq',
    ['AMQP with TLS, 1,000 clients, rate', 'AMQP with TLS, logins and 1,000 clients'],
    ['AMQP with TLS, 1,000 clients, server CPU time'],
    ['AMQP with TLS, 1,000 clients, p99 latency at 500 msg/s'],
    ['AMQP with TLS, 1,000 clients, peak memory'],
    ['AMQP with TLS, 1,000 clients, time to let all clients in'],
  ),
  ...rowsOf(
    'real-perftest',
    'rabbitmq',
    ['PerfTest durable, rate', 'AMQP with confirms (PerfTest)'],
    ['PerfTest durable, p99 latency'],
    ['PerfTest durable, peak memory'],
  ),
  ...rowsOf('real-unpinned', 'rabbitmq', ['PerfTest durable on all cores, rate']),
  ...rowsOf('amqp-both', 'rabbitmq', ['AMQP publish with confirms while consuming']),
  ...rowsOf(
    'kafka-rates',
    'kafka',
    ["Kafka's producer, 1 KiB, server CPU time"],
    ["Kafka's producer, 1 KiB, rate", 'Kafka, producing (Java client)'],
    ["Kafka's consumer, 1 KiB, server CPU time"],
    ["Kafka's consumer, 1 KiB, rate", 'Kafka, consuming (Java client)'],
  ),
  ...rowsOf(
    'real-aws-sdk',
    'fauxqs',
    ['AWS SDK, send, server CPU time', 'SQS, CPU time of a send (AWS SDK)'],
    ['AWS SDK, send, rate'],
    ['AWS SDK, send to `dev`, server CPU time'],
  ),
  ...rowsOf(
    'real-aws-sdk',
    'elasticmq',
    ['AWS SDK, receive and delete in tens, server CPU time'],
    ['AWS SDK, receive and delete in tens, rate'],
  ),
  ...rowsOf('real-first-aws-sdk', 'fauxqs', ['AWS SDK, the first 2,000 sends to `dev`, server CPU time']),
  ...rowsOf(
    'real-pubsub-client',
    'emulator',
    ["Google's Node client, publish, server CPU time", 'Pub/Sub, CPU time of a publish (Node client)'],
    ["Google's Node client, publish, rate"],
    ["Google's Node client, subscribe, rate", 'Pub/Sub, receiving (Node client)'],
  ),
  ...rowsOf(
    'real-first-pubsub-client',
    'emulator',
    ["Google's Node client, the first 12,000 publishes to `dev`, server CPU time"],
    ["Google's Node client, the first 12,000 deliveries from `dev`, server CPU time"],
  ),
  ...rowsOf('cluster-amqplib', 'rabbitmq', [
    'Three hosts, amqplib, six queues with 100 unconfirmed messages each',
    'Three hosts, AMQP with confirms (amqplib)',
  ]),
  ...rowsOf('cluster-confirm', 'rabbitmq', [
    'Three hosts, amqplib, one confirmed publish at a time, p50 latency',
    'Three hosts, p50 latency of one confirm',
  ]),
  ...rowsOf('kafka-start', 'kafka', [
    'Launch to the first record of a Kafka group',
    'Launch to the first Kafka record',
  ]),
  ...rowsOf('start', 'fauxqs', ['Start time, `dev`', 'Launch to the first SQS answer']),
];

export function headlineRowOf({ id, measure, against }: Row): HeadlineRow | undefined {
  return HEADLINE_ROWS.find((one) => one.id === id && one.measure === measure && one.against === against);
}

/** Picks the headline rows from a run. One that lacks a figure, or whose load lost messages, is marked as failed. */
export function headlineTable(rows: readonly Row[]): Row[] {
  return HEADLINE_ROWS.map((wanted) => {
    const { id, measure, against } = wanted;
    const row = rows.find((one) => headlineRowOf(one) === wanted);
    if (row !== undefined && advantage(row) !== undefined && !hasFailed(row))
      return { ...row, target: undefined };
    const reason = (row ?? rows.find((one) => one.id === id))?.note ?? 'not measured';
    return { id, measure, against, unit: '', ours: undefined, other: undefined, note: `FAILED: ${reason}` };
  });
}
