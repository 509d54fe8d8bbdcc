// A command that repeats a request says how far it had come when it loses its broker.
import { once } from 'node:events';
import { createServer, request as httpRequest } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runCli } from '../../../support/broker/cli.ts';
import { urlOf, useServer } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';

const server = useServer({ connectors: ['native'] });

/** Passes this many POST requests on to the broker, and breaks the connection of the next. Returns its URL. */
async function proxyFor(posts: number): Promise<string> {
  let left = posts;
  const proxy = createServer((request, response) => {
    const { method, headers, url = '' } = request;
    if (method === 'POST' && left-- === 0) response.destroy();
    else
      request.pipe(
        httpRequest(urlOf(server(), 'api') + url, { method, headers }, (answer) =>
          answer.pipe(response.writeHead(answer.statusCode!, answer.headers)),
        ),
      );
  });
  onTestFinished(() => void proxy.close());
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

describe.each([
  ['redrive', ['--all', '--to', 'target'], 'redriven'],
  ['discard', ['--all', '--yes'], 'deleted'],
  ['move', ['target'], 'moved to target'],
])('%s', (command, args, verb) => {
  it.each([
    [1, `At least 1000 messages ${verb} before the error.`],
    [0, `Some messages may have been ${verb} before the error.`],
  ])('that loses its broker after %i steps says so, and suggests no TLS', async (steps, sentence) => {
    const queue = `${command}-${steps}`;
    const api = new AdminApi(server());
    await api.send('target', 1);
    for (const count of [1000, 1]) await api.send(queue, count);
    const url = await proxyFor(steps);
    expect(await runCli(server(), [command, queue, ...args, '--api', url])).toEqual({
      code: 1,
      out: '',
      error: `${sentence}\npolymq: Lost the connection to ${url}: socket hang up\n`,
    });
  });
});
