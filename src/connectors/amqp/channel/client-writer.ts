import type { FrameWriter } from '../wire/frame-writer.ts';
import type { DeliveredContent } from '../topology/direct-replies.ts';

/** Where a session puts what it has for its client: frames for AMQP 0-9-1, and calls for the protocols in `translated/`. */
export interface ClientWriter extends Pick<FrameWriter, 'method' | 'ack' | 'nack' | 'getOk' | 'return'> {
  deliver(
    ...parts: [
      channel: number,
      consumerTag: Uint8Array,
      tag: number,
      redelivered: boolean,
      content: DeliveredContent,
    ]
  ): void;
}
