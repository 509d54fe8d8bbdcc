import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { WebSocketServer, type WebSocket } from 'ws';
import { nextTurn } from '../../base/turn.ts';
import { WebSocketStream, type Framing } from './stream.ts';

/** A stream over a socket that records its writes after the handshake. */
async function open(framing: Framing): Promise<{ stream: WebSocketStream; writes: string[] }> {
  const writes: string[] = [];
  const transport = new Duplex({
    read: () => undefined,
    writev(chunks: readonly { readonly chunk: Buffer }[], done) {
      writes.push(Buffer.concat(chunks.map(({ chunk }) => chunk)).toString('latin1'));
      done();
    },
  });
  const request = new IncomingMessage(new Socket());
  request.method = 'GET';
  request.headers = {
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': Buffer.alloc(16).toString('base64'),
  };
  const socket = await new Promise<WebSocket>((resolve) =>
    new WebSocketServer({ noServer: true }).handleUpgrade(request, transport, Buffer.alloc(0), resolve),
  );
  writes.length = 0;
  return { stream: new WebSocketStream(socket, transport, framing), writes };
}

describe('WebSocketStream', () => {
  it('sends the packets of one write as messages of their own, in one write', async () => {
    const { stream, writes } = await open({ packetEnd: (bytes, from) => bytes.indexOf(';', from) + 1 });
    stream.write('a;bb;c;');
    await nextTurn();
    expect(writes).toEqual(['\x82\x02a;\x82\x03bb;\x82\x02c;']);
    expect(stream.bytesWritten).toBe(7);
  });

  it('divides a backlog into several writes, in order', async () => {
    const { stream, writes } = await open({ packetEnd: (_, from) => from + 1 });
    await new Promise((resolve) => stream.write('ab'.repeat(300), resolve));
    expect(writes).toEqual([256, 44].map((count) => '\x82\x01a\x82\x01b'.repeat(count)));
  });

  it('sends the corked writes of a text protocol as messages of their own, in one write', async () => {
    const { stream, writes } = await open({ messages: 'text' });
    stream.cork();
    stream.write('a');
    stream.write(Buffer.from([0xff]));
    stream.uncork();
    await nextTurn();
    expect(writes).toEqual(['\x81\x01a\x82\x01\xff']);
  });
});
