import { HELD_MESSAGE_BYTES } from '../base/memory/holder.ts';
import { PINNED_FACTOR_MAX } from '../base/memory/owned-bytes.ts';
import { MessageView } from './message-codec.ts';
import type { Delivery } from './queue-types.ts';

/**
 * For a caller that keeps deliveries until its client answers. Their contents are views of larger buffers, so a slow trickle would keep one
 * such buffer alive for each message. The contents are copied, unless the batch takes up a good part of its buffers.
 */
export function unpinDeliveries(deliveries: readonly Delivery[]): void {
  let heldBytes = 0;
  let pinnedBytes = 0;
  let last: ArrayBufferLike | undefined;
  for (const { message } of deliveries) {
    if (!(message instanceof MessageView)) continue;
    const { buffer, length } = message.payload;
    heldBytes += length + HELD_MESSAGE_BYTES;
    if (buffer !== last) pinnedBytes += buffer.byteLength;
    last = buffer;
  }
  if (pinnedBytes > heldBytes * PINNED_FACTOR_MAX)
    for (const { message } of deliveries) if (message instanceof MessageView) message.unpin();
}
