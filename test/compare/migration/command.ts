/* Runs `polymq migrate rabbitmq` as a process, with a proxy before each of the two APIs. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { programArguments } from '../../support/broker/process.ts';

export interface CommandOptions {
  /** RabbitMQ's management API, and Polymq's admin API. */
  readonly source: string;
  readonly api: string;
  readonly flags: readonly string[];
  /** RabbitMQ answers a request with `disable_stats` as it does when its configuration turns the statistics off. */
  readonly withoutStatistics: boolean;
  /** Kills the command when it has taken the batch of this number, which Polymq does not get, or when it has printed this. */
  readonly killAt: number | RegExp | undefined;
}

export interface CommandResult {
  readonly code: unknown;
  readonly output: string;
  readonly errors: string;
}

/** Only a command that waits for ever takes this long. */
const TIMEOUT_MS = 300_000;

export async function runCommand(options: CommandOptions): Promise<CommandResult> {
  const { flags, withoutStatistics, killAt } = options;
  const source = await startProxy(options.source, (path) =>
    withoutStatistics && !path.includes('disable_stats')
      ? `${path}${path.includes('?') ? '&' : '?'}disable_stats=true`
      : path,
  );
  let batches = 0;
  const api = await startProxy(options.api, (path) => {
    if (!path.endsWith('/store') || ++batches !== killAt) return path;
    child.kill('SIGKILL');
    return undefined;
  });
  const args = [
    'migrate',
    'rabbitmq',
    `http://guest:guest@${hostOf(source)}`,
    '--api',
    `http://${hostOf(api)}`,
  ];
  const result = { code: 0 as unknown, output: '', errors: '' };
  const child = execFile(process.execPath, [...programArguments(), ...args, ...flags], {
    timeout: TIMEOUT_MS,
    killSignal: 'SIGKILL',
  });
  child.stdout!.on('data', (text) => {
    result.output += String(text);
    if (killAt instanceof RegExp && killAt.test(result.output)) child.kill('SIGKILL');
  });
  child.stderr!.on('data', (text) => (result.errors += String(text)));
  [result.code] = (await once(child, 'close')) as unknown[];
  for (const proxy of [source, api]) proxy.close().closeAllConnections();
  return result;
}

/** A request for which `rewrite` returns undefined gets no answer. */
async function startProxy(target: string, rewrite: (path: string) => string | undefined): Promise<Server> {
  const proxy = createServer((incoming, outgoing) => {
    const { url = '', method, headers } = incoming;
    const path = rewrite(url);
    if (path === undefined) return;
    const forwarded = request(target + path, { method, headers, agent: false }, (answer) =>
      answer.pipe(outgoing.writeHead(answer.statusCode!, answer.headers)),
    );
    incoming.pipe(forwarded.on('error', () => outgoing.destroy()));
  }).listen(0, '127.0.0.1');
  // A busy command would reuse a connection just as it is closed.
  proxy.keepAliveTimeout = 0;
  await once(proxy, 'listening');
  return proxy;
}

function hostOf(proxy: Server): string {
  return `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}
