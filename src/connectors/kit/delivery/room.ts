import type { BrokerView } from '../../../core/broker-api.js';
import type { ChannelName } from '../../../core/channel-name.js';

/** How much a queue can take before it drops its oldest messages. Moves and redrives stop there, because they must lose nothing. */
export class Room {
  #messages = Infinity;
  #bytes = Infinity;

  /** In a cluster, refresh the queue's counts first. `alsoIfRejecting` applies the limit to a queue that refuses new messages too. */
  constructor(broker: BrokerView, queue: ChannelName, { alsoIfRejecting = false } = {}) {
    const stats = broker.queueStats(broker.baseOf(queue));
    if (stats === undefined || (stats.settings.overflow !== 'drop-head' && !alsoIfRejecting)) return;
    const { maxLength, maxLengthBytes } = stats.settings;
    if (maxLength !== 0) this.#messages = maxLength - stats.ready;
    // These bytes include more than the limit counts, which errs on the safe side.
    if (maxLengthBytes !== 0) this.#bytes = maxLengthBytes - stats.bytes;
  }

  /** Takes the room for a message. Once one does not fit, no later one does, which keeps their order. */
  take(body: Uint8Array): boolean {
    this.#messages--;
    this.#bytes -= body.length;
    return this.#messages >= 0 && this.#bytes >= 0;
  }
}

export function noRoomText(queue: ChannelName): string {
  return `'${queue}' is at its length limit and would drop its oldest messages. Consume some, or raise the limit.`;
}
