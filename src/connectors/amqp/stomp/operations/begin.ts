import type { StompSession } from '../session.ts';
import type { Frame } from '../wire/frame.ts';

/** BEGIN opens a transaction. A connection may have several at once. */
export function begin(session: StompSession, frame: Frame): void {
  session.transactions.begin(frame);
}
