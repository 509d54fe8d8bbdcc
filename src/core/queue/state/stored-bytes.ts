import type { CoreContext } from '../../core-context.ts';
import { DamagedBytes, type Position } from '../../ports/journal.ts';
import { notLeader } from '../../ports/leadership.ts';

/** `Journal.read`, but failures after leadership is lost become `notLeader`: the data may be discarded. */
export function readStored(
  { journal, leadership }: Pick<CoreContext, 'journal' | 'leadership'>,
  position: Position,
  length: number,
  isStreaming?: boolean,
): Promise<Uint8Array> {
  return journal.read(position, length, isStreaming).catch((caught: unknown) => {
    throw leadership.held ? caught : notLeader();
  });
}

/** Like `readStored`, but returns damage instead of rejecting with it. */
export function readOrDamage(
  core: Pick<CoreContext, 'journal' | 'leadership'>,
  position: Position,
  length: number,
  isStreaming?: boolean,
): Promise<Uint8Array | DamagedBytes> {
  return readStored(core, position, length, isStreaming).catch((caught: unknown) => {
    if (caught instanceof DamagedBytes) return caught;
    throw caught;
  });
}
