import type { OpenSession, PortContext } from '../../kit/hosting/protocol.ts';
import { webSocketSessions } from '../../kit/hosting/web-socket-sessions.ts';
import type { Shared } from '../shared.ts';
import { packetEnd } from '../wire/framing.ts';
import { Connection } from './connection.ts';

/** A WebSocket message may hold several packets, so it may be this much larger than one. */
const MESSAGE_MARGIN_BYTES = 1024 * 1024;

/** MQTT in the binary messages of WebSockets (section 6). */
export function webSockets(port: PortContext, shared: Shared): OpenSession {
  return webSocketSessions(port, {
    subprotocols: ['mqtt', 'mqttv3.1'],
    messageBytesMax: shared.config.capabilities.maxPacketSizeBytes + MESSAGE_MARGIN_BYTES,
    // The standard allows several packets in a message, but Paho's C client then leaves some unread until more data arrives.
    packetEnd,
    hint: 'This port serves MQTT over WebSocket.',
    open(context, stream) {
      const needsLogin = context.isLoginRequired || !shared.users.isEmpty;
      const session = new Connection(context, shared, stream);
      return { session, hasLoggedIn: () => !needsLogin || session.peer !== undefined };
    },
  });
}
