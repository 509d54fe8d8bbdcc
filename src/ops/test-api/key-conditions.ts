import { parseExactJson } from '../../base/exact-json.ts';
import { isJsonTooDeep } from '../../base/json-depth.ts';
import { tryParseJson } from '../../base/json.ts';
import { ADDED } from '../../connectors/kit/portable/additions.ts';
import { DECODING_LIMITS, type DecodedKey } from '../messages/decode/decode-body.ts';
import { keyValue } from '../messages/decode/key-values.ts';
import { attributeValues } from '../trace/attribute-values.ts';
import type { KeptContent } from '../trace/store.ts';
import { matchesAttribute } from './attribute-match.ts';
import { mayMatchInOtherForm } from './other-forms.ts';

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
