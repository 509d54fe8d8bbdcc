import { valueKey } from './headers-match.ts';
import { ReplyError } from '../wire/reply.ts';
import { type FieldTable, decodeString } from '../wire/field-table.ts';
import type { Properties } from '../wire/properties.ts';
import type { Binding } from '../model/types.ts';

/** The properties that a consistent-hash exchange can hash, by their names in `hash-property`. */
const HASHED_PROPERTIES: Readonly<Record<string, (properties: Properties) => string>> = {
  correlation_id: ({ correlationId }) => correlationId ?? '',
  message_id: ({ messageId }) => messageId ?? '',
  timestamp: ({ timestamp }) => String(timestamp ?? ''),
};

/** Checks the arguments of a consistent-hash exchange; 406 with RabbitMQ's texts. */
export function checkHashArguments(table: FieldTable): void {
  const property = decodeString(table.get('hash-property'));
  if (property === undefined) return;
  if (table.has('hash-header')) {
    throw new ReplyError(406, 'hash-header and hash-property are mutually exclusive');
  }
  if (!Object.hasOwn(HASHED_PROPERTIES, property)) {
    throw new ReplyError(406, `Unsupported property: ${property}`);
  }
}

/**
 * Parses a binding key as a weight. Throws 406 with RabbitMQ's texts unless it is a positive
 * integer.
 */
export function weightOf(routingKey: string): number {
  if (!/^[+-]?\d{1,9}$/.test(routingKey)) {
    throw new ReplyError(
      406,
      `The binding key must be an integer: <<${routingKey === '' ? '' : `"${routingKey}"`}>>`,
    );
  }
  const weight = Number(routingKey);
  if (weight < 1) throw new ReplyError(406, 'The binding key must be greater than 0');
  return weight;
}

/** What is hashed of a message: its routing key, or what the exchange's arguments name. */
export function hashedText(table: FieldTable, routingKey: string, properties: () => Properties): string {
  const header = decodeString(table.get('hash-header'));
  if (header !== undefined) {
    const field = properties().headers?.get(header);
    return field === undefined ? '' : valueKey(field);
  }
  const property = decodeString(table.get('hash-property'));
  return property === undefined ? routingKey : (HASHED_PROPERTIES[property]?.(properties()) ?? '');
}

/**
 * Chooses a binding for a text by weighted rendezvous hashing. The same text always gets the same
 * binding, and adding or removing a binding moves only the texts that it gains or loses.
 */
export function chooseByHash(bindings: Iterable<Binding>, text: string): Binding | undefined {
  let best: Binding | undefined;
  let highest = -Infinity;
  for (const binding of bindings) {
    const { kind, name } = binding.destination;
    const score = Number(binding.routingKey) / -Math.log(unit(`${kind} ${name}\0${text}`));
    if (score > highest) [best, highest] = [binding, score];
  }
  return best;
}

/** Chooses one of the bindings, all with the same chance. A text gets the same one for as long as the list is the same. */
export function chooseByModulus(sorted: readonly Binding[], text: string): Binding | undefined {
  return sorted[Math.floor(unit(text) * sorted.length)];
}

/**
 * Hashes a text to a number strictly between 0 and 1: FNV-1a, then MurmurHash's finalizer to spread
 * similar texts.
 */
function unit(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (((hash ^ (hash >>> 16)) >>> 0) + 0.5) / 0x1_0000_0000;
}
