// Opens the misbehaving clients. Errors of a connection reach its pending calls, so its own error event is ignored.
import { once } from 'node:events';
import { connect, type ChannelModel } from 'amqplib';
import { connectAsync, type IClientOptions, type MqttClient } from 'mqtt';
import rhea, { type Connection } from 'rhea';
import { RawStomp } from '../../test/support/clients/raw-stomp.js';
import type { Scene } from './case.js';

const ignore = (): void => undefined;

export function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

/** Calls `action` for each index below `count`, with so many calls under way at once. */
export async function inParallel(
  count: number,
  width: number,
  action: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  await Promise.all(
    times(width, async () => {
      while (next < count) await action(next++);
    }),
  );
}

export async function openAmqp({ port }: Scene): Promise<ChannelModel> {
  return (await connect(`amqp://guest:guest@127.0.0.1:${port('amqp')}`, { noDelay: true })).on(
    'error',
    ignore,
  );
}

export async function openAmqp10(
  { port }: Scene,
  listener: 'amqp' | 'service-bus' = 'amqp',
): Promise<Connection> {
  const container = rhea.create_container().on('error', ignore).on('disconnected', ignore);
  const login = { username: 'guest', password: 'guest' };
  const connection = container.connect({
    host: '127.0.0.1',
    port: port(listener),
    reconnect: false,
    ...login,
  });
  await once(connection, 'connection_open');
  return connection;
}

export async function closeAmqp10(connection: Connection): Promise<void> {
  connection.close();
  await once(connection, 'connection_close');
}

export async function openMqtt({ port }: Scene, options: IClientOptions = {}): Promise<MqttClient> {
  const client = await connectAsync(`mqtt://127.0.0.1:${port('mqtt')}`, {
    protocolVersion: 5,
    reconnectPeriod: 0,
    ...options,
  });
  return client.on('error', ignore);
}

export async function openStomp({ port }: Scene): Promise<RawStomp> {
  const client = await RawStomp.open(port('stomp'));
  await callStomp(client, 'CONNECT', ['accept-version:1.2', 'login:guest', 'passcode:guest']);
  return client;
}

export async function callStomp(
  client: RawStomp,
  command: string,
  headers: readonly string[],
): Promise<void> {
  const answer = await client.call(command, headers);
  if (answer.command !== (command === 'CONNECT' ? 'CONNECTED' : 'RECEIPT'))
    throw new Error(`${command} was answered with ${answer.command}: ${answer.body.toString()}`);
}

/** Sends JSON, and returns the text of a successful response. */
export async function callHttp(port: number, method: string, path: string, body?: unknown): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${port}${path}`, {
    method,
    ...(body !== undefined && {
      body: JSON.stringify(body),
      headers: { 'content-type': 'application/json' },
    }),
  });
  const text = await response.text();
  if (!response.ok)
    throw new Error(`${method} ${path} failed with HTTP ${response.status}: ${text.slice(0, 300)}`);
  return text;
}

/** Throws if a part of a Kafka response has an error. */
export function requireKafkaSuccess(parts: readonly { readonly errorCode: number }[]): void {
  const failed = parts.find(({ errorCode }) => errorCode !== 0);
  if (failed !== undefined) throw new Error(`Kafka answered with the error code ${failed.errorCode}`);
}
