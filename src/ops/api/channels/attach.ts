/** A live watch over a WebSocket, as `kubemqctl queues attach` opens it. */
import type { Socket } from 'node:net';
import * as v from 'valibot';
import { WebSocketServer, type WebSocket } from 'ws';
import { oneOf } from '../../../input/schemas/shapes.ts';
import { BrokerError } from '../../../core/errors.ts';
import { isUpgrade } from '../../../transport/api/upgrades.ts';
import { measureOutput } from '../../../transport/net/socket-memory.ts';
import type { WatchOutput } from '../../watch/watch-stream.ts';
import { readBody } from '../messages/message-json.ts';
import type { ApiClients } from '../requests/clients.ts';
import type { Json } from '../responses/json.ts';
import type { Routes } from '../security/declared-routes.ts';
import { ATTACH_PATH } from '../security/browser-guard.ts';
import { startWatch, watchQuery, type WatchParts } from './watch.ts';
import { eventsOf, joinScope } from '../../../transport/net/connection-scope.ts';

/** By KubeMQ's name. */
const KINDS = {
  queue: 'queue',
  events_store: 'log',
  events: 'events',
  commands: 'commands',
  queries: 'queries',
} as const;
/** A client sends only `start`. */
const MESSAGE_BYTES_MAX = 1024;
const GOING_AWAY = 1001;

export const attachQuery = v.object({
  ...watchQuery.entries,
  kind: oneOf(['queue', 'events_store', 'events', 'commands', 'queries']),
});

export function attachRoute(app: Routes, clients: ApiClients, parts: WatchParts): void {
  const handshake = new WebSocketServer({
    noServer: true,
    clientTracking: false,
    maxPayload: MESSAGE_BYTES_MAX,
  });
  app.get(ATTACH_PATH, { exposeHeadRoute: false }, async (request, reply) => {
    const { channel, kind } = readBody(attachQuery, request.query);
    const { stream, warnings } = await startWatch(channel, clients.clientOf(request), parts);
    const { socket } = request.raw;
    if (!isUpgrade(request.raw) || socket.destroyed) {
      stream.leave();
      throw new BrokerError('invalid-argument', 'This route needs a WebSocket handshake, which has no body.');
    }
    reply.hijack();
    parts.streams.track(request, reply.raw, stream);
    handshake.handleUpgrade(request.raw, socket, Buffer.alloc(0), (webSocket) => {
      // The library closes the connection after an error.
      webSocket.on('error', () => undefined);
      joinScope(webSocket, socket);
      eventsOf(webSocket).on('ping', () => measureOutput(socket));
      stream.begin(outputOf(webSocket, socket, KINDS[kind]), warnings);
    });
  });
}

/** Each message is one line of JSON. `kubemqctl` prints any text as it is. */
function outputOf(
  webSocket: WebSocket,
  socket: Socket,
  kind: Json<'WatchedMessage'>['resourceKind'],
): WatchOutput {
  return {
    isFull: () => socket.writableNeedDrain,
    onDrain: (listener) => void eventsOf(socket).on('drain', listener),
    beat: () => webSocket.ping(),
    write(lines) {
      for (const line of lines) {
        if (!('channel' in line)) webSocket.send(noticeOf(line));
        else if (line.resourceKind === kind) webSocket.send(JSON.stringify(line));
      }
      measureOutput(socket);
    },
    end(reason) {
      webSocket.send(`The watch has ended: ${reason.message}`);
      webSocket.close(GOING_AWAY);
    },
  };
}

function noticeOf({ watching, missed, warning }: Json<'WatchNotice'>): string {
  if (watching !== undefined) return 'Broker connected.';
  return warning ?? `${missed ?? 0} messages are not shown, because they came too fast.`;
}
