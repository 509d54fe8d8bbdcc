import { BODY_JSON_LIMITS } from '../../base/body-json.js';
import type { StoredMessage } from '../../core/message.js';

/** Attributes become JSON in a note or an envelope, where one control character takes six. */
const HEAD_BYTES_MAX = Math.floor(BODY_JSON_LIMITS.charsMax / 8);

/** Undefined if a route may convert the message's key, attributes and properties. */
export function whyHeadIsTooLarge(message: StoredMessage): string | undefined {
  let bytes = message.origin?.bytes.length ?? message.metadata.length;
  if (message.origin === undefined)
    for (const [name, value] of message.tags) bytes += name.length + value.length;
  if (bytes <= HEAD_BYTES_MAX) return undefined;
  return `The message's key and attributes have ${bytes} bytes. The limit for this broker's heap is ${HEAD_BYTES_MAX}.`;
}
