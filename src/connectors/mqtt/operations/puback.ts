import type { Peer } from '../connection/peer.ts';
import type { Acknowledgement } from '../wire/packets.ts';

/** Section 3.4. A failure code ends the delivery too [MQTT-4.4.0-2]. */
export function puback({ session }: Peer, { packetId, reason }: Acknowledgement): undefined {
  session.deliveries?.puback(packetId, reason);
}
