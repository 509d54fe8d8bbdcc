import { setTimeout as sleep } from 'node:timers/promises';
import { publishTemplate } from '../client/amqp-frames.ts';
import { AmqpConnection } from '../client/amqp.ts';
import { bodyText, readSequence, writeSequence } from '../client/body.ts';
import { residentMiB } from '../harness/cpu.ts';
import type { BenchOptions } from '../harness/options.ts';
import type { Row } from '../harness/report.ts';
import { wanted } from '../harness/contenders.ts';
import { polymq } from '../server/polymq.ts';
import { rabbitmq } from '../server/rabbitmq.ts';
import type { Contender, Server } from '../server/server.ts';

const QUEUE = 'deep';
const BODY_BYTES = 100;
const WINDOW = 1000;
const REST_MS = 60_000;
const SAMPLE_MS = 50;
const STALLED_MS_MAX = 60_000;

interface Figures {
  readonly restMiB: number;
  readonly killedMs: number;
  readonly stoppedMs?: number;
  readonly drainingMiB?: number;
}

/** What a crash and a drain cost Polymq with five million queued messages. */
export async function measureDeepQueue(id: string, options: BenchOptions) {
  const messages = Math.ceil(5_000_000 * options.scale);
  const ours = await measure(polymq, messages, 'drain');
  const rows: Row[] = [
    {
      id,
      measure: title('Restart after SIGKILL', messages),
      unit: 'ms',
      ours: ours.killedMs,
      against: 'a clean stop',
      other: ours.stoppedMs,
      target: { kind: 'at-most', value: 1.3 },
    },
    {
      id,
      measure: title('Peak memory while draining', messages),
      unit: 'MiB',
      ours: ours.drainingMiB,
      against: 'at rest',
      other: ours.restMiB,
      target: { kind: 'at-most', value: 1.4 },
    },
  ];
  return { rows, details: ours };
}

/** Two million queued messages, in Polymq and in a classic queue of RabbitMQ. */
export async function compareDeepQueues(id: string, options: BenchOptions) {
  const messages = Math.ceil(2_000_000 * options.scale);
  const absent = wanted(rabbitmq, options) ? rabbitmq.absent() : 'not among the peers';
  const ours = await measure(polymq, messages, 'crash');
  const theirs = absent === undefined ? await measure(rabbitmq, messages, 'crash') : undefined;
  const row = (what: string, unit: string, figure: keyof Figures): Row => ({
    id,
    measure: title(what, messages),
    unit,
    ours: ours[figure],
    against: rabbitmq.name,
    other: theirs?.[figure],
    note: absent === undefined ? '' : `rabbitmq: skipped: ${absent}`,
  });
  const rows = [row('Restart after SIGKILL', 'ms', 'killedMs'), row('Memory at rest', 'MiB', 'restMiB')];
  return { rows, details: { ours, theirs } };
}

function title(what: string, messages: number): string {
  return `${what}, ${messages.toLocaleString('en-US')} queued messages`;
}

async function measure(
  contender: Contender,
  messages: number,
  lastStep: 'crash' | 'drain',
): Promise<Figures> {
  const first = await contender.start();
  let server = first;
  const restart = async (signal: NodeJS.Signals): Promise<number> => {
    if (server.restart === undefined) throw new Error(`${contender.name} cannot be restarted`);
    const restarted = await server.restart(signal);
    server = restarted;
    await requireDepth(server, messages);
    return performance.now() - restarted.launchedAt;
  };
  try {
    await fill(server, messages);
    await sleep(REST_MS);
    const restMiB = residentMiB(server.pid);
    const killedMs = await restart('SIGKILL');
    if (lastStep === 'crash') return { restMiB, killedMs };
    const stoppedMs = await restart('SIGTERM');
    return { restMiB, killedMs, stoppedMs, drainingMiB: await drain(server, messages) };
  } finally {
    await server.stop();
    // It may have further processes, such as Erlang's port mapper.
    await first.stop();
  }
}

async function requireDepth({ ports }: Server, messages: number): Promise<void> {
  const connection = await AmqpConnection.open({ port: ports['amqp'] ?? 0 });
  const depth = await connection.declareQueue(QUEUE, true).finally(() => connection.close());
  if (depth !== messages) throw new Error(`The queue has ${depth} of ${messages} messages`);
}

async function fill(server: Server, messages: number): Promise<void> {
  const { frames, sequenceOffset } = publishTemplate(QUEUE, bodyText(BODY_BYTES));
  let sent = 0;
  let confirmed = 0;
  const publish = (): void => {
    while (sent < Math.min(messages, confirmed + WINDOW)) {
      const bytes = Buffer.from(frames);
      writeSequence(bytes, sequenceOffset, sent++);
      connection.publish(bytes);
    }
  };
  const connection = await AmqpConnection.open({
    port: server.ports['amqp'] ?? 0,
    onConfirm: (tag) => {
      confirmed = Math.max(confirmed, tag);
      publish();
    },
  });
  await connection.declareQueue(QUEUE);
  await connection.confirmSelect();
  publish();
  await peakMiBUntil(server, () => messages - confirmed).finally(() => connection.close());
}

/** Returns the server's peak memory. */
async function drain(server: Server, messages: number): Promise<number> {
  let inOrder = 0;
  const connection = await AmqpConnection.open({
    port: server.ports['amqp'] ?? 0,
    onDelivery: ({ tag, body }) => {
      if (readSequence(body, 0) === inOrder) inOrder++;
      connection.ack(tag);
    },
  });
  await connection.prefetch(WINDOW);
  await connection.consume(QUEUE);
  return peakMiBUntil(server, () => messages - inOrder).finally(() => connection.close());
}

async function peakMiBUntil({ pid }: Server, left: () => number): Promise<number> {
  let peak = 0;
  let stalledMs = 0;
  while (left() > 0) {
    const before = left();
    await sleep(SAMPLE_MS);
    peak = Math.max(peak, residentMiB(pid));
    stalledMs = left() === before ? stalledMs + SAMPLE_MS : 0;
    if (stalledMs > STALLED_MS_MAX) throw new Error(`${before} messages are missing or out of order`);
  }
  return peak;
}
