/*
 * The compatibility path for release 95c202c, which has no `Ask.browse` or `Ask.take`. It sends these calls as the fourth argument of a
 * peek for zero messages, and begins the answer with `UNDERSTOOD`. Release 939d9ab ignores that argument and answers with the peek's
 * empty list, whose first byte is 0. Delete this file when a rolling upgrade from these releases is no longer supported.
 */
import type { ByteWriter } from '../../base/bytes.js';
import type { ChannelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';
import { upgradeAdvice } from '../features.js';
import type { AnswerReader, Attachment } from './attachment.js';
import { Ask, type WriteBody } from './protocol.js';
import { writeValue, type NamesOut } from './values.js';

const UNDERSTOOD = 1;

/** Sends a browse or take call to a node that does not announce it. Rejects with `precondition` if that node cannot run it at all. */
export async function callInPeek<T>(
  attachment: Attachment,
  channel: ChannelName,
  call: unknown,
  read: AnswerReader<T>,
): Promise<T> {
  const answer = await attachment.call(
    Ask.peek,
    (w) => writeValue(w, [channel, 0, {}, call]),
    (r, reading) => (r.u8() === UNDERSTOOD ? read(r, reading) : undefined),
  );
  if (answer !== undefined) return answer;
  throw new BrokerError(
    'precondition',
    `Cannot browse or redrive the messages of '${channel}' on the leader of its partition. ${upgradeAdvice(attachment.member)}.`,
  );
}

/** Writes the answer to a call that arrived inside a peek. */
export function writeAnswerInPeek(w: ByteWriter, write: WriteBody, names: NamesOut): void {
  w.u8(UNDERSTOOD);
  write(w, names);
}
