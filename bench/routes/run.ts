// Times routes, a relay written with amqplib, and RabbitMQ's shovel, as each works off a backlog of 1 KiB messages on disk.
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect, type ConfirmChannel } from 'amqplib';
import { withSpareCoreForCompiler } from '../harness/process.ts';
import { polymq } from '../server/polymq.ts';
import { rabbitmqShovel } from '../server/rabbitmq.ts';
import type { Contender, Ports } from '../server/server.ts';
import { fillAmqp, fillKafka, fillMqtt, type Backlog } from './backlogs.ts';

const { values: flags } = parseArgs({
  options: {
    messages: { type: 'string', default: '50000' },
    rounds: { type: 'string', default: '3' },
    only: { type: 'string', default: '' },
    'no-rabbitmq': { type: 'boolean', default: false },
  },
});
const messages = Number(flags.messages);
const rounds = Number(flags.rounds);
if (![messages, rounds].every((count) => Number.isInteger(count) && count > 0))
  throw new Error('--messages and --rounds take positive whole numbers');

const POLL_MS = 10;
const MOVE_MS_MAX = 300_000;
const PREFETCH = 1_000;
const ENDS = {
  AMQP: { kind: 'amqp-queue', prefix: 'amqp.default.' },
  SQS: { kind: 'sqs-queue', prefix: 'sqs.' },
  Kafka: { kind: 'kafka-topic', prefix: 'kafka.' },
} as const;
const PAIRS = [
  ['AMQP', 'AMQP'],
  ['AMQP', 'SQS'],
  ['Kafka', 'SQS'],
  ['MQTT', 'Kafka'],
] as const;

interface Rig {
  readonly ports: Ports;
  readonly channel: ConfirmChannel;
}

/** Returns messages per second. */
type Measure = (rig: Rig, name: string) => Promise<number>;

async function call(url: string, method: string, body?: object, headers: object = {}): Promise<string> {
  const answer = await fetch(url, {
    method,
    ...(body && { body: JSON.stringify(body), headers: { 'content-type': 'application/json', ...headers } }),
  });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${method} ${url} failed with ${answer.status}: ${text}`);
  return text;
}

/** The rate at which all messages reach the target after `begin`. */
async function timed(begin: () => Promise<unknown>, arrived: () => Promise<number>): Promise<number> {
  const start = performance.now();
  await begin();
  for (;;) {
    const count = await arrived();
    const ms = performance.now() - start;
    if (count === messages) return (1_000 * messages) / ms;
    if (count > messages || ms > MOVE_MS_MAX)
      throw new Error(`${count} of ${messages} messages have arrived`);
    // Asking costs the server time, so the next question comes when half of the rest should have arrived.
    await pause(Math.max(POLL_MS, Math.min(ms, (ms * (messages - count)) / count / 2)));
  }
}

async function betweenQueues(
  { channel }: Rig,
  name: string,
  begin: (target: string) => Promise<unknown>,
): Promise<number> {
  const { queue } = await channel.assertQueue(`${name}-out`);
  await fillAmqp(channel, { name, messages, keys: 0 });
  const rate = await timed(
    () => begin(queue),
    async () => (await channel.checkQueue(queue)).messageCount,
  );
  await channel.purgeQueue(queue);
  return rate;
}

const relay: Measure = async (rig, name) => {
  const connection = await connect(`amqp://127.0.0.1:${rig.ports['amqp']!}`, { noDelay: true });
  const channel = await connection.createConfirmChannel();
  await channel.prefetch(PREFETCH);
  const rate = await betweenQueues(rig, name, (target) =>
    channel.consume(name, (message) => {
      if (message)
        channel.sendToQueue(target, message.content, message.properties, () => channel.ack(message));
    }),
  );
  await channel.waitForConfirms();
  await connection.close();
  return rate;
};

