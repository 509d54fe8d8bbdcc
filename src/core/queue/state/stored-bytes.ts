import type { CoreContext } from '../../core-context.js';
import type { Position } from '../../ports/journal.js';
import { notOwner } from '../../ports/leadership.js';

/** `Journal.read`, but failures after leadership is lost become `notOwner`: the data may be discarded. */
export function readStored(
  { journal, tenure }: Pick<CoreContext, 'journal' | 'tenure'>,
  position: Position,
  length: number,
): Promise<Uint8Array> {
  return journal.read(position, length).catch((caught: unknown) => {
    throw tenure.held ? caught : notOwner();
  });
}
