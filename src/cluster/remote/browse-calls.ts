import type {
  BrowsedMessage,
  BrowsePage,
  BrowseRequest,
  Replacement,
  TakeOrder,
  TakeOutcome,
  TakeRequest,
} from '../../core/browse-types.js';
import { announces, type NodeFeature } from '../features.js';
import type { Partition } from '../partitions/partition.js';
import { readPeeked, writePeeked } from './answer-codec.js';
import type { AnswerReader, Attachment } from './attachment.js';
import { callInPeek } from './browse-in-peek.js';
import { PARTITION_LIMITS } from './limits.js';
import { Ask, type WriteBody } from './protocol.js';
import { readValue, writeValue } from './values.js';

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

/** The fields of a page that a peek's answer does not carry. */
interface PageDetails extends Omit<BrowsePage, 'messages'> {
  readonly messages: readonly Pick<BrowsedMessage, 'state' | 'attempt'>[];
}

export function askBrowse(attachment: Attachment, request: BrowseRequest): Promise<BrowsePage> {
  const browse = { ...request, maxBytes: Math.min(request.maxBytes, PARTITION_LIMITS.answerBytesMax) };
  return ask(attachment, { browse }, (r, reading) => {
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
  return ask(attachment, { take: { ...request, orders } }, (r) => readValue(r) as TakeOutcome[]);
}

/** Runs a browse or take call from another node. Resolves with the function that writes the answer. */
export async function answerBrowseCall(partition: Partition, call: BrowseCall): Promise<WriteBody> {
  if ('take' in call) {
    const orders = call.take.orders.map((one) => ({
      ...one,
      replacement: one.replacement && fromPlain(one.replacement),
    }));
    const outcomes = await partition.take({ ...call.take, orders });
    return (w) => writeValue(w, outcomes);
  }
  const page = await partition.browse(call.browse);
  return (w, names) => {
    writeValue(w, { ...page, messages: page.messages.map(({ state, attempt }) => ({ state, attempt })) });
    writePeeked(w, page.messages, names);
  };
}

function ask<T>(attachment: Attachment, call: BrowseCall, read: AnswerReader<T>): Promise<T> {
  const [name, request] =
    'take' in call ? (['take', call.take] as const) : (['browse', call.browse] as const);
  // A node closes the whole link when it gets a call kind that it does not know.
  return announces(attachment.member, name satisfies NodeFeature)
    ? attachment.call(Ask[name], (w) => writeValue(w, request), read)
    : callInPeek(attachment, request.channel, call, read);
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
