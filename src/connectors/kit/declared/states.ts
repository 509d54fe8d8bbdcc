// Builds the `state` of a declared resource, which must not depend on how its settings were written.
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { Definition } from '../resources/resources.ts';

const FINGERPRINT_CHARS = 12;

/** The settings as JSON with sorted keys, and without the members that are undefined. */
export function canonicalState(settings: object): Definition {
  const members = Object.entries(settings).filter(([, value]) => value !== undefined);
  members.sort(([a], [b]) => (a < b ? -1 : 1));
  return Object.fromEntries(members.map(([name, value]) => [name, canonicalValue(value)]));
}

function canonicalValue(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(canonicalValue);
  return typeof value === 'object' && value !== null ? canonicalState(value) : value;
}

export function isSameState(a: object, b: object): boolean {
  return isDeepStrictEqual(canonicalState(a), canonicalState(b));
}

/** Stands for a secret in a state: it hides the text, and changes with it. */
export function fingerprint(secret: string): string {
  return `sha256:${hash('sha256', secret, 'hex').slice(0, FINGERPRINT_CHARS)}`;
}
