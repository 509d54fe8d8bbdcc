import type { PeerConnection } from '../../../transport/net/tcp-listener.ts';
import type { Session, SessionContext } from './protocol.ts';

/** The session of a connection that cleans up by itself when the socket closes. */
export function peerSession({ socket }: SessionContext, peer: PeerConnection): Session {
  return {
    describe: () => ({ consumes: [] }),
    endDeliveries: () => peer.endDeliveries?.(),
    drain: () => peer.drain(),
    destroy() {
      // After a close by the client, the connection may still have to run what the client sent last.
      if (!socket.destroyed) peer.destroy();
    },
  };
}
