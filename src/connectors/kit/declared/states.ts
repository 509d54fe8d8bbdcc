// Builds the `state` of a declared resource, which must not depend on how its settings were written.
import { hash } from 'node:crypto';
import type { Definition } from '../resources/resources.ts';

const FINGERPRINT_CHARS = 12;
const FINGERPRINT = new RegExp(`sha256:[0-9a-f]{${FINGERPRINT_CHARS}}`, 'g');

/** The settings as JSON with sorted keys, and without the members that are undefined. */
export function canonicalState(settings: object): Definition {
  const state: Record<string, unknown> = {};
  // This runs for every declared resource in each plan and each list of problems, and `Object.fromEntries` is several times slower.
  for (const name of Object.keys(settings).sort()) {
    const value = canonicalValue((settings as Definition)[name]);
    if (value === undefined) continue;
    if (name !== '__proto__') state[name] = value;
    else Object.defineProperty(state, name, { value, enumerable: true });
  }
  return state;
}

function canonicalValue(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(canonicalValue);
  return typeof value === 'object' && value !== null ? canonicalState(value) : value;
}

/** Compares two values as JSON, whatever the order of their keys. */
export function isSameState(a: unknown, b: unknown): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return a === b;
  if (Array.isArray(a) !== Array.isArray(b)) return false;
  const [left, right] = [a as Record<string, unknown>, b as Record<string, unknown>];
  return (
    Object.keys(left).every((key) =>
      isSameState(left[key], Object.hasOwn(right, key) ? right[key] : undefined),
    ) && Object.keys(right).every((key) => Object.hasOwn(left, key) || right[key] === undefined)
  );
}

/** Stands for a secret in a state: it hides the text, and changes with it. */
export function fingerprint(secret: string): string {
  return `sha256:${hash('sha256', secret, 'hex').slice(0, FINGERPRINT_CHARS)}`;
}

/** A part of a state as it may be shown. A weak secret could be guessed from its fingerprint. */
export function withoutFingerprints(value: unknown): unknown {
  return value === undefined ? value : JSON.parse(JSON.stringify(value).replace(FINGERPRINT, '****'));
}
