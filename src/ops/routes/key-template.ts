import { isUtf8 } from 'node:buffer';
import { BrokerError } from '../../core/errors.ts';
import { formatBytes, NO_BODY } from '../../connectors/kit/portable/message.ts';

const PLACEHOLDER = /\{key(-dots|-slashes)?\}/g;
/** A template can repeat a long key 200 times. */
const REPEATED_KEY_BYTES_MAX = 64 * 1024;

export function usesKey(template: string): boolean {
  return template.search(PLACEHOLDER) >= 0;
}

/** Replaces `{key}` with the key. `{key-dots}` also turns its slashes into dots, and `{key-slashes}` its dots into slashes. Throws `invalid-argument`. */
export function fillKey(template: string, key: Uint8Array | undefined): string {
  let repeats = 0;
  return template.replace(PLACEHOLDER, (_all, form: string | undefined) => {
    if (repeats++ * (key?.length ?? 0) > REPEATED_KEY_BYTES_MAX)
      throw new BrokerError(
        'invalid-argument',
        `A template may repeat at most ${REPEATED_KEY_BYTES_MAX} bytes of a key.`,
      );
    const text = formatBytes(key ?? NO_BODY);
    if (form === undefined) return text;
    return form === '-dots' ? text.replaceAll('/', '.') : text.replaceAll('.', '/');
  });
}

/** The key that a route's `key` gives a message. A placeholder alone has no text to work on in a binary or absent key, and leaves it as it is. */
export function replaceKey(template: string, key: Uint8Array | undefined): Uint8Array | undefined {
  const isKept = (key === undefined || !isUtf8(key)) && template.match(PLACEHOLDER)?.[0] === template;
  return isKept ? key : Buffer.from(fillKey(template, key));
}
