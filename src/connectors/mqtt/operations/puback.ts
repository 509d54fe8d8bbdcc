import type { Peer } from '../connection/peer.js';
import type { Acknowledgement } from '../wire/packets.js';

/** Section 3.4. A failure code ends the delivery too [MQTT-4.4.0-2]. */
export function puback({ session }: Peer, { packetId, reason }: Acknowledgement): undefined {
  session.deliveries?.puback(packetId, reason);
}
