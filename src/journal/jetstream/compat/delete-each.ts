import type { StoredMessage } from '../stream.ts';
import { byVote, type VoteParts } from '../vote.ts';

const DELETES_IN_FLIGHT = 16;
/** A larger message, usually part of a checkpoint, is deleted without the eight extra reads of a vote. */
const VOTED_BYTES_MAX = 64 << 10;

export interface SingleMessages {
  /** Returns the subject's first message at or after `seq`, according to the stream's leader. */
  find(subject: string, seq: number): Promise<StoredMessage | undefined>;
  /** Deletes whatever each replica holds at `seq`. Succeeds if the message is already gone. */
  remove(seq: number): Promise<void>;
}

/** Replaces a purge: deletes a subject's messages before `below` one by one. The `known` sequences need not be looked up. */
export async function deleteEach(
  parts: VoteParts & { readonly stream: SingleMessages },
  { subject, below, known }: { subject: string; below: number; known: readonly number[] },
): Promise<void> {
  const { stream } = parts;
  if (below <= 1) return;
  // The newest message is deleted last, because without it NATS 2.9 cannot find the one before by its subject.
  const older = known.slice(0, -1);
  for (let at = 0; at < older.length; at += DELETES_IN_FLIGHT)
    await Promise.all(older.slice(at, at + DELETES_IN_FLIGHT).map((seq) => stream.remove(seq)));
  for (let from = 1; ;) {
    const found = await stream.find(subject, from);
    if (found === undefined || found.seq >= below) return;
    // If only the leader has this message, deleting its sequence would delete a different message on the other replicas.
    const isSure = known.includes(found.seq) || found.payload.byteLength > VOTED_BYTES_MAX;
    if (isSure || (await byVote(parts, found)).subject === found.subject) await stream.remove(found.seq);
    from = found.seq + 1;
  }
}
