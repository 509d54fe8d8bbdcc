import type { DeadLetterReason } from '../../../core/queue-types.ts';
import type { FieldTable, FieldValue } from '../wire/field-table.ts';
import { EMPTY_TABLE, stringField, decodeString } from '../wire/field-table.ts';
import { CONTENT_HEADER_FIXED_BYTES, FRAME_OVERHEAD } from '../wire/frames.ts';
import { decodeProperties, encodeProperties } from '../wire/properties.ts';
import type { MessageParts } from './message-origin.ts';

/** RabbitMQ's words for why a message was dead-lettered. */
export const DEATH_REASONS: Readonly<Record<DeadLetterReason, string>> = {
  'max-receives': 'delivery_limit',
  expired: 'expired',
  rejected: 'rejected',
  overflow: 'maxlen',
};

/** Entries of `x-death` that are kept, newest first: a content header must fit in one frame. */
const DEATHS_MAX = 100;

/** One death: where, why, and how the message had got there. */
export interface Death {
  readonly queue: string;
  readonly reason: string;
  readonly exchange: string;
  readonly routingKeys: readonly string[];
  /** Unix ms. */
  readonly time: number;
  readonly originalExpiration: string | undefined;
}

export type DeathEntry = FieldValue & { readonly tag: 'F' };

/** The `x-death` entries in headers, newest first. What clients put there besides tables is left out. */
export function deathsOf(headers: FieldTable): readonly DeathEntry[] {
  const field = headers.get('x-death');
  if (field?.tag !== 'A') return [];
  return field.value.filter((item): item is DeathEntry => item.tag === 'F');
}

/**
 * Returns the history with `death` first: a new entry, or the entry for the same queue and reason
 * with its count increased.
 */
export function withDeath(deaths: readonly DeathEntry[], death: Death): readonly DeathEntry[] {
  const known = deaths.find(
    (entry) =>
      readDeathField(entry, 'queue') === death.queue && readDeathField(entry, 'reason') === death.reason,
  );
  const newest = known === undefined ? newEntry(death) : withCount(known, countOf(known) + 1);
  return [newest, ...deaths.filter((entry) => entry !== known)].slice(0, DEATHS_MAX);
}

/** The queue of the newest death. */
export function lastQueueOf([newest]: readonly DeathEntry[]): string | undefined {
  return newest === undefined ? undefined : readDeathField(newest, 'queue');
}

/** An entry whose count is missing or is not a safe integer counts as one death. */
export function countOf(entry: DeathEntry): number {
  const count = Number(entry.value.get('count')?.value ?? 1);
  return Number.isSafeInteger(count) ? count : 1;
}

function withCount(entry: DeathEntry, count: number): DeathEntry {
  return { tag: 'F', value: new Map([...entry.value, ['count', { tag: 'l', value: BigInt(count) }]]) };
}

function newEntry(death: Death): DeathEntry {
  const entry = new Map<string, FieldValue>([
    ['count', { tag: 'l', value: 1n }],
    ['reason', stringField(death.reason)],
    ['queue', stringField(death.queue)],
    ['time', { tag: 'T', value: BigInt(Math.floor(death.time / 1000)) }],
    ['exchange', stringField(death.exchange)],
    ['routing-keys', { tag: 'A', value: death.routingKeys.map(stringField) }],
  ]);
  if (death.originalExpiration !== undefined) {
    entry.set('original-expiration', stringField(death.originalExpiration));
  }
  return { tag: 'F', value: entry };
}

/**
 * The headers of a dead letter: `x-death`, `x-first-death-*` and `x-last-death-*`. `keepCc` is
 * false when a dead-letter routing key replaces all the message's keys.
 */
export function deathHeaders(
  headers: FieldTable,
  death: Death,
  deaths: readonly DeathEntry[],
  keepCc: boolean,
): FieldTable {
  const isFirst = deaths.length === 1 && deaths.every((entry) => countOf(entry) === 1);
  const out = new Map(headers);
  if (!keepCc) out.delete('CC');
  out.set('x-death', { tag: 'A', value: deaths });
  for (const [key, value] of [
    ['exchange', death.exchange],
    ['queue', death.queue],
    ['reason', death.reason],
  ] as const) {
    if (isFirst || !out.has(`x-first-death-${key}`)) out.set(`x-first-death-${key}`, stringField(value));
    out.set(`x-last-death-${key}`, stringField(value));
  }
  return out;
}

/**
 * Drops the oldest `x-death` entries until the properties fit in one frame, because a content
 * header cannot be split. Properties that are too large without them stay too large.
 */
export function withFittingDeaths(parts: MessageParts, frameMax: number): MessageParts {
  const room = frameMax - CONTENT_HEADER_FIXED_BYTES - FRAME_OVERHEAD;
  if (parts.properties.length <= room) return parts;
  const properties = decodeProperties(parts.properties);
  let deaths = deathsOf(properties.headers ?? EMPTY_TABLE);
  let bytes = parts.properties;
  while (bytes.length > room && deaths.length > 0) {
    // Halve the list each time. This is rare, and even a very long list then takes few attempts.
    deaths = deaths.slice(0, Math.floor(deaths.length / 2));
    const headers = new Map(properties.headers);
    if (deaths.length > 0) headers.set('x-death', { tag: 'A', value: deaths });
    else headers.delete('x-death');
    bytes = encodeProperties({ ...properties, headers });
  }
  return { ...parts, properties: bytes };
}

/**
 * Whether dead-lettering to `queue` would form a cycle: the message died there before, and no
 * consumer has rejected it since. Such a message is dropped, or it would loop for ever.
 */
export function isCycle(deaths: readonly DeathEntry[], queue: string): boolean {
  const at = deaths.findIndex((entry) => readDeathField(entry, 'queue') === queue);
  return at >= 0 && deaths.slice(0, at + 1).every((entry) => readDeathField(entry, 'reason') !== 'rejected');
}

export function readDeathField(entry: DeathEntry, key: string): string | undefined {
  return decodeString(entry.value.get(key));
}
