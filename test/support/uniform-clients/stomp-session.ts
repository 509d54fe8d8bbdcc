/* A connection of stomp.js, over TCP or a WebSocket, on which every frame can wait for its receipt. */
import type { Socket } from 'node:net';
import { Client } from '@stomp/stompjs';
import { WebSocket } from 'ws';
import type { Endpoint, Protocol } from './client.ts';
import { addressOf, defined, Lifetime, openSocket } from './parts.ts';

export const WEBSOCKET_LISTENER = 'stomp-websocket';

export type Headers = Readonly<Record<string, string | number | undefined>>;
export type StompSession = Awaited<ReturnType<typeof openStomp>>;

/** The part of a WebSocket that the library uses. */
function asWebSocket(socket: Socket) {
  const wrapper = {
    url: '',
    readyState: WebSocket.OPEN,
    onopen: null,
    onerror: null,
    onmessage(_event: { data: Buffer }) {},
    onclose(_event: object) {},
    send: (data: string | ArrayBuffer) => socket.write(typeof data === 'string' ? data : Buffer.from(data)),
    close: () => socket.end(),
  };
  socket.on('data', (data: Buffer) => wrapper.onmessage({ data })).on('close', () => wrapper.onclose({}));
  return wrapper;
}

export async function openStomp(endpoint: Endpoint, protocol: Protocol, signal?: AbortSignal) {
  const lifetime = new Lifetime(signal);
  const { host, port } = addressOf(endpoint, protocol);
  const createConnection = (): Socket => openSocket(endpoint, protocol, lifetime);
  const client = new Client();
  client.webSocketFactory = () =>
    protocol.listener === WEBSOCKET_LISTENER
      ? new WebSocket(`ws://${host}:${port}/ws`, 'v12.stomp', { createConnection })
      : asWebSocket(createConnection());
  client.reconnectDelay = 0;
  client.heartbeatIncoming = 0;
  client.heartbeatOutgoing = 600_000;
  Object.assign(
    client.connectHeaders,
    defined({ login: endpoint.login?.user, passcode: endpoint.login?.token }),
  );
  client.onStompError = ({ headers, body }) =>
    lifetime.end(new Error(`ERROR ${headers['message'] ?? ''}: ${body}`));
  client.activate();
  await lifetime.run(() => new Promise((resolve) => (client.onConnect = resolve)));

  // The library's own functions cannot ask for the receipt of every frame.
  const { _stompHandler: handler } = client as unknown as {
    _stompHandler: { _transmit(frame: object): void };
  };
  let count = 0;
  const newId = (): string => String(++count);
  const write = (command: string, headers: Headers, binaryBody?: Buffer): void =>
    handler._transmit({ command, headers: defined(headers), binaryBody });
  const call = (command: string, headers: Headers, binaryBody?: Buffer): Promise<void> =>
    lifetime.run(
      () =>
        new Promise((resolve) => {
          const receipt = newId();
          client.watchForReceipt(receipt, () => resolve());
          write(command, { ...headers, receipt }, binaryBody);
        }),
    );
  return { client, lifetime, newId, write, call };
}
