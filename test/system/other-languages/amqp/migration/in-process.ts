// Runs `polymq migrate rabbitmq` in this process. A second Polymq plays RabbitMQ 4.2, behind a proxy that can change its API's answers.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { connect, type ConfirmChannel } from 'amqplib';
import { expect, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../../../src/app/start.ts';
import type { Clock } from '../../../../../src/base/clock.ts';
import { migrate } from '../../../../../src/connectors/amqp/migration/command/run.ts';
import { startServer, urlOf } from '../../../../support/broker/server.ts';

export const DRAINED = 'Every backlog is drained';

/** The command's clock advances whenever it or RabbitMQ's statistics are read, so its waits do not depend on the machine's speed. */
const TICK_MS = 150;
const STATISTICS_MS = 5000;

export type Json = Record<string, unknown>;

/** Changes an answer of the management API, or each item of a list. `path` follows `/api/`. Undefined removes the item. */
export type Edit = (item: Json, path: string) => Json | undefined;

interface RunOptions {
  readonly follow?: boolean;
  readonly accept?: readonly string[];
  /** Runs instead of each call to Polymq. */
  readonly around?: (step: string, call: () => Promise<Json>) => Promise<Json>;
}

export const until = <T>(read: () => T | Promise<T>) => vi.waitUntil(read, { timeout: 50_000, interval: 10 });

export function omit(item: Json, ...keys: readonly string[]): Json {
  return Object.fromEntries(Object.entries(item).filter(([key]) => !keys.includes(key)));
}

export async function fill(channel: ConfirmChannel, queue: string, bodies: string): Promise<void> {
  for (const body of bodies) channel.sendToQueue(queue, Buffer.from(body), { persistent: true });
  await channel.waitForConfirms();
}

export async function takeAll(channel: ConfirmChannel, queue: string): Promise<string> {
  let bodies = '';
  for (let one; (one = await channel.get(queue, { noAck: true }));) bodies += String(one.content);
  return bodies;
}

async function startBroker(): Promise<[RunningBroker, ConfirmChannel]> {
  const amqp = { managementEnable: true, managementPort: 0, rabbitmqVersion: '4.2' } as const;
  const running = await startServer({ connectors: ['amqp'], alone: true, config: { connectors: { amqp } } });
  const connection = await connect(urlOf(running, 'amqp').replace('http', 'amqp'), { noDelay: true });
  connection.on('error', () => undefined);
  onTestFinished(async () => {
    await connection.close().catch(() => undefined);
    await running.stop(0);
  });
  return [running, await connection.createConfirmChannel()];
}

function send(url: string, method: string, body: string | undefined): Promise<Response> {
  const headers = { authorization: `Basic ${btoa('ops:secret')}`, 'content-type': 'application/json' };
  return fetch(url, { method, headers, body: body || null });
}

export async function setUpMigration() {
  const [source, old] = await startBroker();
  const [target, here] = await startBroker();
  const api = urlOf(source, 'amqp-management');
  const rabbit: { edit: Edit; ignoresPolicies: boolean } = { edit: (item) => item, ignoresPolicies: false };
  let now = 0;
  const proxy = createServer((request, response) => {
    const { method = 'GET', url = '' } = request;
    const path = url.slice('/api/'.length);
    if (path.startsWith('queues?columns')) now += STATISTICS_MS;
    const forward = async (): Promise<void> => {
      const body = String(await buffer(request));
      if (rabbit.ignoresPolicies && method === 'PUT') return void response.writeHead(201).end();
      const answer = await send(api + url, method, body);
      const text = await answer.text();
      if (method !== 'GET') return void response.writeHead(answer.status).end(text);
      const json = JSON.parse(text) as Json | Json[];
      const edited = Array.isArray(json)
        ? json.flatMap((one) => rabbit.edit(one, path) ?? [])
        : rabbit.edit(json, path);
      response.writeHead(answer.status).end(JSON.stringify(edited));
    };
    forward().catch(() => response.destroy());
  }).listen(0, '127.0.0.1');
  // A busy command would reuse a connection just as it is closed.
  proxy.keepAliveTimeout = 0;
  await once(proxy, 'listening');
  onTestFinished(() => void proxy.close());

  async function manage(method: string, path: string, body?: object): Promise<string> {
    const answer = await send(`${api}/api/${path}`, method, body && JSON.stringify(body));
    const text = await answer.text();
    expect(answer.ok, text).toBe(true);
    return text;
  }

  function start({ around = (_step, call) => call(), ...options }: RunOptions = {}) {
    const interruptions: AbortController[] = [];
    const command = { output: '', interrupt: () => interruptions.at(-1)?.abort() };
    const print = (line: string): void => void (command.output += `${line}\n`);
    const post = async (step: string, request: object): Promise<Json> => {
      const url = `${urlOf(target, 'api')}/api/v1/migrations/rabbitmq/${step}`;
      const answer = await fetch(url, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(request),
      });
      if (!answer.ok) throw new Error(await answer.text());
      return (await answer.json()) as Json;
    };
    const problems = migrate({
      source: `http://ops:secret@127.0.0.1:${(proxy.address() as AddressInfo).port}`,
      options: { apply: true, amqp: urlOf(source, 'amqp').replace('http', 'amqp'), ...options },
      environment: {},
      clock: { now: () => (now += TICK_MS) } as Clock,
      call: (step, request) => around(step, () => post(step, request)),
      print,
      printTable: (_headings, rows) => rows.forEach((row) => print(row.join(' '))),
      interruption: () => interruptions[interruptions.push(new AbortController()) - 1]!.signal,
    }).catch((error: unknown) => [String(error)]);
    /** Resolves with all that the command has printed, and its problems. */
    const ended = problems.then((lines) => command.output + lines.join('\n'));
    const prints = (pattern: RegExp) =>
      expect.poll(() => command.output, { timeout: 50_000, interval: 10 }).toMatch(pattern);
    return Object.assign(command, { ended, prints });
  }

  /** From its first batch on, the command cannot reach Polymq. It ends with that batch unacknowledged, as if it was killed. */
  function startDoomed(options: RunOptions = {}) {
    const state = { isCut: false };
    const around: RunOptions['around'] = (step, call) => {
      state.isCut ||= step === 'store';
      return state.isCut ? Promise.reject(new Error('Polymq is gone')) : call();
    };
    return start({ ...options, around });
  }

  return { old, here, rabbit, manage, start, startDoomed };
}
