import type { Clock } from '../../base/clock.ts';
import { CongestionWindow } from '../../base/congestion-window.ts';
import { BrokerError } from '../../core/errors.ts';
import type { FencedStream, StoredMessage } from './stream.ts';
import { firstFrom } from './survey.ts';

/** The most messages that are requested ahead. */
const READS_IN_FLIGHT = 32;
/**
 * Attempts to read a message that no server returns. They take 12 s, longer than a disconnected NATS server needs to
 * notice that it is cut off.
 */
const TRIES = 60;
const RETRY_MS = 200;

export interface ReadParts {
  readonly stream: FencedStream;
  readonly clock: Clock;
}

export interface Range {
  readonly from: number;
  readonly to: number;
}

/** If the visitor returns a promise, the next message waits for it. */
type Visit = (message: StoredMessage) => Promise<void> | void;

/**
 * Visits every message of an inclusive range in order. Rejects with `unavailable` if no server can say what the range
 * holds.
 */
export async function readRange(parts: ReadParts, { from, to }: Range, visit: Visit): Promise<void> {
  for (let at = from; ;) {
    at = await readAvailable(parts, { from: at, to }, visit);
    if (at > to) return;
    const next = await withRetries(parts, () => firstFrom(parts.stream, at));
    // The next round reads this message again with the rest of the range.
    at = Math.max(at, next.seq);
  }
}

/**
 * Like `readRange`, but stops at the first sequence that no server answers for. Returns the sequence below which all
 * messages were visited.
 */
export async function readAvailable(
  { stream, clock }: ReadParts,
  { from, to }: Range,
  visit: Visit,
): Promise<number> {
  const asked: Promise<StoredMessage | undefined>[] = [];
  const window = new CongestionWindow(1, READS_IN_FLIGHT);
  const ask = (seq: number): Promise<StoredMessage | undefined> => {
    const askedAt = clock.now();
    return orNothing(stream.get(seq)).finally(() => window.answered(clock.now() - askedAt, asked.length + 1));
  };
  let at = from;
  let ahead = from;
  while (at <= to) {
    for (; asked.length < window.size && ahead <= to; ahead++) asked.push(ask(ahead));
    const message = (await asked.shift()) ?? (await orNothing(afterMiss(stream, at)));
    if (message === undefined) return at;
    if (message.seq <= to) await visit(message);
    // Drop the requests for the sequences that were skipped, which hold no message.
    void asked.splice(0, message.seq - at);
    at = message.seq + 1;
    ahead = Math.max(ahead, at);
  }
  return at;
}

/**
 * Returns the message at `seq`, or undefined if the servers have shown that there is none. Rejects with `unavailable` if no
 * server can say.
 */
export async function readMessage(
  { stream, clock }: ReadParts,
  seq: number,
  tries = TRIES,
): Promise<StoredMessage | undefined> {
  const read = async (): Promise<StoredMessage | undefined> =>
    (await stream.get(seq)) ?? (await afterMiss(stream, seq));
  const found = await withRetries({ stream, clock }, read, tries);
  return found.seq === seq ? found : undefined;
}

/** Looks further for a message that one replica did not return. */
async function afterMiss(stream: FencedStream, seq: number): Promise<StoredMessage | undefined> {
  const found = await firstFrom(stream, seq);
  if (found?.seq === seq) stream.reportMissing?.(seq);
  return found;
}

/** Treats a failed request as "no message". The caller asks again. */
function orNothing<T>(answer: Promise<T | undefined>): Promise<T | undefined> {
  return answer.catch(() => undefined);
}

async function withRetries<T>(
  { clock }: ReadParts,
  ask: () => Promise<T | undefined>,
  triesMax = TRIES,
): Promise<T> {
  let cause: unknown;
  for (let tries = 1; ; tries++) {
    try {
      const found = await ask();
      if (found !== undefined) return found;
    } catch (error) {
      cause = error;
    }
    if (tries >= triesMax) break;
    await new Promise<void>((resolve) => clock.after(RETRY_MS, resolve));
  }
  const why =
    cause === undefined ? 'No NATS server returned the stored journal messages' : 'NATS is not responding';
  throw new BrokerError('unavailable', why, { cause });
}
