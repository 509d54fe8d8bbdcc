import { ByteReader } from '../../base/bytes.ts';
import { BrokerError } from '../errors.ts';
import type { Position } from '../ports/journal.ts';
import { RecordType } from '../records/records.ts';

/**
 * An import begins by writing an empty body from this position, which no real body has, and ends with a checkpoint behind it. So only
 * an unfinished import's first entry is ever replayed. Earlier releases ignore it.
 */
export const IMPORT_BEGUN: Position = 2 ** 50 - 1;

/** Whether a journal entry is the one with which an import begins. */
export function beginsImport(payload: Uint8Array): boolean {
  const r = new ByteReader(payload);
  return !r.done && r.u8() === RecordType.relocate && r.u64() === IMPORT_BEGUN;
}

export function unfinishedImport(): BrokerError {
  return new BrokerError(
    'precondition',
    'An import into this store did not finish, so it lacks its queues and messages. Run polymq store import again',
  );
}
