import { parseExactJson } from '../../base/exact-json.js';
import { isJsonTooDeep } from '../../base/json-depth.js';
import { tryParseJson } from '../../base/json.js';
import { ADDED } from '../../connectors/kit/portable/additions.js';
import { DECODING_LIMITS, type DecodedKey } from '../messages/decode/decode-body.js';
import { keyValue } from '../messages/decode/key-values.js';
import { attributeValues } from '../trace/attribute-values.js';
import type { KeptContent } from '../trace/store.js';
import { matchesAttribute } from './attribute-match.js';
import { mayMatchInOtherForm } from './other-forms.js';

type Wanted = Parameters<typeof matchesAttribute>[0];

/** Where a route puts a record's key, depending on its target. */
const KEY_PLACES = ['key', ADDED.key, ADDED.binaryKey, 'groupId', 'routingKey'];
/** The Base64 of a key that begins with a schema's id. */
const PREFIX_IN_BASE64 = /^AAA[A-Za-z\d+/]{4,}={0,2}$/;

/** Whether the condition on `key` or one of its fields may hold for a decoded key in another JSON form. */
export function mayMatchDecodedKey(name: string, wanted: Wanted, { json, encoding }: DecodedKey): boolean {
  const path = name.split('.').slice(1);
  const value = path.length === 0 && typeof wanted === 'string' ? (parseKey(wanted) ?? wanted) : wanted;
  const nested = path.reduceRight<unknown>((inner, field) => ({ [field]: inner }), value);
  return mayMatchInOtherForm(nested, parseKey(json.toString()), encoding);
}

/**
 * Compares a condition on `key` or one of its fields with a key that no schema has decoded, such as one that a route has made the
 * message group. Undefined if that cannot be known.
 */
export function matchesRoutedKey(name: string, wanted: Wanted, content: KeptContent): boolean | undefined {
  const texts = KEY_PLACES.flatMap((place) => attributeValues(place, content, ''));
  // A group that a client has chosen is no key, so an equal one is no certain match.
  if (name === 'key' && matchesAttribute(wanted, texts) !== false) return undefined;
  for (const text of texts.filter((one) => one.startsWith('{') && parseKey(one) !== undefined)) {
    const found = keyValue(name, { encoding: '', json: Buffer.from(text), text });
    if (found !== undefined && matchesAttribute(wanted, [found]) === true) return true;
  }
  const isPacked = content.attributes.get(ADDED.encoded)?.includes(`"${ADDED.key}`) === true;
  return isPacked || texts.some((text) => PREFIX_IN_BASE64.test(text)) ? undefined : false;
}

function parseKey(text: string): unknown {
  const isJson =
    text.length <= DECODING_LIMITS.keyBytesMax && !isJsonTooDeep(text) && tryParseJson(text) !== undefined;
  return isJson ? parseExactJson(text) : undefined;
}
