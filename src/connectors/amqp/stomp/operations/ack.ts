import type { StompSession } from '../session.ts';
import type { Frame } from '../wire/frame.ts';

/** ACK removes a message. In the mode `client`, it also removes the earlier ones of the same subscription. */
export function ack(session: StompSession, frame: Frame): Promise<void> | undefined {
  return session.settle(frame, 'ack');
}
