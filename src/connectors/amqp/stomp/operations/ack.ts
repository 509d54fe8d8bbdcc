import type { StompSession } from '../session.js';
import type { Frame } from '../wire/frame.js';

/** ACK removes a message. In the mode `client`, it also removes the earlier ones of the same subscription. */
export function ack(session: StompSession, frame: Frame): Promise<void> | undefined {
  return session.settle(frame, 'ack');
}
