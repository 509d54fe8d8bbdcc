/* The traffic under which RabbitMQ's metrics are compared, and the broker that serves them here. */
import { join } from 'node:path';
import { connect, type Channel, type Message } from 'amqplib';
import { onTestFinished } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { startServer, urlOf } from '../../support/broker/server.ts';
import { data, LinkClient, plainLogin } from '../../support/protocol-helpers/amqp10-links.ts';

export const MODES = ['aggregated', 'per-object', 'detailed'] as const;
/** RabbitMQ's values of the series that Polymq serves, where they are not 0. The live comparison checks this file, and `--update` writes it. */
export const RECORDING = join(import.meta.dirname, 'rabbitmq-4.2-metrics.json');
/** Their values depend on the machine. */
export const OF_MACHINE =
  /_(identity_info|build_info|uptime_seconds|fds|(memory|available)(_limit)?_bytes)\b/;

export type Series = Record<string, number>;

/** RabbitMQ's series of a scrape, each under its name and labels. */
export async function scrape(url: string): Promise<Series> {
  const text = await (await fetch(url)).text();
  const lines = [...text.matchAll(/^(rabbitmq_.*) (\S+)$/gm)];
  return Object.fromEntries(lines.map(([, key, value]) => [key!, Number(value)]));
}

export function recordable(series: Series): Series {
  return Object.fromEntries(Object.entries(series).filter(([key, value]) => value && !OF_MACHINE.test(key)));
}

export async function startWithMetrics(
  rabbitmqMetrics: (typeof MODES)[number] | 'off',
  store: ConfigOverrides['store'] = {},
) {
  const running = await startServer({
    connectors: ['amqp'],
    config: { store, connectors: { amqp: { rabbitmqMetrics, rabbitmqVersion: '4.2' } } },
    alone: true,
  });
  onTestFinished(() => running.stop(0));
  return { port: running.address('amqp').port, scrape: () => scrape(`${urlOf(running, 'api')}/metrics`) };
}

function consume(channel: Channel, queue: string, count: number, options: object = {}): Promise<Message[]> {
  const got: Message[] = [];
  return new Promise((resolve, reject) => {
    channel.consume(queue, (one) => got.push(one!) === count && resolve(got), options).catch(reject);
  });
}

/** Its clients stay connected until the test ends. */
export async function runTraffic(port: number): Promise<void> {
  const open = async () => (await connect(`amqp://127.0.0.1:${port}`)).on('error', () => undefined);
  const passing = await open();
  await passing.createChannel();
  await passing.close();

  const connection = await open();
  onTestFinished(() => connection.close().catch(() => undefined));
  const channel = await connection.createConfirmChannel();
  const types = { 'a"b\\c': 'classic', quorum: 'quorum', stream: 'stream', drained: 'classic' };
  for (const [queue, type] of Object.entries(types)) {
    await channel.assertQueue(queue, { arguments: { 'x-queue-type': type } });
    await channel.bindQueue(queue, 'amq.fanout', '');
  }
  const body = Buffer.from('hello');
  for (let i = 0; i < 12; i++) channel.publish('amq.fanout', '', body, { persistent: true });
  for (const mandatory of [true, false, false]) channel.publish('amq.direct', 'nowhere', body, { mandatory });
  await channel.waitForConfirms();

  for (const queue of ['a"b\\c', 'quorum']) {
    channel.nack((await channel.get(queue)) as Message);
    await channel.checkQueue(queue);
    channel.ack((await channel.get(queue)) as Message);
    await channel.get(queue, { noAck: true });
    await channel.prefetch(3);
    await consume(channel, queue, 3);
  }
  await channel.prefetch(20);
  const read = await consume(channel, 'stream', 12, { arguments: { 'x-stream-offset': 'first' } });
  for (const message of read.slice(0, 4)) channel.ack(message);
  await consume(channel, 'drained', 12, { noAck: true });
  await channel.assertQueue('links');
  await channel.get('drained');
}

/** What RabbitMQ 4.2 does not count for AMQP 1.0, and the size, to which it adds the header of the body's section. */
const DIFFERS_FOR_AMQP10 =
  /^rabbitmq_queue_(\w+_total|messages_bytes)$|_consume_manual_ack_total\{protocol="amqp10"/;

export function comparableWithAmqp10(series: Series): Series {
  return Object.fromEntries(Object.entries(series).filter(([key]) => !DIFFERS_FOR_AMQP10.test(key)));
}

/** It follows `runTraffic`. */
export async function runAmqp10Traffic(port: number): Promise<void> {
  const links = await LinkClient.connect(port, plainLogin('guest', 'guest'));
  onTestFinished(() => void links.wire.stream.destroy());
  const sender = await links.sender('/queues/links');
  for (let i = 0; i < 5; i++) await sender.send({ header: { durable: true }, body: data('hello') });
  for (const message of await (await links.receiver('/queues/links')).take(2)) message.settle();
}
