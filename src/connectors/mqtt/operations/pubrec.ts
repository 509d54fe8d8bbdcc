import type { Peer } from '../connection/peer.ts';
import type { Acknowledgement } from '../wire/packets.ts';
import { FIRST_FAILURE, REASON } from '../wire/reasons.ts';

/** Section 3.5. */
export function pubrec(peer: Peer, { packetId, reason }: Acknowledgement): undefined {
  const { deliveries } = peer.session;
  if (deliveries !== undefined) deliveries.pubrec(packetId, reason);
  else if (reason < FIRST_FAILURE) peer.acknowledge('pubrel', packetId, REASON.packetIdentifierNotFound);
}
