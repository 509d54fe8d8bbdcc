import { booleanHeader } from '../header-values.ts';
import type { StompSession } from '../session.ts';
import type { Frame } from '../wire/frame.ts';

/** NACK requeues the messages that an ACK would remove. With `requeue:false`, they are dead-lettered or dropped. */
export function nack(session: StompSession, frame: Frame): Promise<void> | undefined {
  return session.settle(frame, booleanHeader(frame.headers, 'requeue') === false ? 'reject' : 'returned');
}
