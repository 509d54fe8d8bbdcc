// Text can hold the wanted data in a format or a spelling that conditions do not compare. Such a message is no certain mismatch.
import { textFinder } from '../../base/text-search.ts';
import { isTable } from '../../input/schemas/read.ts';

const XML = /^\s*<[?!a-z_]/i;
const JSON_IN_BASE64 = /^(?:ey[JA]|ewo|W3s)[\w+/-]{5}/;
/** A character reference, or JSON in Base64, may stand for any value. */
const ENCODED_IN_XML = /&#|[>"]eyJ/;
const DELIMITER = /[,;:=|\t]/;
/** A longer text is not rewritten for a second search. */
const REWRITTEN_LENGTH_MAX = 1024 * 1024;
/** In a longer body, this many of the wanted words are searched for instead. */
const SEARCHED_WORDS_MAX = 8;

/** For a text that is not JSON. Formats such as YAML, CSV and forms have no signature, so they count if the wanted values are in them. */
export function mayHoldStructure(text: string, wanted: object): boolean {
  if (XML.test(text)) return ENCODED_IN_XML.test(text) || mayBeInXml(text.toLowerCase(), wanted, '');
  if (JSON_IN_BASE64.test(text)) return true;
  if (!DELIMITER.test(text)) return false;
  const lowerCase = text.toLowerCase();
  return listWords(wanted).every((word) => textFinder(word)(lowerCase) >= 0);
}

/** XML has no fixed spelling for a boolean, null or an empty value, so the name of such a field is enough. */
function mayBeInXml(lowerCase: string, wanted: unknown, name: string): boolean {
  const fields = isTable(wanted) || Array.isArray(wanted) ? Object.entries(wanted) : [];
  if (fields.length > 0)
    return fields.every(([key, value]) => mayBeInXml(lowerCase, value, isTable(wanted) ? key : name));
  const has = (word: string): boolean => textFinder(word)(lowerCase) >= 0;
  const words = listWords(wanted);
  if (words.length > 0 && words.every(has)) return true;
  return (words.length === 0 || typeof wanted === 'boolean') && listWords(name.split(/(?=[A-Z])/)).every(has);
}

/** The parts of the values that no format escapes. */
function listWords(value: unknown): readonly string[] {
  if (isTable(value) || Array.isArray(value)) return Object.values(value).flatMap(listWords);
  if (value === null) return [];
  return (
    (value as string | number | bigint | boolean)
      .toString()
      .toLowerCase()
      .match(/[a-z\d]+/g) ?? []
  );
}

/** Whether a body has the wanted text behind XML's entities, or a wanted piece of JSON with other spacing. */
export function mayHoldText(body: string, wanted: string): boolean {
  if (XML.test(body) && /&#?\w{1,8};/.test(body) && /[&<>"']|[^ -~]/.test(wanted))
    return listWords(wanted).every((word) => textFinder(word)(body.toLowerCase()) >= 0);
  if (!/" ?:/.test(wanted)) return false;
  if (body.length > REWRITTEN_LENGTH_MAX) {
    // Other spacing leaves the words as they are.
    const longest = (wanted.match(/\w+/g) ?? [])
      .sort((a, b) => b.length - a.length)
      .slice(0, SEARCHED_WORDS_MAX);
    return longest.every((word) => textFinder(word)(body) >= 0);
  }
  const compact = (text: string): string => text.replaceAll(/[\s\\]+/g, '');
  return textFinder(compact(wanted))(compact(body)) >= 0;
}
