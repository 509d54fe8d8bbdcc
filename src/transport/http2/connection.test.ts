import { once } from 'node:events';
import { connect, type ClientHttp2Session, type IncomingHttpHeaders } from 'node:http2';
import { createServer, type AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { Http2Connection } from './connection.ts';
import { encodeHeaders } from './hpack-encoder.ts';
import { HTTP2_LIMITS } from './limits.ts';
import { PrefaceReader } from './preface.ts';

/** Node's client, connected to a server that answers every request with 204. */
async function connectClient(headerTableSize: number): Promise<ClientHttp2Session> {
  const server = createServer((socket) => {
    const preface = new PrefaceReader();
    let connection: Http2Connection | undefined;
    socket.on('error', () => socket.destroy());
    socket.on('data', (chunk: Buffer) => {
      const greeting = connection === undefined ? preface.push(chunk) : { kind: 'http2', rest: chunk };
      if (!('rest' in greeting)) return;
      connection ??= new Http2Connection({
        socket,
        limits: HTTP2_LIMITS,
        clock: new ManualClock(),
        log: silentLog,
        open: (stream) => {
          stream.respond(encodeHeaders([[':status', '204']]), true);
          return undefined;
        },
      });
      connection.read(greeting.rest);
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const client = connect(`http://127.0.0.1:${port}`, { settings: { headerTableSize } });
  onTestFinished(() => {
    client.destroy();
    server.close();
  });
  return client;
}

async function statusOf(client: ClientHttp2Session): Promise<unknown> {
  const request = client.request({ ':path': '/' });
  const [headers] = (await Promise.race([once(request, 'response'), once(request, 'close')])) as [
    IncomingHttpHeaders?,
  ];
  return headers?.[':status'];
}

describe('SETTINGS_HEADER_TABLE_SIZE', () => {
  it.each([0, 1024, 4096, 65_536])('answers a client that sets it to %i', async (size) => {
    const client = await connectClient(size);
    expect([await statusOf(client), await statusOf(client)]).toEqual([204, 204]);
  });

  it('answers a client that lowers it between requests', async () => {
    const client = await connectClient(4096);
    for (const headerTableSize of [4096, 1024, 8192, 0]) {
      await new Promise((resolve) => client.settings({ headerTableSize }, resolve));
      expect(await statusOf(client)).toBe(204);
    }
  });
});
