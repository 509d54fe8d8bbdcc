import type { CoreContext } from '../core-context.js';
import type { Position } from '../ports/journal.js';
import { notOwner } from '../ports/tenure.js';

/** `Journal.read` for a caller's sake. What a former owner looks for, the next one may have discarded: that is no damage. */
export function readStored(
  { journal, tenure }: Pick<CoreContext, 'journal' | 'tenure'>,
  position: Position,
  length: number,
): Promise<Uint8Array> {
  return journal.read(position, length).catch((caught: unknown) => {
    throw tenure.held ? caught : notOwner();
  });
}
