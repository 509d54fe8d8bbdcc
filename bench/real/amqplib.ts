import { connect, type ChannelModel, type ConfirmChannel } from 'amqplib';
import { inTurn } from '../client/bodies.ts';
import { SEQUENCE_DIGITS } from '../client/body.ts';
import { Ledger } from '../client/ledger.ts';
import { percentile } from '../harness/stats.ts';
import {
  phase,
  waitUntil,
  type Load,
  type LoadJob,
  type Phase,
  type Run,
  type RunContext,
} from '../load/job.ts';

const QUEUES = 6;
const UNCONFIRMED = 100;
const PREFETCH = 100;

/** Random text, because Polymq compresses what it replicates. */
const fillerOf = inTurn('random', (body) => body.slice(SEQUENCE_DIGITS));

/** A confirm channel on a new connection to the node of this number. */
type Open = (node: number) => Promise<ConfirmChannel>;

interface Setup {
  readonly open: Open;
  /** Each queue with a channel to the node that declared it. RabbitMQ puts the queue's leader there. */
  readonly queues: readonly { readonly name: string; readonly channel: ConfirmChannel }[];
  readonly ledger: Ledger;
  /** Resolves with the confirm. */
  readonly publish: (channel: ConfirmChannel, queue: string) => Promise<void>;
  /** Gives each queue a consumer on the next node. */
  readonly consume: () => Promise<void>;
}

/** Each queue has a publisher with a window of unconfirmed messages. */
export const sixQueues: Load = (context) =>
  withQueues(context, async ({ queues, publish, consume, ledger }) => {
    await consume();
    const timed = await phase('publish and consume', context.job, async () => {
      const isOver = timerOf(context.job);
      const keepPublishing = async ({ channel, name }: Setup['queues'][number]): Promise<void> => {
        while (!isOver()) await publish(channel, name);
      };
      await Promise.all(
        queues.flatMap((queue) => Array.from({ length: UNCONFIRMED }, () => keepPublishing(queue))),
      );
      await waitUntil(() => ledger.complete, context.job.drainSecondsMax);
      return ledger.received;
    });
    return [timed];
  });

/** Each publish finds a waiting consumer. */
export const oneAtATime: Load = (context) =>
  withQueues(context, async (setup) => {
    await setup.consume();
    return [await timeConfirms('publish and confirm', context.job, setup)];
  });

/** The same, after a phase in which the queues have no consumers. */
export const oneAtATimeBothWays: Load = (context) =>
  withQueues(context, async (setup) => {
    const { job } = context;
    const unattended = await timeConfirms('publish and confirm without consumers', job, setup);
    await setup.consume();
    await waitUntil(() => setup.ledger.complete, job.drainSecondsMax);
    return [await timeConfirms('publish and confirm', job, setup), unattended];
  });

/** Times each publish until its confirm. Every node publishes to every queue in turn, so the place of a leader favours neither server. */
async function timeConfirms(title: string, job: LoadJob, { open, queues, publish }: Setup): Promise<Phase> {
  const channels = await Promise.all(job.nodePorts.map((_, node) => open(node)));
  const timesMs: number[] = [];
  const timed = await phase(title, job, async () => {
    for (const isOver = timerOf(job); !isOver();) {
      for (const channel of channels) {
        for (const { name } of queues) {
          const start = performance.now();
          await publish(channel, name);
          timesMs.push(performance.now() - start);
        }
      }
    }
    return timesMs.length;
  });
  return { ...timed, latencyMs: { p50: percentile(timesMs, 0.5), p99: percentile(timesMs, 0.99) } };
}

function timerOf({ seconds }: LoadJob): () => boolean {
  const end = performance.now() + seconds * 1000;
  return () => performance.now() >= end;
}

/** Declares quorum queues, which both servers sync before they confirm. */
async function withQueues(
  { job, label }: RunContext,
  work: (setup: Setup) => Promise<Phase[]>,
): Promise<Run> {
  const ledger = new Ledger();
  const connections: ChannelModel[] = [];
  const open: Open = async (node) => {
    const port = job.nodePorts[node % job.nodePorts.length]!;
    const connection = await connect({ hostname: '127.0.0.1', port }, { noDelay: true });
    connections.push(connection);
    return connection.createConfirmChannel();
  };
  const publish: Setup['publish'] = (channel, queue) =>
    new Promise((resolve, reject) => {
      const sequence = ledger.send();
      const body = Buffer.from(
        String(sequence).padStart(SEQUENCE_DIGITS, '0') + fillerOf(sequence),
        'latin1',
      );
      channel.sendToQueue(queue, body, { persistent: true }, (error: Error | null) => {
        if (error === null) {
          ledger.confirm(sequence);
          resolve();
        } else reject(error);
      });
    });
  const queues: Setup['queues'][number][] = [];
  const consume: Setup['consume'] = async () => {
    for (const [node, { name }] of queues.entries()) {
      const consumer = await open(node + 1);
      await consumer.prefetch(PREFETCH);
      await consumer.consume(name, (message) => {
        if (message === null) return;
        ledger.receive(Number(message.content.toString('latin1', 0, SEQUENCE_DIGITS)));
        consumer.ack(message);
      });
    }
  };
  try {
    for (let node = 0; node < QUEUES; node++) {
      const name = `bench-${label}-${node}`;
      const channel = await open(node);
      await channel.assertQueue(name, { arguments: { 'x-queue-type': 'quorum' } });
      queues.push({ name, channel });
    }
    const phases = await work({ open, queues, ledger, publish, consume });
    await waitUntil(() => ledger.complete, job.drainSecondsMax);
    for (const { name, channel } of queues) await channel.deleteQueue(name);
    return { phases, counts: ledger.counts(), drained: true };
  } finally {
    await Promise.allSettled(connections.map((connection) => connection.close()));
  }
}
