import * as v from 'valibot';
import type { MessageRef } from '../../core/browse-types.ts';

/** Two whole numbers that are small enough to be exact. */
const PAIR = /^\d{1,15}-\d{1,15}$/;

function pair(what: string) {
  return v.pipe(
    v.string(),
    v.regex(PAIR, `must be ${what} that the API returned`),
    v.transform((text) => text.split('-').map(Number) as [number, number]),
  );
}

export const refShape = v.pipe(
  pair('a message reference'),
  v.transform(([sequence, enqueuedAt]): MessageRef => ({ sequence, enqueuedAt })),
);

export function refText({ sequence, enqueuedAt }: MessageRef): string {
  return `${sequence}-${enqueuedAt}`;
}

/** How far a reader has come, and the newest message that existed when it began. */
export interface Cursor {
  readonly after: number;
  readonly upTo: number;
}

export const cursorShape = v.pipe(
  pair('a cursor'),
  v.transform(([after, upTo]): Cursor => ({ after, upTo })),
);

export function cursorText(after: number | undefined, upTo: number): string | undefined {
  return after === undefined ? undefined : `${after}-${upTo}`;
}

export function readCursor(text: string): Cursor {
  return v.parse(cursorShape, text);
}
