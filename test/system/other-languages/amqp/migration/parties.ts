import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { connect, type ConfirmChannel, type Message } from 'amqplib';
import { expect, onTestFinished, vi } from 'vitest';
import type { RabbitMq } from '../../../../clients/amqp/rabbitmq.ts';
import { programArguments } from '../../../../support/broker/process.ts';
import { startServer, urlOf } from '../../../../support/broker/server.ts';

export const PASSWORD = 'm0ver:p@ss/word';
export const EVERYTHING = { configure: '.*', write: '.*', read: '.*' };
export const QUORUM = { 'x-queue-type': 'quorum' };
/** Otherwise the plan waits for RabbitMQ's statistics to show that a backlog is new. */
export const WITHOUT_AMQP10 = ['--accept', 'amqp-1.0'];

export const until = <T>(read: () => T | Promise<T>) =>
  vi.waitUntil(read, { timeout: 150_000, interval: 20 });
export const numbers = (count: number) => Array.from({ length: count }, (_, index) => String(index));
export const bodiesOf = (messages: readonly Message[]) => messages.map(({ content }) => String(content));

/** Calls RabbitMQ's management API. */
export async function manage(
  rabbit: RabbitMq,
  method: string,
  path: string,
  body?: object,
): Promise<unknown> {
  const answer = await fetch(`http://127.0.0.1:${rabbit.managementPort}/api/${path}`, {
    method,
    headers: { authorization: `Basic ${btoa('guest:guest')}`, 'content-type': 'application/json' },
    body: body ? JSON.stringify(body) : null,
  });
  const text = await answer.text();
  expect(answer.ok, text).toBe(true);
  return text === '' ? undefined : JSON.parse(text);
}

/** Creates the virtual hosts, and the administrator `mover`. */
export async function addVhosts(rabbit: RabbitMq, ...names: readonly string[]): Promise<void> {
  await manage(rabbit, 'PUT', 'users/mover', { password: PASSWORD, tags: 'administrator' });
  for (const name of names.map(encodeURIComponent)) {
    await manage(rabbit, 'PUT', `vhosts/${name}`, {});
    await manage(rabbit, 'PUT', `permissions/${name}/mover`, EVERYTHING);
  }
}

export async function openChannel(url: string, vhost = '/', options: object = {}): Promise<ConfirmChannel> {
  const connection = await connect(`${url}/${encodeURIComponent(vhost)}`, { noDelay: true, ...options });
  connection.on('error', () => undefined);
  onTestFinished(() => void connection.close().catch(() => undefined));
  return (await connection.createConfirmChannel()).on('error', () => undefined);
}

export async function fill(channel: ConfirmChannel, queue: string, bodies: readonly string[]): Promise<void> {
  for (const body of bodies) channel.sendToQueue(queue, Buffer.from(body), { persistent: true });
  await channel.waitForConfirms();
}

export async function takeAll(channel: ConfirmChannel, queue: string): Promise<Message[]> {
  const all: Message[] = [];
  for (let one; (one = await channel.get(queue, { noAck: true }));) all.push(one);
  return all;
}

/** Starts `polymq` as a process. */
export function startCommand(args: readonly string[], environment: Readonly<Record<string, string>> = {}) {
  const child = spawn(process.execPath, [...programArguments(), ...args], {
    env: { ...process.env, ...environment },
  });
  const command = {
    child,
    output: '',
    ended: once(child, 'close').then(([code]) => code as number | null),
    async prints(text: string): Promise<void> {
      await Promise.race([
        until(() => command.output.includes(text) || child.exitCode !== null),
        command.ended,
      ]);
      expect(command.output).toContain(text);
    },
    async exitsWith(code: number): Promise<string> {
      expect(await command.ended, command.output).toBe(code);
      expect(command.output).not.toContain('m0ver');
      return command.output;
    },
  };
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (text) => (command.output += String(text)));
  onTestFinished(() => {
    child.kill('SIGKILL');
    console.log(command.output);
  });
  return command;
}

/** Kills a migration when it has taken its batch number `batch` from RabbitMQ, and Polymq has not seen it. */
export async function killBeforeStore(
  batch: number,
  api: string,
  migrate: (...flags: string[]) => ReturnType<typeof startCommand>,
): Promise<void> {
  let seen = 0;
  const proxy = createServer((incoming, outgoing) => {
    const { url = '', method, headers } = incoming;
    if (url.endsWith('/store') && ++seen === batch) command.child.kill('SIGKILL');
    else
      incoming.pipe(
        request(api + url, { method, headers }, (answer) =>
          answer.pipe(outgoing.writeHead(answer.statusCode!, answer.headers)),
        ),
      );
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const command = migrate('--apply', '--api', `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  const code = await command.ended;
  proxy.close();
  expect(code, command.output).toBeNull();
}

/** Starts a Polymq for one test, which has the virtual host `vhost` of RabbitMQ to itself. */
export async function setUpVhost(rabbit: RabbitMq, vhost: string, amqp: object = {}) {
  await addVhosts(rabbit, vhost);
  const polymq = await startServer({
    connectors: ['amqp', 'mqtt'],
    config: { connectors: { amqp, mqtt: { exchange: 'amq.topic', vhost } } },
  });
  onTestFinished(async () => {
    await Promise.all([polymq.stop(0), manage(rabbit, 'DELETE', `vhosts/${vhost}`)]);
  });
  const login = `mover:${encodeURIComponent(PASSWORD)}@127.0.0.1`;
  const openOld = () => openChannel(`amqp://${login}:${rabbit.port}`, vhost);
  const openHere = () => openChannel(`amqp://${login}:${polymq.address('amqp').port}`, vhost);
  const source = `http://${login}:${rabbit.managementPort}`;
  const migrateStrictly = (...flags: string[]) =>
    startCommand([
      'migrate',
      'rabbitmq',
      source,
      ...(flags.includes('--api') ? [] : ['--api', urlOf(polymq, 'api')]),
      ...flags,
    ]);
  return {
    polymq,
    openOld,
    openHere,
    old: await openOld(),
    here: await openHere(),
    migrateStrictly,
    migrate: (...flags: string[]) => migrateStrictly(...WITHOUT_AMQP10, ...flags),
  };
}
