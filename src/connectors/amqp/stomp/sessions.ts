import type { OpenSession, PortContext } from '../../kit/hosting/protocol.ts';
import { peerSession } from '../../kit/hosting/sessions.ts';
import { webSocketSessions } from '../../kit/hosting/web-socket-sessions.ts';
import type { ConnectionContext } from '../connection/context.ts';
import { STOMP_LIMITS, type StompConfig } from './config.ts';
import { StompConnection } from './connection.ts';

/** What all STOMP connections share. */
export interface StompContext {
  readonly amqp: ConnectionContext;
  readonly config: StompConfig;
}

export function stompSessions(listener: string, stomp: StompContext, port: PortContext): OpenSession {
  if (listener !== 'stomp-websocket')
    return (context) => {
      const { socket, loginDeadline } = context;
      // A client may end its side and still wait for its receipts.
      socket.allowHalfOpen = true;
      return peerSession(
        context,
        new StompConnection(stomp, { listener, socket, transport: socket, loginDeadline }),
      );
    };
  return webSocketSessions(port, {
    subprotocols: ['v12.stomp', 'v11.stomp', 'v10.stomp', 'stomp'],
    messageBytesMax: stomp.amqp.config.maxMessageSize + 2 * STOMP_LIMITS.headBytes,
    messages: stomp.config.webSocketFrames,
    hint: 'This port serves STOMP over WebSocket. SockJS is not supported',
    open(context, socket) {
      const { socket: transport, loginDeadline } = context;
      const connection = new StompConnection(stomp, { listener, socket, transport, loginDeadline });
      return { session: peerSession(context, connection), hasLoggedIn: () => connection.running };
    },
  });
}
