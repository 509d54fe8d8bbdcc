import type { ChannelName } from '../../../core/channel-name.ts';
import type { MessageContent } from '../../../core/ports/observer.ts';

/* What an event keeps of a refused send. Nothing in such a send has been validated, so every part is cut to a limit. */

/** A refused message's event has this much of its body, and as many characters of its attributes and properties. */
export const REFUSED_BYTES_MAX = 16 * 1024;
/** What an attribute counts as, without its texts. */
const ATTRIBUTE_CHARS = 64;
const NAME_CHARS_MAX = 300;

/** Stands for the name of a send that has none, or that was refused before its name was read. */
export const UNNAMED = '(unnamed)';

/** A copy of a text's beginning. A slice would keep the whole text alive. */
export function cut(text: string, charsMax = NAME_CHARS_MAX): string {
  return Buffer.from(text.slice(0, charsMax)).toString();
}

/** A legal channel name for whatever a client has sent, with the illegal characters percent-encoded. */
export function legalName(name: string): ChannelName {
  const encoded = (character: string): string =>
    Buffer.from(character).toString('hex').toUpperCase().replace(/../g, '%$&');
  const legal = cut(cut(name).replace(/[\s\p{Cc}*>;]/gu, encoded)).replace(/\.$/, encoded);
  return (legal || UNNAMED) as ChannelName;
}

export interface Excerpt {
  readonly content: MessageContent;
  readonly bytes: number;
  readonly isCut: boolean;
}

/** Undefined for a message that is too malformed to read. */
export function excerptOf(read: () => MessageContent): Excerpt | undefined {
  let charsLeft = REFUSED_BYTES_MAX;
  let isCut = false;
  const fitting = (entries: Iterable<readonly [string, string | undefined]>): Map<string, string> => {
    const kept = new Map<string, string>();
    for (const [name, value] of entries) {
      if (value === undefined) continue;
      isCut ||= name.length + value.length > charsLeft;
      if (name.length > charsLeft) break;
      const text = cut(value, charsLeft - name.length);
      kept.set(cut(name, name.length), text);
      charsLeft -= ATTRIBUTE_CHARS + name.length + text.length;
    }
    return kept;
  };
  try {
    const whole = read();
    const properties = Object.fromEntries(fitting(Object.entries(whole.readProperties?.() ?? {})));
    const attributes = fitting(whole.attributes);
    const body = whole.body.subarray(0, REFUSED_BYTES_MAX);
    const bodyBytes = whole.bodyBytes ?? whole.body.length;
    isCut ||= body.length < bodyBytes;
    const bytes = body.length + REFUSED_BYTES_MAX - charsLeft;
    return { content: { body, bodyBytes, attributes, readProperties: () => properties }, bytes, isCut };
  } catch {
    return undefined;
  }
}
