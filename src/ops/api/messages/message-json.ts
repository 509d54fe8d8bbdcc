import * as v from 'valibot';
import { readShape } from '../../../input/schemas/read.ts';
import { filledList, oneOf, structure, tableOf, whole } from '../../../input/schemas/shapes.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { OutgoingMessage, StoredMessage } from '../../../core/message.ts';
import { wholeBodyJson } from '../../messages/long-body.ts';
import type { Json } from '../responses/json.ts';

/** The fields that queued messages, log events and live events share. */
export function messageJson(
  message: Pick<StoredMessage, 'id' | 'clientId' | 'metadata' | 'tags' | 'body'>,
): Omit<Json<'LiveEvent'>, 'channel' | 'sentAt'> {
  const { id, clientId, metadata, tags, body } = message;
  return { id, clientId, metadata, tags: Object.fromEntries(tags), ...wholeBodyJson(body) };
}

/** Most messages in one request. */
export const MESSAGES_PER_REQUEST_MAX = 1000;

export const bodyEncoding = v.optional(oneOf(['text', 'base64']), 'text');

/** Throws `invalid-argument` for base64 that is not valid. */
export function bodyBytesOf(body: string, encoding: 'text' | 'base64'): Buffer {
  if (encoding === 'text') return Buffer.from(body);
  // Node's decoder skips other characters, and ignores a single last one and all that follows the padding.
  const digits = body.replace(/\s+/g, '').replace(/==?$/, '');
  if (/[^\w+/-]/.test(digits) || digits.length % 4 === 1)
    throw new BrokerError('invalid-argument', 'body: is not valid base64');
  return Buffer.from(body, 'base64');
}

const newMessage = structure({
  body: v.string(),
  bodyEncoding,
  metadata: v.optional(v.string()),
  tags: v.optional(tableOf(v.string())),
  delayMs: v.optional(whole(0)),
  expirationMs: v.optional(whole(1)),
  groupId: v.optional(v.string()),
  deduplicationId: v.optional(v.string()),
});

export const newMessages = structure({ messages: filledList(newMessage, MESSAGES_PER_REQUEST_MAX) });
export type NewMessage = v.InferOutput<typeof newMessage>;

/** Converts a message of a request to the core's form. */
export function outgoing(channel: ChannelName, clientId: string, message: NewMessage): OutgoingMessage {
  const { body, metadata, tags, delayMs, expirationMs } = message;
  return {
    channel,
    clientId,
    body: bodyBytesOf(body, message.bodyEncoding),
    metadata,
    tags: tags === undefined ? undefined : new Map(Object.entries(tags)),
    policy: {
      ...(delayMs === undefined ? {} : { delayMs }),
      ...(expirationMs === undefined ? {} : { expirationMs }),
    },
  };
}

/** Validates a request's body or query. Throws `invalid-argument` with the first problem. */
export function readBody<S extends v.GenericSchema>(
  shape: S,
  body: unknown,
  name = 'the body',
): v.InferOutput<S> {
  const read = readShape(shape, body ?? {});
  if ('value' in read) return read.value;
  const [{ path, text }] = read.problems;
  throw new BrokerError('invalid-argument', `${path.length === 0 ? name : path.join('.')}: ${text}`);
}

/** The schema of a whole number in a query string. */
export function wholeInQuery(least: number, most?: number) {
  return v.pipe(v.string(), v.toNumber('must be a whole number'), whole(least, most));
}

export const prefixQuery = v.object({ prefix: v.optional(v.string('may be given only once'), '') });
