import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { onTestFinished } from 'vitest';
import { createWebSocketStream, WebSocket } from 'ws';
import { pollThreadsOf, ThreadSocket } from '../../../src/transport/net/threads/thread-socket.ts';
import { watchThreadSockets } from '../../support/broker/thread-sockets.ts';

export const ENDINGS = ['resets', 'closes', 'half-closes'] as const;
export type Ending = (typeof ENDINGS)[number];

export interface RelayTarget {
  readonly port: number;
  /** With a certificate authority, the relay speaks TLS to the broker. */
  readonly authority: string | undefined;
  readonly alpn?: string | undefined;
  /** With a path, the relay puts its client's bytes into a WebSocket's messages. */
  readonly webSocketPath?: string | undefined;
}

/** Carries one plain connection to a broker in this process, so that a test can choose its transport and how it ends. */
export interface Relay {
  /** Where the client connects. */
  readonly port: number;
  /** The broker's end of the TCP connection. */
  readonly brokerEnd: Socket;
  /** Resolves when the broker's end has read everything that the relay has sent. */
  read(): Promise<void>;
  /** Resolves when the broker has had time to notice. */
  end(ending: Ending): Promise<void>;
}

async function dial({ port, authority, alpn, webSocketPath }: RelayTarget): Promise<[Socket, Duplex]> {
  const tcp = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => undefined);
  await once(tcp, 'connect');
  const options = { socket: tcp, ca: authority, servername: 'localhost', ALPNProtocols: alpn && [alpn] };
  const socket = authority === undefined ? tcp : connectTls(options);
  if (socket !== tcp) await once(socket, 'secureConnect');
  if (webSocketPath === undefined) return [tcp, socket];
  const url = `ws://127.0.0.1:${port}${webSocketPath}`;
  const webSocket = new WebSocket(url, { createConnection: () => socket });
  await once(webSocket, 'open');
  return [tcp, createWebSocketStream(webSocket)];
}

export async function startRelay(target: RelayTarget): Promise<Relay> {
  const accepted: Socket[] = [];
  const note = (message: unknown): void => void accepted.push((message as { socket: Socket }).socket);
  subscribe('net.server.socket', note);
  const threadSockets = watchThreadSockets();
  const [tcp, far] = await dial(target);
  far.on('error', () => undefined);
  const server = createServer({ noDelay: true }, (near) => {
    near.on('error', () => undefined).pipe(far, { end: false });
    far.pipe(near, { end: false });
    onTestFinished(() => void near.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    tcp.destroy();
  });
  const find = () =>
    [...accepted, ...threadSockets()].findLast(({ remotePort }) => remotePort === tcp.localPort);
  while (find() === undefined) await new Promise(setImmediate);
  unsubscribe('net.server.socket', note);
  const brokerEnd = find()!;
  // A thread's socket counts decrypted bytes, and each turn waits for the thread to read.
  const hasRead = () => brokerEnd instanceof ThreadSocket || brokerEnd.bytesRead >= tcp.bytesWritten;
  const turn = () => Promise.all([new Promise(setImmediate), pollThreadsOf([brokerEnd])]);
  return {
    port: (server.address() as AddressInfo).port,
    brokerEnd,
    async read() {
      // The bytes pass several streams, each of which takes a turn.
      for (let quiet = 0; quiet < 5; quiet = hasRead() ? quiet + 1 : 0) await turn();
    },
    async end(ending) {
      if (ending === 'resets') tcp.resetAndDestroy();
      else if (ending === 'closes') tcp.destroy();
      else far.end();
      for (let turns = 0; turns < 10; turns++) await turn();
    },
  };
}
