import { once } from 'node:events';
import { connect } from 'node:net';
import { generate } from 'mqtt-packet';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { startHostedBroker } from '../../../src/app/testing/hosted-broker.ts';
import { RawMqtt } from '../../support/protocol-helpers/mqtt-wire.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const BODY = 'x'.repeat(1_000);
const times = <T>(count: number, make: (i: number) => T): T[] =>
  Array.from({ length: count }, (_, i) => make(i));

// With a disk, the broker is still busy with the first frames when the close arrives.
const folder = temporaryFolder();
let broker: Awaited<ReturnType<typeof startHostedBroker>>;
beforeAll(async () => {
  broker = await startHostedBroker({ config: { store: { engine: 'disk', path: folder.path } } });
});
afterAll(async () => {
  await broker.methods.stop();
  folder.remove();
});

/** Writes the frames and the close at once. With a path, each frame is a WebSocket message. */
async function sendAndClose(
  listener: string,
  path: string | undefined,
  frames: readonly (Buffer | string)[],
): Promise<void> {
  const port = broker.ports[listener]!;
  const socket = connect(port, '127.0.0.1');
  if (path === undefined) socket.resume().end(Buffer.concat(frames.map((frame) => Buffer.from(frame))));
  else {
    const webSocket = new WebSocket(`ws://127.0.0.1:${port}${path}`, { createConnection: () => socket });
    await once(webSocket, 'open');
    socket.cork();
    for (const frame of frames) webSocket.send(frame);
    webSocket.close();
    socket.uncork();
  }
  await once(socket, 'close');
}

const expectStats = (path: string, stats: object) =>
  expect
    .poll(async () => (await fetch(`${broker.env['POLYMQ_API']}/api/v1/${path}`)).json())
    .toMatchObject(stats);

describe.each([75, 400])('%i messages before a clean close all arrive', (count) => {
  it.each([
    ['mqtt', undefined],
    ['mqtt-ws', '/'],
  ])('over %s, without the will', async (listener, path) => {
    const topic = `${listener}${count}`;
    const reader = await RawMqtt.open(broker.ports['mqtt']!);
    await reader.subscribe(topic, { qos: 0 });
    await sendAndClose(listener, path, [
      generate({
        cmd: 'connect',
        clientId: topic,
        clean: false,
        will: { topic, payload: Buffer.from('will') },
      }),
      ...times(5, (i) =>
        generate({ cmd: 'subscribe', messageId: i + 1, subscriptions: [{ topic: `other/${i}`, qos: 1 }] }),
      ),
      ...times(count, () =>
        generate({ cmd: 'publish', topic, payload: BODY, qos: 0, dup: false, retain: false }),
      ),
      generate({ cmd: 'disconnect' }),
    ]);
    for (let i = 0; i < count; i++) await reader.expect({ payload: BODY });
    expect(await reader.rest()).toEqual([]);
  });

  it.each([
    ['stomp', undefined],
    ['stomp-websocket', '/ws'],
  ])('over %s', async (listener, path) => {
    const queue = `${listener}${count}`;
    await sendAndClose(listener, path, [
      'CONNECT\naccept-version:1.2\n\n\0',
      ...times(count, (i) => `SEND\ndestination:/queue/${queue}\nreceipt:${i}\n\n${BODY}\0`),
    ]);
    await expectStats(`queues/amqp.default.${queue}`, { ready: count });
  });

  it("over the native API's WebSocket", async () => {
    const event = JSON.stringify({ ClientID: 'c', Channel: `log${count}`, Body: BODY, Store: true });
    await sendAndClose(
      'native-rest',
      '/send/stream',
      times(count, () => event),
    );
    await expectStats(`logs?prefix=log${count}`, { logs: [{ events: count }] });
  });

  it('over pipelined HTTP', async () => {
    const body = JSON.stringify({ ClientID: 'c', Channel: `http${count}`, Body: BODY });
    const request = `POST /queue/send HTTP/1.1\r\nHost: 127.0.0.1\r\nContent-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
    await sendAndClose(
      'native-rest',
      undefined,
      times(count, () => request),
    );
    await expectStats(`queues/http${count}`, { ready: count });
  });
});
