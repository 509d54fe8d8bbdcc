import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import type { FencedStream, StoredMessage } from './stream.ts';

/**
 * This many identical answers decide the vote. The chance that one wrong replica of three gives them all is 1 in 6,561.
 */
const UNANIMOUS = 8;
/** If the answers differ, one must lead by this many. The chance that the wrong one does is 1 in 65,536. */
const LEAD = 16;
const ANSWERS_MAX = 400;
/** The most requests, and the most requested bytes, in one round. */
const ROUND_MAX = 8;
const ROUND_BYTES_MAX = 1 << 20;
/** How long a round waits for a further answer. A server that is cut off never answers. */
const STRAGGLER_MS = 100;
/** How long a round waits for its first answer. Each round without one doubles it. */
const TIMEOUT_MS = 300;
const EMPTY_ROUNDS_MAX = 5;
const RETRY_MS = 100;

export interface VoteParts {
  readonly stream: Pick<FencedStream, 'sample' | 'mayDiffer'>;
  readonly clock: Clock;
  readonly log?: Log;
}

interface Variant {
  readonly message: StoredMessage;
  count: number;
}

/**
 * Returns the message that most replicas hold at the sequence of `shown`, which is `shown` itself unless they differ
 * (docs/adr/0024). NATS cannot direct a read to a chosen replica, so the vote is a random sample. Rejects with
 * `unavailable` if the servers do not return the message or no majority emerges.
 */
export async function byVote(parts: VoteParts, shown: StoredMessage): Promise<StoredMessage> {
  if (parts.stream.mayDiffer !== true) return shown;
  const variants: Variant[] = [{ message: shown, count: 0 }];
  for (let answers = 0, emptyRounds = 0; answers < ANSWERS_MAX && emptyRounds < EMPTY_ROUNDS_MAX;) {
    const found = await round(parts, shown, TIMEOUT_MS * 2 ** emptyRounds);
    answers += found.length;
    for (const message of found) {
      const known = variants.find((one) => Buffer.compare(one.message.payload, message.payload) === 0);
      if (known === undefined) variants.push({ message, count: 1 });
      else known.count += 1;
    }
    const [first, second] = variants.sort((a, b) => b.count - a.count) as [Variant, Variant?];
    if (second === undefined && first.count >= UNANIMOUS) return first.message;
    if (second !== undefined && first.count >= second.count + LEAD) {
      const { seq, subject } = first.message;
      parts.log?.warn('A NATS server returned a missing or different copy of a stored message', {
        seq,
        subject,
      });
      return first.message;
    }
    emptyRounds = found.length === 0 ? emptyRounds + 1 : 0;
    if (emptyRounds > 0) await new Promise<void>((resolve) => parts.clock.after(RETRY_MS, resolve));
  }
  throw new BrokerError(
    'unavailable',
    `The NATS servers disagree on the content of stream message ${shown.seq}`,
  );
}

/**
 * Whether most replicas hold another message at the sequence of one that was just stored. A vote is taken only if one
 * of them shows another, because they may not have applied the new message yet.
 */
export async function isOutvoted(parts: VoteParts, stored: StoredMessage): Promise<boolean> {
  if (parts.stream.mayDiffer !== true) return false;
  const found = await round(parts, stored, TIMEOUT_MS);
  if (found.every(({ payload }) => Buffer.compare(payload, stored.payload) === 0)) return false;
  return (await byVote(parts, stored)) !== stored;
}

/** How many copies of a message may be requested at once. */
export function roundSize(bytes: number, sizeMax: number): number {
  return Math.max(2, Math.min(sizeMax, Math.floor(ROUND_BYTES_MAX / bytes)));
}

/**
 * Reads the message several times at once. It waits for all answers, not only the first few, because the nearest server
 * may be the wrong one.
 */
function round(
  { stream, clock }: VoteParts,
  { seq, payload }: StoredMessage,
  timeoutMs: number,
): Promise<StoredMessage[]> {
  const size = roundSize(payload.byteLength, ROUND_MAX);
  return new Promise((resolve) => {
    const answers: (StoredMessage | undefined)[] = [];
    let timer: Timer | undefined;
    const end = (): void => resolve(answers.flatMap((one) => one ?? []));
    const onAnswer = (answer: StoredMessage | undefined): void => {
      timer?.cancel();
      if (answers.push(answer) === size) end();
      else timer = clock.after(STRAGGLER_MS, end);
    };
    for (let i = 0; i < size; i++)
      stream.sample({ seq }, timeoutMs).then(onAnswer, () => onAnswer(undefined));
  });
}
