import { booleanHeader } from '../header-values.js';
import type { StompSession } from '../session.js';
import type { Frame } from '../wire/frame.js';

/** NACK requeues the messages that an ACK would remove. With `requeue:false`, they are dead-lettered or dropped. */
export function nack(session: StompSession, frame: Frame): Promise<void> | undefined {
  return session.settle(frame, booleanHeader(frame.headers, 'requeue') === false ? 'reject' : 'returned');
}
