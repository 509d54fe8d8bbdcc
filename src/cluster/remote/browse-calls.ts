import type { ByteWriter } from '../../base/bytes.js';
import type {
  BrowsedMessage,
  BrowsePage,
  BrowseRequest,
  Replacement,
  TakeOrder,
  TakeOutcome,
  TakeRequest,
} from '../../core/browse-types.js';
import type { ChannelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';
import { upgradeAdvice } from '../older-nodes.js';
import type { Partition } from '../partitions/partition.js';
import { readPeeked, writePeeked } from './answer-codec.js';
import type { AnswerReader, Attachment } from './attachment.js';
import { PARTITION_LIMITS } from './limits.js';
import { Ask } from './protocol.js';
import { readValue, writeValue, type NamesOut } from './values.js';

/*
 * `browse` and `take` travel as a fourth argument of a peek at no messages, because a node ends its session on a call kind that it does
 * not know. An older node answers with the peek's empty list, whose first byte is 0. A newer one begins its answer with `UNDERSTOOD`.
 */
const UNDERSTOOD = 1;

/** A replacement as plain data, with bytes in base64. */
interface PlainReplacement extends Omit<Replacement, 'body' | 'tags' | 'origin'> {
  readonly body: string;
  readonly tags: readonly (readonly [string, string])[];
  readonly origin: { readonly protocol: string; readonly bytes: string } | undefined;
}

type PlainOrder = Omit<TakeOrder, 'replacement'> & { readonly replacement: PlainReplacement | undefined };

export type BrowseCall =
  | { readonly browse: BrowseRequest }
  | { readonly take: Omit<TakeRequest, 'orders'> & { readonly orders: readonly PlainOrder[] } };

/** What a page has besides the fields of a peek's answer. */
interface PageDetails extends Omit<BrowsePage, 'messages'> {
  readonly messages: readonly Pick<BrowsedMessage, 'state' | 'attempt'>[];
}

export function askBrowse(attachment: Attachment, request: BrowseRequest): Promise<BrowsePage> {
  const browse = { ...request, maxBytes: Math.min(request.maxBytes, PARTITION_LIMITS.answerBytesMax) };
  return ask(attachment, request.channel, { browse }, (r, reading) => {
    const details = readValue(r) as PageDetails;
    const messages = readPeeked(r, reading).map(
      (one, i) => ({ ...one, ...details.messages[i] }) as BrowsedMessage,
    );
    return { ...details, messages };
  });
}

export function askTake(attachment: Attachment, request: TakeRequest): Promise<readonly TakeOutcome[]> {
  const orders = request.orders.map((one) => ({
    ...one,
    replacement: one.replacement && toPlain(one.replacement),
  }));
  return ask(
    attachment,
    request.channel,
    { take: { ...request, orders } },
    (r) => readValue(r) as TakeOutcome[],
  );
}

/** Runs a call of another node. Resolves with the function that writes the answer. */
export async function answerBrowseCall(
  partition: Partition,
  call: BrowseCall,
): Promise<(w: ByteWriter, names: NamesOut) => void> {
  if ('take' in call) {
    const orders = call.take.orders.map((one) => ({
      ...one,
      replacement: one.replacement && fromPlain(one.replacement),
    }));
    const outcomes = await partition.take({ ...call.take, orders });
    return (w) => {
      w.u8(UNDERSTOOD);
      writeValue(w, outcomes);
    };
  }
  const page = await partition.browse(call.browse);
  return (w, names) => {
    w.u8(UNDERSTOOD);
    writeValue(w, { ...page, messages: page.messages.map(({ state, attempt }) => ({ state, attempt })) });
    writePeeked(w, page.messages, names);
  };
}

async function ask<T>(
  attachment: Attachment,
  channel: ChannelName,
  call: BrowseCall,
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

function toPlain({ body, tags, origin, ...rest }: Replacement): PlainReplacement {
  const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
  return {
    ...rest,
    body: base64(body),
    tags: [...(tags ?? [])],
    origin: origin && { ...origin, bytes: base64(origin.bytes) },
  };
}

function fromPlain({ body, tags, origin, ...rest }: PlainReplacement): Replacement {
  return {
    ...rest,
    body: Buffer.from(body, 'base64'),
    tags: new Map(tags),
    origin: origin && { ...origin, bytes: Buffer.from(origin.bytes, 'base64') },
  };
}
