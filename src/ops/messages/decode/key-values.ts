// Conditions on attributes reach a decoded key under the name `key`, and its fields as `key.customer.id`.
import { runAtOnce } from '../../../base/slices.ts';
import { formatKey } from '../../../connectors/kit/decoding/body-decoder.ts';
import { findJsonValue } from '../../../base/json-scan.ts';
import type { DecodedKey } from './decode-body.ts';

export function namesKey(name: string): boolean {
  return name === 'key' || name.startsWith('key.');
}

/** The text of the key or of the field that `name` stands for. */
export function keyValue(name: string, key: DecodedKey | undefined): string | undefined {
  if (key === undefined || !namesKey(name)) return undefined;
  if (name === 'key') return key.text;
  const span = runAtOnce(findJsonValue(key.json, name.split('.').slice(1)));
  return span && formatKey(key.json.subarray(span.start, span.end));
}
