import type { Case, Protocol } from '../../case.ts';

/** A protocol's costliest legal requests, by the names of their variants. */
export function costly(protocol: Protocol, variants: Readonly<Record<string, Case['run']>>): Case[] {
  return Object.entries(variants).map(([variant, run]) => ({ protocol, kind: 'costly', variant, run }));
}

/** A `LIKE` that must try every position of `LIKE_TEXT`, and stays just within its budget of steps. */
export const COSTLY_LIKE = `text LIKE '%${'a_'.repeat(200)}b%'`;
export const LIKE_TEXT = 'a'.repeat(2000);
