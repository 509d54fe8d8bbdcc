import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { WebSocketServer } from 'ws';
import { realTime } from '../../../base/clock.js';
import { budgetWebSocket } from '../../../transport/bodies/web-socket-budget.js';
import { browserGuard } from '../../../transport/browser-guard/guard.js';
import type { ServerContext, Session, SessionContext } from '../../kit/hosting/protocol.js';
import { DEFAULT_HTTP_LIMITS, type HttpExchange } from '../../../transport/http/http-listener.js';
import { Http1Server } from '../../../transport/http1/server.js';
import { WebSocketStream } from '../../../transport/net/web-socket-stream.js';
import { webSockets } from '../../kit/on-demand.js';
import type { Shared } from '../shared.js';
import { NO_BYTES } from '../wire/packets.js';
import { CONNECT_MS_MAX, Connection } from './connection.js';

const SUBPROTOCOLS: readonly string[] = ['mqtt', 'mqttv3.1'];
/** A WebSocket message may hold several packets, so it may be this much larger than one. */
const MESSAGE_MARGIN_BYTES = 1024 * 1024;

/** MQTT in the binary messages of WebSockets (section 6), on any path. */
export class WebSockets {
  readonly #http: Http1Server;
  readonly #packetBytesMax: number;
  readonly #upgrades = new WeakMap<Socket, (exchange: HttpExchange) => void>();
  #server: WebSocketServer | undefined;

  constructor(context: ServerContext, packetBytesMax: number) {
    const { clock, log, bodies } = context;
    this.#packetBytesMax = packetBytesMax;
    this.#http = new Http1Server({
      limits: { ...DEFAULT_HTTP_LIMITS, bodyBytesMax: 0 },
      clock,
      log,
      bodies,
      head: browserGuard(context),
      handle: (exchange) => this.#upgrades.get(exchange.socket)?.(exchange),
      refuseOversize: (exchange) => exchange.reply(413, [], ''),
    });
  }

  open(context: SessionContext, shared: Shared): Session {
    const { socket, bodies, clock } = context;
    const deadline = realTime(clock).after(CONNECT_MS_MAX, () => socket.destroy());
    const needsLogin = context.isLoginRequired || !shared.users.isEmpty;
    let connection: Connection | undefined;
    this.#upgrades.set(socket, (exchange) => {
      const detached =
        exchange.header('upgrade')?.toLowerCase() === 'websocket' ? exchange.upgrade() : undefined;
      if (detached === undefined) {
        exchange.reply(
          426,
          ['Upgrade', 'websocket', 'Connection', 'Upgrade'],
          'This port serves MQTT over WebSocket.',
        );
        return;
      }
      // The parts of a request that the handshake reads.
      const request = { method: exchange.method, url: exchange.url, headers: exchange.headers };
      this.#handshakes().handleUpgrade(
        request as unknown as IncomingMessage,
        socket,
        detached.rest,
        (webSocket) => {
          deadline.cancel();
          budgetWebSocket(webSocket, socket, {
            bodies,
            clock,
            hasLoggedIn: () => !needsLogin || connection?.peer !== undefined,
          });
          const stream = new WebSocketStream(webSocket);
          // A write to a broken connection fails, and the socket's close event follows.
          connection = new Connection(
            context,
            shared,
            stream.on('error', () => undefined),
          );
          socket.resume();
        },
      );
    });
    const http = this.#http.serve(socket, NO_BYTES);
    socket.resume();
    return {
      describe: () => connection?.describe() ?? { consumes: [] },
      drain: () => (connection ?? http).drain(),
      destroy: () => {
        deadline.cancel();
        connection?.destroy();
      },
    };
  }

  #handshakes(): WebSocketServer {
    return (this.#server ??= new (webSockets().WebSocketServer)({
      noServer: true,
      clientTracking: false,
      perMessageDeflate: false,
      maxPayload: this.#packetBytesMax + MESSAGE_MARGIN_BYTES,
      handleProtocols: (offered) => SUBPROTOCOLS.find((name) => offered.has(name)) ?? false,
    }));
  }
}
