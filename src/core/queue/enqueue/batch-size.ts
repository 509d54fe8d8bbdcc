import type { PackedEvents } from '../../log-types.ts';
import { sharesContent, type OutgoingMessage } from '../../message.ts';

/** What the limits of a batch apply to. */
export interface BatchSize {
  readonly count: number;
  readonly bytes: number;
  /** The part of `bytes` that repeats an earlier message, and is not stored again. */
  readonly sharedBytes: number;
  readonly largestBytes: number;
}

export const NO_CONTENT: BatchSize = { count: 0, bytes: 0, sharedBytes: 0, largestBytes: 0 };

export function sizeOf(messages: readonly OutgoingMessage[]): BatchSize {
  let bytes = 0;
  let sharedBytes = 0;
  let largestBytes = 0;
  let previous: OutgoingMessage | undefined;
  for (const message of messages) {
    const size = messageBytes(message);
    bytes += size;
    if (sharesContent(message, previous)) sharedBytes += size;
    if (size > largestBytes) largestBytes = size;
    previous = message;
  }
  return { count: messages.length, bytes, sharedBytes, largestBytes };
}

export function sizeOfPacked({ originLengths, bodyLengths }: PackedEvents): BatchSize {
  let bytes = 0;
  let largestBytes = 0;
  for (let i = 0; i < bodyLengths.length; i++) {
    const size = (originLengths[i] as number) + (bodyLengths[i] as number);
    bytes += size;
    if (size > largestBytes) largestBytes = size;
  }
  return { count: bodyLengths.length, bytes, sharedBytes: 0, largestBytes };
}

/** Estimated size. Strings count one byte per character, since the worst case of three would overstate it. */
function messageBytes(message: OutgoingMessage): number {
  let bytes = message.body.length + (message.origin?.bytes.length ?? 0) + (message.metadata?.length ?? 0);
  if (message.tags !== undefined && message.tags.size > 0) {
    for (const [key, value] of message.tags) bytes += key.length + value.length;
  }
  return bytes;
}
