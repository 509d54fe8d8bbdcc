// Cuts a fan-out into journal entries, before its copies are built.
import type { ChannelName } from '../../../core/channel-name.ts';
import { sharesContent, type OutgoingMessage } from '../../../core/message.ts';

/** The most that one entry takes, unless it has only one copy. Shared content counts for each copy, as in the core's limit on a batch. */
export const ENTRY_MAX = { copies: 10_000, bytes: 128 * 2 ** 20 } as const;

export interface PartLimits {
  readonly copies: number;
  /** Of the content that a part stores. */
  readonly storedBytes: number;
}

/** Copies are built in parts of this size. */
export const BUILT_PART: PartLimits = { copies: ENTRY_MAX.copies, storedBytes: 16 * 2 ** 20 };
/** A crash repeats the copies of a move's earlier parts, so a move is split only if it must be. */
export const MOVED_PART: PartLimits = { copies: ENTRY_MAX.copies, storedBytes: ENTRY_MAX.bytes };

/** The memory of a copy's plan and of its outcome. */
const PLANNED_COPY_BYTES = 256;

/** A copy that need not have been built. */
export interface PlannedCopy {
  readonly channel: ChannelName;
  readonly bodyBytes: number;
  /** An estimate of the rest of its content. */
  readonly otherBytes: number;
  /** It refers to the content of the copy before it, if both are in one entry. */
  readonly isShared: boolean;
}

/** The copies from the index `from` to before `to`. */
export interface Part {
  readonly from: number;
  to: number;
  storedBytes: number;
}

export function planOf(messages: readonly OutgoingMessage[]): PlannedCopy[] {
  return messages.map((message, i) => ({
    channel: message.channel,
    bodyBytes: message.body.length,
    otherBytes: otherBytesOf(message),
    isShared: sharesContent(message, messages[i - 1]),
  }));
}

export function fitInOneEntry(messages: readonly OutgoingMessage[]): boolean {
  if (messages.length <= 1) return true;
  let bytes = 0;
  for (const message of messages) bytes += message.body.length + otherBytesOf(message);
  return messages.length <= ENTRY_MAX.copies && bytes <= ENTRY_MAX.bytes;
}

/** There is always at least one part. */
export function partsOf(copies: readonly PlannedCopy[], limits: PartLimits): Part[] {
  let part: Part = { from: 0, to: 0, storedBytes: 0 };
  const parts = [part];
  let bytes = 0;
  for (const { bodyBytes, otherBytes, isShared } of copies) {
    const size = bodyBytes + otherBytes;
    const isFull =
      part.to - part.from === limits.copies ||
      bytes + size > ENTRY_MAX.bytes ||
      (!isShared && part.storedBytes + size > limits.storedBytes);
    if (isFull && part.to > part.from) {
      parts.push((part = { from: part.to, to: part.to, storedBytes: 0 }));
      bytes = 0;
    }
    if (!isShared || part.to === part.from) part.storedBytes += size;
    bytes += size;
    part.to++;
  }
  return parts;
}

function otherBytesOf({ origin, metadata }: OutgoingMessage): number {
  return (origin?.bytes.length ?? 0) + (metadata?.length ?? 0);
}

export function largestOf(parts: readonly Part[]): number {
  return parts.reduce((largest, { storedBytes }) => Math.max(largest, storedBytes), 0);
}

/** The plans, and the published message from which the copies are made, as text and as bytes. */
export function planBytesOf(copies: readonly PlannedCopy[]): number {
  const largest = copies.reduce((bytes, { bodyBytes }) => Math.max(bytes, bodyBytes), 0);
  return copies.length * PLANNED_COPY_BYTES + 2 * largest;
}
