import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { OutgoingMessage, Provenance } from '../../core/message.ts';
import { readValue, writeValue } from './values.ts';

/*
 * Only message events need the provenance, so it comes last in a call's frame, and may be absent. It is a
 * list with one entry for each message: the value, or `SAME` if it equals that of the previous message. If a message has a due time,
 * the list ends with one more entry, which has those of all messages.
 */
const SAME = true;

/** Writes the list if it is needed, or if another value follows it in the frame. */
export function writeProvenance(
  w: ByteWriter,
  messages: readonly OutgoingMessage[],
  isFollowed = false,
): void {
  const hasDueTime = messages.some(({ policy }) => policy?.dueAt !== undefined);
  if (!isFollowed && !hasDueTime && messages.every(({ provenance }) => provenance === undefined)) return;
  const entries = messages.map(({ provenance }, i) =>
    i > 0 && provenance === messages[i - 1]?.provenance ? SAME : provenance,
  );
  writeValue(w, hasDueTime ? [...entries, messages.map(({ policy }) => policy?.dueAt)] : entries);
}

/** Reads what `writeProvenance` wrote, if anything, and adds it to the messages that were just decoded. */
export function readProvenance(r: ByteReader, messages: readonly OutgoingMessage[]): void {
  if (r.done) return;
  const entries = readValue(r) as unknown[];
  const dueTimes = entries[messages.length] as (number | undefined)[] | undefined;
  let provenance: Provenance | undefined;
  for (const [i, message] of messages.entries()) {
    if (entries[i] !== SAME) provenance = entries[i] as Provenance | undefined;
    Object.assign(message, { provenance });
    if (dueTimes?.[i] !== undefined) Object.assign(message.policy ?? {}, { dueAt: dueTimes[i] });
  }
}

/** Reads the transfer, if the frame has one. Call it after `readProvenance`. */
