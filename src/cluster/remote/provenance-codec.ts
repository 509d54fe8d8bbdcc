import type { ByteReader, ByteWriter } from '../../base/bytes.js';
import type { OutgoingMessage, Provenance } from '../../core/message.js';
import { readValue, writeValue } from './values.js';
import type { Transfer } from '../../core/queue-types.js';

/*
 * Only message events need the provenance, so it comes last in a call's frame, where an older node ignores it. It is a
 * list with one entry for each message: the value, or `SAME` if it equals that of the previous message.
 */
const SAME = true;

/** A transfer follows the list. An older node ignores it too, and stores an ordinary send. */
export function writeProvenance(
  w: ByteWriter,
  messages: readonly OutgoingMessage[],
  transfer?: Transfer,
): void {
  if (transfer === undefined && messages.every(({ provenance }) => provenance === undefined)) return;
  const entries = messages.map(({ provenance }, i) =>
    i > 0 && provenance === messages[i - 1]?.provenance ? SAME : provenance,
  );
  writeValue(w, entries);
  if (transfer !== undefined) writeValue(w, transfer);
}

/** Reads what `writeProvenance` wrote, if anything, and adds it to the messages that were just decoded. */
export function readProvenance(r: ByteReader, messages: readonly OutgoingMessage[]): void {
  if (r.done) return;
  let provenance: Provenance | undefined;
  for (const [i, entry] of (readValue(r) as (Provenance | typeof SAME | undefined)[]).entries()) {
    if (entry !== SAME) provenance = entry;
    Object.assign(messages[i] ?? {}, { provenance });
  }
}

/** Call it after `readProvenance`. */
export function readTransfer(r: ByteReader): Transfer | undefined {
  return r.done ? undefined : (readValue(r) as Transfer);
}
