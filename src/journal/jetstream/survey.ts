// A replica with a damaged file answers as if the lost messages had been removed. So before a reader concludes that a
// message does not exist, it asks the other replicas (docs/adr/0024).
import { BrokerError } from '../../core/errors.ts';
import type { FencedStream, Query, StoredMessage } from './stream.ts';
import { roundSize } from './vote.ts';

/**
 * A survey ends when the answered requests outnumber the unanswered ones by this many. The chance that one replica of
 * three has then given every answer is 1 in 43 million, or 1 in 65,536 if the other two are silent.
 */
const LEAD = 16;
/** A survey fails when the unanswered requests lead by this many, or after this many requests. */
const DEFICIT_MAX = 64;
const REQUESTS_MAX = 256;
/** How long the first round waits for an answer. Each round that is mostly unanswered doubles it. */
const TIMEOUT_MS = 100;
const TIMEOUT_MS_MAX = 1_600;
/** Single requests before the first round. One of them usually finds a message that only one replica lacks. */
const QUICK_TRIES = 2;

/**
 * Returns the first message at or after `seq` that any replica has, which shows that there is none in between.
 * Undefined proves nothing. Rejects with `unavailable` if too few replicas answer.
 */
export async function firstFrom(stream: FencedStream, seq: number): Promise<StoredMessage | undefined> {
  const shown = await stream.next(seq);
  if (shown?.seq === seq || stream.mayDiffer !== true) return shown;
  let first = shown;
  for (let tries = 0; tries < QUICK_TRIES && first?.seq !== seq; tries++)
    first = (await stream.sample({ seq }, TIMEOUT_MS).catch(() => undefined)) ?? first;
  if (first?.seq !== seq)
    for await (const found of survey(stream, { from: seq }, shown)) {
      if (found.seq < (first?.seq ?? Infinity)) first = found;
      if (found.seq === seq) break;
    }
  if (first !== undefined && first !== shown) stream.reportMissing?.(first.seq);
  return first;
}

/** Returns the subject's last message that any replica has. `shown` is the one that the stream's leader returned. */
export async function lastOnAnyReplica(
  stream: FencedStream,
  subject: string,
  shown: StoredMessage | undefined,
): Promise<StoredMessage | undefined> {
  if (stream.mayDiffer !== true) return shown;
  let last = shown;
  for await (const found of survey(stream, { lastOf: subject }, shown))
    if (found.seq > (last?.seq ?? 0)) last = found;
  if (last !== undefined && last !== shown) stream.reportMissing?.(last.seq);
  return last;
}

/** Yields what random replicas return, until a majority has very likely answered. `like` has the expected size. */
async function* survey(
  stream: FencedStream,
  query: Query,
  like: StoredMessage | undefined,
): AsyncGenerator<StoredMessage> {
  const size = roundSize(like?.payload.byteLength ?? 0, LEAD);
  let timeoutMs = TIMEOUT_MS;
  let lead = 0;
  for (let asked = 0; lead < LEAD; asked += size) {
    if (asked >= REQUESTS_MAX || lead <= -DEFICIT_MAX)
      throw new BrokerError('unavailable', 'Too few NATS servers answer to tell whether a message exists');
    const round = await Promise.allSettled(
      Array.from({ length: size }, () => stream.sample(query, timeoutMs)),
    );
    const answers = round.filter((one) => one.status === 'fulfilled');
    const gain = answers.length - (size - answers.length);
    lead += gain;
    if (gain < 0) timeoutMs = Math.min(timeoutMs * 2, TIMEOUT_MS_MAX);
    yield* answers.flatMap(({ value }) => value ?? []);
  }
}
