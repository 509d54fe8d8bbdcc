import type { HostedProtocol, OpenSession, PortContext } from '../kit/hosting/protocol.ts';
import { peerSession } from '../kit/hosting/sessions.ts';
import { AMQP10_LISTENER } from './amqp10/descriptor.ts';
import type { AmqpConfig } from './config.ts';
import { AmqpConnection } from './connection/connection.ts';
import type { ConnectionContext } from './connection/context.ts';
import { AmqpServer, type AmqpShared } from './server.ts';
import type { StompConfig } from './stomp/config.ts';

/** Room for method and header frames in a WebSocket message that holds one whole publish. */
const FRAMES_BYTES = 256 * 1024;

export function loadProtocol(config: AmqpConfig, stomp: StompConfig): HostedProtocol<AmqpShared> {
  return {
    createServer: (context) => AmqpServer.create(context, config, stomp.topicExchange),
    async sessionsOf(listener, shared, port): Promise<OpenSession> {
      const { amqp } = shared;
      if (listener.startsWith('stomp'))
        return (await import('./stomp/sessions.ts')).stompSessions(listener, { amqp, config: stomp }, port);
      if (listener === 'amqp-websocket') return webSockets(amqp, port);
      if (listener === 'amqp-management') {
        const api = await shared.loadManagement();
        return (context) => peerSession(context, api.serve(context.socket));
      }
      if (listener === AMQP10_LISTENER) {
        const { serveRabbitMq } = await import('./amqp10/dialect.ts');
        return (context) => serveRabbitMq(amqp, context);
      }
      return (context) => peerSession(context, new AmqpConnection(amqp, context.socket, context));
    },
  };
}

async function webSockets(amqp: ConnectionContext, port: PortContext): Promise<OpenSession> {
  const { webSocketSessions } = await import('../kit/hosting/web-socket-sessions.ts');
  return webSocketSessions(port, {
    subprotocols: ['amqp'],
    messageBytesMax: amqp.config.maxMessageSize + FRAMES_BYTES,
    hint: 'AMQP over WebSocket',
    open(context, stream) {
      const connection = new AmqpConnection(amqp, stream, context);
      return {
        session: peerSession(context, connection),
        hasLoggedIn: () => connection.hasLoggedIn,
      };
    },
  });
}
