import type { Peer } from '../connection/peer.ts';
import type { Disconnect } from '../wire/packets.ts';
import { protocolError, REASON } from '../wire/reasons.ts';

/** Section 3.14. */
export function disconnect(
  { connection, session }: Peer,
  { reason, sessionExpirySeconds }: Disconnect,
): undefined {
  const { sessions, config } = connection.shared;
  if (sessionExpirySeconds !== undefined) {
    if (
      session.expirySeconds === 0 &&
      sessionExpirySeconds > 0 &&
      config.capabilities.maxSessionExpirySeconds > 0
    )
      throw protocolError('A DISCONNECT cannot give an expiry interval to a session that had none');
    session.expirySeconds = Math.min(sessionExpirySeconds, config.capabilities.maxSessionExpirySeconds);
  }
  if (reason === REASON.success) sessions.discardWill(session);
  connection.end(undefined);
}
