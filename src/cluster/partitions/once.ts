import { ByteReader, type ByteWriter } from '../../base/bytes.ts';
import type { CommitResult } from '../../core/commit-types.ts';
import { BrokerError, isOutage } from '../../core/errors.ts';
import type { CallNumber } from '../../core/call-types.ts';
import { notLeader } from '../../core/ports/leadership.ts';
import type { SendOutcome, SendResult } from '../../core/queue-types.ts';
import * as answers from '../remote/answer-codec.ts';
import { NamesIn, NamesOut, readValue, writeValue } from '../remote/values.ts';
import { asUnknown, isInDoubt, NotHere } from './partition.ts';
import type { Opened } from './replica.ts';

export interface ResultCodec<T> {
  readonly write: (w: ByteWriter, result: T) => void;
  readonly read: (r: ByteReader) => T;
  /**
   * A repeated call runs again even if its result is stored. Part of its effect may be in a later journal entry than its
   * result, and repeating the call does no harm.
   */
  readonly runsAgain?: true;
}

const send: ResultCodec<readonly SendOutcome[]> = {
  write: (w, outcomes) => answers.writeOutcomes(w, outcomes, new NamesOut()),
  read: (r) => answers.readOutcomes(r, { names: new NamesIn() }),
};

/**
 * The codecs for the results that the journal stores. A result is stored in the same encoding in which it is sent to another
 * node.
 */
export const RESULTS = {
  send,
  commit: {
    write: (w, { sent }) => send.write(w, sent),
    read: (r) => ({ sent: send.read(r) as readonly SendResult[] }),
  } satisfies ResultCodec<CommitResult>,
  append: { write: answers.writeAppended, read: answers.readAppended },
  value: { write: writeValue, read: readValue },
  settle: { write: answers.writeSettled, read: answers.readSettled, runsAgain: true },
} as const;

/** Resolves with a call's stored result, once its effects are durable. */
export async function recall<T>(
  { broker, leadership }: Opened,
  codec: ResultCodec<T>,
  stored: Uint8Array,
): Promise<T> {
  await broker.flush();
  await broker.outboxesDelivered();
  if (!leadership.held) throw notLeader();
  return codec.read(new ByteReader(stored));
}

/**
 * Runs a numbered call, unless this leader or an earlier leader has already run it. A repeated call gets the answer of its
 * first run.
 */
export function once<T>(
  opened: Opened,
  call: CallNumber | undefined,
  codec: ResultCodec<NoInfer<T>>,
  run: () => Promise<T>,
): Promise<T> {
  if (call === undefined) return run();
  const outcome = opened.broker.calls.of(call);
  if (outcome === undefined)
    return Promise.reject(new BrokerError('unavailable', 'The node has given up on this call'));
  if (outcome.answer !== undefined) return outcome.answer as Promise<T>;
  const repeat = async (bytes: Uint8Array): Promise<T> => {
    if (codec.runsAgain) await run();
    return recall(opened, codec, bytes);
  };
  const { stored } = outcome;
  outcome.encode = stored === undefined ? codec.write : undefined;
  const answer = (stored === undefined ? run() : repeat(stored)).catch((caught: unknown) => {
    if (!isOutage(caught) || caught instanceof NotHere) throw caught;
    // Once an attempt is in doubt, the call stays in doubt. A write that failed here may still reach the next leader, so a
    // later refusal does not prove that the call had no effect.
    outcome.isInDoubt ||=
      outcome.stored !== undefined || (caught as BrokerError).errorCode === 'outcome-unknown';
    if (!outcome.isInDoubt && !isInDoubt(caught)) throw caught;
    outcome.answer = undefined;
    // Make the node's later calls wait for the repeat of this call. Calls with `runsAgain` are not part of that order.
    if (codec.runsAgain !== true) opened.broker.calls.failed(call, caught);
    throw asUnknown(caught);
  });
  outcome.answer = answer;
  return answer;
}
