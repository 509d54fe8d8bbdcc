import type { Peer } from '../connection/peer.ts';
import type { Acknowledgement } from '../wire/packets.ts';

/** Section 3.7. */
export function pubcomp({ session }: Peer, { packetId }: Acknowledgement): undefined {
  session.deliveries?.pubcomp(packetId);
}
