import type { HandedMessage } from '../extensions.ts';
import { decodeMessageFields, type MessageFields } from '../wire/message-fields.ts';

/** The inputs of one push request. */
export interface PushParts {
  /** The subscription's full resource name. */
  readonly subscription: string;
  readonly message: HandedMessage;
  /** 0 if the subscription has no dead-letter policy, and therefore reports no attempts. */
  readonly deliveryAttempt: number;
  /** Undefined if the message is wrapped in the JSON envelope. */
  readonly unwrapped: { readonly writeMetadata: boolean } | undefined;
  /** The topic's full resource name, if the envelope is sent as a CloudEvent. */
  readonly cloudEventTopic?: string | undefined;
  /** The bearer token, or '' for none. */
  readonly token: string;
}

export interface PushRequest {
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array;
}

/** The user agent of Google's push requests. */
const USER_AGENT = 'APIs-Google; (+https://developers.google.com/webmasters/APIs-Google.html)';

/** Headers that belong to the transport or identify the sender. An attribute with such a name is omitted. */
const OWN_HEADERS: ReadonlySet<string> = new Set([
  'accept',
  'authorization',
  'connection',
  'content-encoding',
  'content-length',
  'expect',
  'host',
  'http2-settings',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
  'user-agent',
]);
const HEADER_NAME = /^[A-Za-z0-9!#$%&'*+.^_`|~-]+$/;
const HEADER_VALUE = /^[\x20-\x7e\x80-\xff]*$/;

/** Builds the POST for a message, without side effects. */
export function pushRequest(parts: PushParts): PushRequest {
  const { token, unwrapped, message } = parts;
  const fields = decodeMessageFields(message.fields);
  const common: Record<string, string> = { 'User-Agent': USER_AGENT, Accept: 'application/json' };
  if (token !== '') common['Authorization'] = `Bearer ${token}`;
  if (unwrapped === undefined) {
    const event = parts.cloudEventTopic === undefined ? {} : cloudEventHeaders(parts.cloudEventTopic, fields);
    return {
      headers: { ...common, ...event, 'Content-Type': 'application/json' },
      body: envelope(parts, fields),
    };
  }
  const metadata = unwrapped.writeMetadata ? metadataHeaders(parts, fields) : {};
  return {
    headers: { 'Content-Type': 'application/octet-stream', ...metadata, ...common },
    body: message.data,
  };
}

/** Builds the JSON envelope. As in Google's, the id and the time appear in both camel case and snake case. */
function envelope(parts: PushParts, fields: MessageFields): string {
  const { message, subscription, deliveryAttempt } = parts;
  const { attributes, messageId, orderingKey } = fields;
  const publishTime = new Date(fields.publishTime).toISOString();
  const data = Buffer.from(message.data.buffer, message.data.byteOffset, message.data.byteLength);
  return JSON.stringify({
    message: {
      ...(attributes.size === 0 ? {} : { attributes: Object.fromEntries(attributes) }),
      ...(data.length === 0 ? {} : { data: data.toString('base64') }),
      messageId,
      message_id: messageId,
      ...(orderingKey === '' ? {} : { orderingKey }),
      publishTime,
      publish_time: publishTime,
    },
    subscription,
    ...(deliveryAttempt === 0 ? {} : { deliveryAttempt }),
  });
}

/** Eventarc sends the envelope as the data of a CloudEvent in the binary mode of HTTP. */
function cloudEventHeaders(topic: string, fields: MessageFields): Record<string, string> {
  return {
    'ce-specversion': '1.0',
    'ce-id': fields.messageId,
    'ce-source': `//pubsub.googleapis.com/${topic}`,
    'ce-type': 'google.cloud.pubsub.topic.v1.messagePublished',
    'ce-time': new Date(fields.publishTime).toISOString(),
  };
}

function metadataHeaders({ subscription }: PushParts, fields: MessageFields): Record<string, string> {
  const headers: Record<string, string> = {};
  for (const [key, value] of fields.attributes) {
    if (!HEADER_NAME.test(key) || !HEADER_VALUE.test(value) || OWN_HEADERS.has(key.toLowerCase())) continue;
    headers[headerName(key)] = value;
  }
  headers['x-goog-pubsub-subscription-name'] = subscription;
  headers['x-goog-pubsub-message-id'] = fields.messageId;
  headers['x-goog-pubsub-publish-time'] = new Date(fields.publishTime).toISOString();
  // A key that no header can carry is percent-encoded.
  const { orderingKey } = fields;
  if (orderingKey !== '') {
    headers['x-goog-pubsub-ordering-key'] = HEADER_VALUE.test(orderingKey)
      ? orderingKey
      : encodeURIComponent(orderingKey);
  }
  return headers;
}

/** An attribute named Content-Type, in any letter case, replaces the default content type. */
function headerName(key: string): string {
  return key.toLowerCase() === 'content-type' ? 'Content-Type' : key;
}
