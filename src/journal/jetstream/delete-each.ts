import type { StoredMessage } from './stream.js';
import { byVote, type VoteParts } from './vote.js';

const DELETES_IN_FLIGHT = 16;
/** A larger message, part of a checkpoint as a rule, is not read eight times more before it is deleted. */
const VOTED_BYTES_MAX = 64 << 10;

export interface DeleteParts extends VoteParts {
  /** The first message of the subject at or behind `seq`, as the leader has it. */
  readonly find: (seq: number) => Promise<StoredMessage | undefined>;
  /** From all replicas, whatever each has there. */
  readonly remove: (seq: number) => Promise<void>;
}

/** A purge for servers that cannot be asked for one: a subject's messages in front of `below`. `known`: sequences of some of them. */
export async function deleteEach(parts: DeleteParts, below: number, known: readonly number[]): Promise<void> {
  const { find, remove } = parts;
  // The last goes last: without it 2.9 does not find the last but one by its subject.
  const ahead = known.slice(0, -1);
  for (let at = 0; at < ahead.length; at += DELETES_IN_FLIGHT)
    await Promise.all(ahead.slice(at, at + DELETES_IN_FLIGHT).map(remove));
  for (let from = 1; ;) {
    const found = await find(from);
    if (found === undefined || found.seq >= below) return;
    // What the leader alone has there would take another message from all others.
    const isSure = known.includes(found.seq) || found.payload.byteLength > VOTED_BYTES_MAX;
    if (isSure || (await byVote(parts, found)).subject === found.subject) await remove(found.seq);
    from = found.seq + 1;
  }
}
