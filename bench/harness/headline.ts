import { advantage, type Row } from './report.js';

interface HeadlineRow extends Pick<Row, 'id' | 'measure' | 'against'> {
  /** The row's title in the README, if it is shown there. */
  readonly readme?: string;
}

/** The rows that open the performance page, in their order. `--headline` measures exactly these. */
export const HEADLINE_ROWS: readonly HeadlineRow[] = [
  {
    id: 'real-perftest',
    measure: 'PerfTest durable, rate',
    against: 'rabbitmq',
    readme: 'AMQP with confirms (PerfTest)',
  },
  { id: 'real-perftest', measure: 'PerfTest durable, p99 latency', against: 'rabbitmq' },
  { id: 'real-perftest', measure: 'PerfTest durable, peak memory', against: 'rabbitmq' },
  {
    id: 'kafka-rates',
    measure: "Kafka's producer, 1 KiB",
    against: 'kafka',
    readme: 'Kafka, producing (Java client)',
  },
  {
    id: 'kafka-rates',
    measure: "Kafka's consumer, 1 KiB",
    against: 'kafka',
    readme: 'Kafka, consuming (Java client)',
  },
  { id: 'real-aws-sdk', measure: 'AWS SDK, send', against: 'fauxqs', readme: 'SQS, single sends (AWS SDK)' },
  { id: 'real-aws-sdk', measure: 'AWS SDK, receive and delete in tens', against: 'elasticmq' },
  {
    id: 'real-pubsub-client',
    measure: "Google's Node client, publish",
    against: 'emulator',
    readme: 'Pub/Sub, publishing (Node client)',
  },
  {
    id: 'real-pubsub-client',
    measure: "Google's Node client, subscribe",
    against: 'emulator',
    readme: 'Pub/Sub, receiving (Node client)',
  },
  { id: 'amqp-both', measure: 'AMQP publish with confirms while consuming', against: 'rabbitmq' },
  {
    id: 'kafka-start',
    measure: 'Launch to the first record of a Kafka group',
    against: 'kafka',
    readme: 'Launch to the first Kafka record',
  },
  { id: 'start', measure: 'Start time, `dev`', against: 'fauxqs', readme: 'Launch to the first SQS answer' },
];

export function headlineRowOf({ id, measure, against }: Row): HeadlineRow | undefined {
  return HEADLINE_ROWS.find((one) => one.id === id && one.measure === measure && one.against === against);
}

/** Picks the headline rows from a run. One that lacks a figure, or whose load lost messages, is marked as failed. */
export function headlineTable(rows: readonly Row[]): Row[] {
  return HEADLINE_ROWS.map((wanted) => {
    const { id, measure, against } = wanted;
    const row = rows.find((one) => headlineRowOf(one) === wanted);
    if (row !== undefined && advantage(row) !== undefined && !/LOST [1-9]/.test(row.note ?? ''))
      return { ...row, target: undefined };
    const reason = (row ?? rows.find((one) => one.id === id))?.note ?? 'not measured';
    return { id, measure, against, unit: '', ours: undefined, other: undefined, note: `FAILED: ${reason}` };
  });
}
