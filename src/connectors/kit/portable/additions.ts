import { isUtf8 } from 'node:buffer';
import { formatBytes, type Attribute, type PropertyName } from './message.ts';
import type { TargetRules } from './writer.ts';

/** Begins the names of the attributes that show what a target has no field for. The next route takes them off again. */
export const ADDED_PREFIX = 'polymq-';
export const ADDED = {
  key: 'polymq-key',
  binaryKey: 'polymq-key-base64',
  hops: 'polymq-hops',
  reason: 'polymq-reason',
  encoded: 'polymq-encoded',
  recordType: 'polymq-record-type',
} as const;

/** The attributes of a message, which takes further ones while there is room. */
export class Additions {
  readonly attributes: Attribute[];
  readonly omitted: string[] = [];
  readonly #writer: TargetRules;
  readonly #max: number;

  constructor(writer: TargetRules, own: readonly Attribute[], max: number) {
    this.attributes = [...own];
    this.#writer = writer;
    this.#max = max;
  }

  add(name: string, value: string): boolean {
    const attribute = { name, value };
    const fits = this.attributes.length < this.#max && this.#writer.takesAttribute?.(attribute) !== false;
    if (fits) this.attributes.push(attribute);
    return fits;
  }

  addProperty(name: PropertyName, value: string): void {
    if (!this.add(ADDED_PREFIX + name, value)) this.omitted.push(name);
  }

  /** Returns whether the message now shows the exact key. */
  addKey(key: Uint8Array): boolean {
    const text = formatBytes(key);
    if (this.#writer.holdsKey?.(text) === true || this.add(ADDED.key, text))
      return text !== '' && isUtf8(key);
    if (!this.add(ADDED.binaryKey, Buffer.from(key).toString('base64'))) this.omitted.push('key');
    return false;
  }
}
