import { createHash } from 'node:crypto';
import type { ChannelName } from '../../core/channel-name.ts';
import type { QueueLookup } from '../../core/group-names.ts';

/*
 * The receivers of a queue with sessions lock one message group at a time, and never see a message outside a group. Protocols that
 * share such a queue through an alias therefore send their own groups and keys to its sessions.
 */

/** A session is a message group of its queue, with this separator. */
export const SESSION_SEPARATOR = '/$session/';
export const SESSION_ID_CHARS_MAX = 128;

/** What a channel name cannot contain or end with, and the characters of the encoding and the separator. */
// eslint-disable-next-line no-control-regex -- control characters are among those that must be encoded
const ENCODED = /[\s\u0000-\u001f\u007f*>;.%$]/gu;

/** The message group of a session. Session ids are case-sensitive. */
export function sessionChannel(queue: ChannelName, sessionId: string): ChannelName {
  const encoded = sessionId.replace(ENCODED, (character) =>
    Buffer.from(character).toString('hex').replace(/../g, '%$&'),
  );
  return (queue + SESSION_SEPARATOR + (encoded === '' ? '%' : encoded)) as ChannelName;
}

/** Undefined for a channel that is not a session. */
export function sessionIdOf(channel: string): string | undefined {
  const at = channel.indexOf(SESSION_SEPARATOR);
  if (at < 0) return undefined;
  const encoded = channel.slice(at + SESSION_SEPARATOR.length);
  if (encoded === '%') return '';
  return encoded.replace(/(?:%[\da-f]{2})+/g, (bytes) =>
    Buffer.from(bytes.replaceAll('%', ''), 'hex').toString(),
  );
}

/** The session for another protocol's group or key, which is hashed if it is too long. Undefined if the queue has no sessions. */
export function sessionPlace(broker: QueueLookup, queue: ChannelName, key: string): ChannelName | undefined {
  const id = key.length > SESSION_ID_CHARS_MAX ? createHash('sha256').update(key).digest('hex') : key;
  const session = sessionChannel(queue, id);
  return broker.baseOf(session) === queue ? session : undefined;
}
