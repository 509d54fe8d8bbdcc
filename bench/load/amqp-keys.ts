import { publishTemplate } from '../client/amqp-frames.ts';
import { bodyText } from '../client/body.ts';
import { Ledger } from '../client/ledger.ts';
import { Exercise } from './amqp-exercise.ts';
import { phase, type Run, type RunContext } from './job.ts';

const KEYS = 100_000;
const EXCHANGE = 'amq.fanout';
const FILL_SECONDS_MAX = 60;

const keyOf = (sequence: number): string => `key-${String(sequence % KEYS).padStart(5, '0')}`;

/** Takes the routing keys in turn. It drains a backlog that has every key, and then publishes while it consumes. */
export async function amqpKeys(
  { job, label }: RunContext,
  queueArguments: Readonly<Record<string, string>>,
): Promise<Run> {
  const queue = `bench-${label}`;
  const ledger = new Ledger();
  const template = publishTemplate(keyOf(0), bodyText(), { exchange: EXCHANGE });
  const keyAt = template.frames.indexOf(keyOf(0));
  const exercise = await Exercise.open({
    port: job.port,
    ledger,
    queues: [queue],
    queueArguments,
    confirms: true,
    template(sequence) {
      template.frames.write(keyOf(sequence), keyAt, 'latin1');
      return template;
    },
    declare: async (publisher) => publisher.bindQueue(queue, EXCHANGE, ''),
  });
  await exercise.publishFor(FILL_SECONDS_MAX, KEYS);
  const backlog = await phase('consume ack', job, async () => {
    await exercise.consume();
    await exercise.received(job.drainSecondsMax);
    return ledger.received;
  });
  const drained = ledger.received;
  const both = await phase('publish confirm + consume ack', job, async () => {
    await exercise.publishFor(job.seconds, Number.POSITIVE_INFINITY);
    await exercise.received(job.drainSecondsMax);
    return ledger.received - drained;
  });
  return { phases: [backlog, both], ...(await exercise.finish()) };
}
