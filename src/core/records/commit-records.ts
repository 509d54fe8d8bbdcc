import type { ByteWriter } from '../../base/bytes.ts';
import { RecordType } from './records.ts';

/* The writers of the records that need the store feature `COMMITS`. Each record ends with its content. */

export function writeReplace(w: ByteWriter, queue: number, sequence: number, content: Uint8Array): void {
  w.u8(RecordType.replace);
  w.u32(queue);
  w.u64(sequence);
  w.u32(content.length);
  w.bytes(content);
}

/** The state is stored as the body of a message. Without `content`, the record removes it. */
export function writeGroupState(
  w: ByteWriter,
  { queue, group, at }: { readonly queue: number; readonly group: string; readonly at: number },
  content: Uint8Array | undefined,
): void {
  w.u8(RecordType.groupState);
  w.u32(queue);
  w.text(group);
  w.u64(at);
  w.u32(content?.length ?? 0);
  if (content !== undefined) w.bytes(content);
}
