import type { Peer } from '../connection/peer.ts';
import { PINGRESP } from '../wire/encode.ts';

/** Section 3.12. It does not wait for earlier publishes, so that a slow disk does not look like a dead connection. */
export function pingreq({ connection }: Peer): undefined {
  connection.output.write(PINGRESP);
}
