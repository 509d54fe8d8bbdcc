// Bugs that are planted in a real broker process: one in the code for a connection closes it, and one in the core ends the process.
import { once } from 'node:events';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { folderWith } from '../../support/broker/dev.ts';
import {
  DECLARED_LISTENERS,
  dial,
  everyListener,
  listenerNames,
} from '../../support/broker/every-listener.ts';
import { spawnBroker, UNOPTIMIZED, type BrokerProcess } from '../../support/broker/process.ts';
import { allowInternalErrors } from '../../support/harness/internal-errors.ts';

const PLANT = pathToFileURL(join(import.meta.dirname, 'plant-bugs.ts')).href;
const WAYS = ['event', 'timer', 'tick', 'rejection', 'write', 'close', 'recursion'];
const CONTAINED = 'Internal error while serving a connection, which is now closed';

allowInternalErrors(/planted|Maximum call stack/);

async function start(isTls: boolean): Promise<BrokerProcess> {
  const broker = await spawnBroker({
    folder: folderWith({}),
    nodeFlags: [...UNOPTIMIZED, '--import', PLANT],
    environment: { STORE_ENGINE: 'memory', ...(await everyListener(isTls)) },
  });
  onTestFinished(() => broker.kill());
  return broker;
}

function errorsOf({ lines }: BrokerProcess): readonly string[] {
  return lines
    .filter(({ level }) => level === 'error')
    .map(({ message, port }) => `${String(port)}: ${String(message)}`);
}

describe('a bug in the code for one connection', { timeout: 120_000 }, () => {
  it.each([false, true])('closes only that connection, on every listener (TLS: %s)', async (isTls) => {
    const broker = await start(isTls);
    const expected: string[] = [];
    for (const name of listenerNames(isTls)) {
      const port = broker.port(name);
      const bystander = await dial(port, isTls);
      for (const way of WAYS) {
        const { socket, closed } = await dial(port, isTls);
        socket.write(`GET /planted/${way} HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n`);
        await closed;
        expected.push(`${port}: ${CONTAINED}`);
        await expect
          .poll(() => errorsOf(broker), { message: `${name}, ${way}`, interval: 2 })
          .toEqual(expected);
      }
      expect(bystander.socket.readyState, name).toBe('open');
      bystander.reset();
    }
    // A stop waits for each connection that a listener has not released.
    expect(await broker.kill('SIGTERM')).toEqual({ code: 0, signal: null });
  });

  it('closes a WebSocket and an HTTP/2 connection', async () => {
    const broker = await start(false);
    const expected: string[] = [];
    for (const { name } of DECLARED_LISTENERS.filter(({ scheme }) => scheme === 'ws')) {
      const webSocket = new WebSocket(`ws://127.0.0.1:${broker.port(name)}/ws`);
      await once(webSocket, 'open');
      webSocket.send(Buffer.from('planted'));
      await once(webSocket, 'close');
      expected.push(`${broker.port(name)}: ${CONTAINED}`);
    }
    const { socket, closed } = await dial(broker.port('native-grpc'), false);
    // An empty SETTINGS frame, and a PING.
    socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0\0\0\x08\x06\0\0\0\0\0planted.');
    await closed;
    expected.push(`${broker.port('native-grpc')}: ${CONTAINED}`);
    await expect.poll(() => errorsOf(broker)).toEqual(expected);
  });
});

it.each([
  ['timer', 'uncaught exception'],
  ['rejection', 'unhandled rejection'],
])(
  'a bug in a %s of the core ends the process, although a connection has caused it',
  async (way, message) => {
    const broker = await start(false);
    await fetch(`http://127.0.0.1:${broker.port('api')}/api/v1/queues/planted-${way}/messages`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ messages: [{ body: 'x' }] }),
    }).catch(() => undefined);
    expect(await broker.exited).toEqual({ code: 1, signal: null });
    expect(broker.lines.at(-1)).toMatchObject({ message, error: { message: `planted ${way}` } });
  },
  120_000,
);
