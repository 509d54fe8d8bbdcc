/* The packet identifiers of messages to a client. The lower half is for the session's own queue, and the upper one for shared queues. */
import type { Delivery } from '../../../core/queue-types.ts';
import { PACKET_IDS } from '../config.ts';

/** It follows from the sequence, so it is the same after a reconnection and a restart without being stored [MQTT-4.4.0-1]. */
export function ownPacketId(
  { firstSequence }: { readonly firstSequence: number },
  { sequence }: Delivery,
): number {
  return ((((sequence - firstSequence) % PACKET_IDS) + PACKET_IDS) % PACKET_IDS) + 1;
}

/** A shared message goes back to its queue when the connection ends, so its identifier need not last. These count down from the top. */
export class SharedPacketIds {
  #last = 0;

  next(inUse: { has(packetId: number): boolean }): number {
    do this.#last = (this.#last % PACKET_IDS) + 1;
    while (inUse.has(0x10000 - this.#last));
    return 0x10000 - this.#last;
  }
}
