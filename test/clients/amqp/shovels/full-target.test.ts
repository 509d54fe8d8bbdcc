/* A shovel into this broker waits for room in a queue that refuses publishes, keeps its order and repeats nothing. */
import { connect, type ChannelModel, type ConfirmChannel } from 'amqplib';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { startAmqpServer, type AmqpServer } from '../amqp-server.ts';
import { call, get } from '../management-call.ts';

let server: AmqpServer;
let connection: ChannelModel;
let channel: ConfirmChannel;

beforeAll(async () => {
  server = await startAmqpServer({ config: { managementEnable: true, managementPort: 0 } });
  connection = await connect(server.url);
  channel = await connection.createConfirmChannel();
});
afterAll(async () => {
  await connection.close();
  await server.stop();
});

/** Every fourth is large, so that a later one fits where it does not. */
const BODIES = Array.from({ length: 24 }, (_, i) => String(i).padEnd(i % 4 === 2 ? 90 : 10));
const eventually = <T>(read: () => T) => expect.poll(read, { timeout: 20_000, interval: 10 });

async function consume(queue: string): Promise<string[]> {
  const bodies: string[] = [];
  await channel.consume(queue, (message) => void bodies.push(String(message?.content)), { noAck: true });
  return bodies;
}

it.each([
  ['length', { 'x-max-length': 3, 'x-overflow': 'reject-publish' }],
  ['size', { 'x-max-length-bytes': 100, 'x-overflow': 'reject-publish' }],
  ['dead-lettering', { 'x-max-length': 3, 'x-overflow': 'reject-publish-dlx' }],
])('moves each message once and in order through a %s limit', async (name, limits) => {
  const [source, full, other, dead] = [`${name}-source`, `${name}-full`, `${name}-other`, `${name}-dead`];
  await channel.assertExchange(name, 'fanout');
  await channel.assertQueue(full, { arguments: limits, deadLetterExchange: '', deadLetterRoutingKey: dead });
  for (const queue of [source, other, dead]) await channel.assertQueue(queue);
  for (const queue of [full, other]) await channel.bindQueue(queue, name, '');
  for (const body of BODIES) channel.sendToQueue(source, Buffer.from(body), { persistent: true });
  await channel.waitForConfirms();
  const path = `parameters/shovel/%2F/${name}`;
  const value = { 'src-uri': 'amqp://', 'dest-uri': 'amqp://', 'src-queue': source, 'dest-exchange': name };
  await call(server, 'PUT', path, { value });
  onTestFinished(async () => {
    await call(server, 'DELETE', path);
  });
  await eventually(() => get(server, 'shovels')).toMatchObject([{ reason: expect.stringContaining('full') }]);

  const received = [await consume(full), await consume(other), await consume(dead)];
  await eventually(() => get(server, 'shovels')).toMatchObject([{ forwarded: BODIES.length, pending: 0 }]);
  await eventually(() => received.every((bodies, i) => i === 2 || bodies.length >= BODIES.length)).toBe(true);
  expect(received).toEqual([BODIES, BODIES, []]);
});
