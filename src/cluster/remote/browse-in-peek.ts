/*
 * The compatibility path for release 95c202c, which has no `Ask.browse` or `Ask.take`. It sends these calls as the fourth argument of a
 * peek for zero messages, and begins the answer with `UNDERSTOOD`. Release 939d9ab ignores that argument and answers with the peek's
 * empty list, whose first byte is 0. Delete this file when a rolling upgrade from these releases is no longer supported.
 */
import type { ChannelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';
import { upgradeAdvice } from '../features.js';
import type { AnswerReader, Attachment } from './attachment.js';
import { Ask } from './protocol.js';
import { writeValue } from './values.js';

export const UNDERSTOOD = 1;

/** Sends a browse or take call to a node that does not announce it. Rejects with `precondition` if that node cannot run it at all. */
export async function callInPeek<T>(
  attachment: Attachment,
  name: 'browse' | 'take',
  request: unknown,
  read: AnswerReader<T>,
): Promise<T> {
  const { channel } = request as { readonly channel: ChannelName };
  const answer = await attachment.call(
    Ask.peek,
    (w) => writeValue(w, [channel, 0, {}, { [name]: request }]),
    (r, reading) => (r.u8() === UNDERSTOOD ? read(r, reading) : undefined),
  );
  if (answer !== undefined) return answer;
  throw new BrokerError(
    'precondition',
    `Cannot browse or redrive the messages of '${channel}' on the leader of its partition. ${upgradeAdvice(attachment.member)}.`,
  );
}

/** The kind and the request of the call inside a peek's request, if it has one. */
export function hiddenInPeek(peek: unknown): readonly [number, unknown] | undefined {
  const call = (peek as readonly ({ browse?: unknown; take?: unknown } | undefined)[])[3];
  return call && ('take' in call ? [Ask.take, call.take] : [Ask.browse, call.browse]);
}