const shovel: Measure = (rig, name) =>
  betweenQueues(rig, name, (target) =>
    call(
      `http://127.0.0.1:${rig.ports['amqp-management']!}/api/parameters/shovel/%2F/${name}`,
      'PUT',
      { value: { 'src-uri': 'amqp://', 'src-queue': name, 'dest-uri': 'amqp://', 'dest-queue': target } },
      { authorization: `Basic ${btoa('guest:guest')}` },
    ),
  );

function route([source, target]: (typeof PAIRS)[number], keys: number): Measure {
  return async ({ ports, channel }, name) => {
    const api = (method: string, path: string, body?: object) =>
      call(`http://127.0.0.1:${ports['api']!}/api/v1/resources/${path}`, method, body);
    const { kind, prefix } = ENDS[target];
    const { id } = JSON.parse(await api('POST', kind, { name: `${name}-out` }));
    const path = `${kind}/${encodeURIComponent(id)}`;
    if (source !== 'MQTT') await api('POST', ENDS[source].kind, { name });
    const from = source === 'MQTT' ? `mqtt.${name}/#` : ENDS[source].prefix + name;
    await api('POST', 'route', { name, from, to: `${prefix}${name}-out`, paused: true });
    const backlog: Backlog = { name, messages, keys };
    if (source === 'AMQP') await fillAmqp(channel, backlog);
    else if (source === 'Kafka') await fillKafka(ports['kafka']!, backlog);
    else await fillMqtt(ports['mqtt']!, backlog);
    const rate = await timed(
      () => api('PATCH', `route/${name}`, { paused: false }),
      async () => {
        const { stats } = JSON.parse(await api('GET', path));
        return stats.ready ?? stats.events;
      },
    );
    for (const used of [`route/${name}`, path]) await api('DELETE', used);
    if (source === 'Kafka') await api('DELETE', `kafka-topic/${name}`);
    return rate;
  };
}

/** The median rate of each row. The rows take turns, after one round that is not counted. */
async function measure(
  contender: Contender,
  rows: ReadonlyMap<string, Measure>,
): Promise<[string, number][]> {
  const rates = new Map<string, number[]>();
  const server = await contender.start();
  try {
    const connection = await connect(`amqp://127.0.0.1:${server.ports['amqp']!}`, { noDelay: true });
    const rig = { ports: server.ports, channel: await connection.createConfirmChannel() };
    for (let round = 0; round <= rounds; round++)
      for (const [i, [title, row]] of [...rows].entries()) {
        const run = (): Promise<number> => row(rig, `round${round}-row${i}`);
        if (round === 0) await withSpareCoreForCompiler(server.pid, run);
        else rates.set(title, [...(rates.get(title) ?? []), await run()]);
      }
    await connection.close();
  } finally {
    await server.stop();
  }
  return Array.from(rates, ([title, all]) => [title, all.sort((a, b) => a - b)[all.length >> 1]!]);
}

const rows = new Map([['amqplib relay through Polymq', relay]]);
for (const pair of PAIRS)
  for (const [title, keys] of [
    ['no key', 0],
    ['one key', 1],
    ['1,000 keys', 1_000],
  ] as const) {
    const row = `${pair.join(' to ')}, ${title}`;
    if ((keys > 0 || pair[0] !== 'MQTT') && row.includes(flags.only)) rows.set(row, route(pair, keys));
  }
const own = await measure(polymq, rows);
const print = ([title, rate]: [string, number]): void =>
  console.log(
    `${title.padEnd(30)} ${rate.toFixed(0).padStart(7)}/s  ${(rate / own[0]![1]).toFixed(2)} × the relay`,
  );
own.forEach(print);
const absent = flags['no-rabbitmq'] ? '--no-rabbitmq' : rabbitmqShovel.absent();
if (absent === undefined)
  (await measure(rabbitmqShovel, new Map([["RabbitMQ's shovel", shovel]]))).forEach(print);
else console.log(`RabbitMQ's shovel is skipped: ${absent}`);
