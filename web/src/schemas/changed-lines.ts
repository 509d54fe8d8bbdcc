import { diffArrays } from 'diff';
import type { SubjectVersion } from '../api/gen/responses.ts';
import { jsonTokens } from '../lib/json.ts';

/** The unchanged lines that are shown around a change. */
const CONTEXT_LINES = 8;
/** The comparison takes the square of this in steps. */
const CHANGED_LINES_MAX = 2_000;

type Version = Pick<SubjectVersion, 'schema' | 'references'>;

interface Line {
  readonly change: 'added' | 'removed' | 'none' | 'gap';
  readonly text: string;
}

/** The lines that differ, with those around them. Undefined if there are too many. */
export function changedLines(older: Version, newer: Version): readonly Line[] | undefined {
  // A JSON member gets a comma when another is added after it, which is no change of its own.
  const comparator = (a: string, b: string): boolean => a === b || a === `${b},` || b === `${a},`;
  const parts = diffArrays(linesOf(older), linesOf(newer), { comparator, maxEditLength: CHANGED_LINES_MAX });
  if (parts?.some(({ added, removed }) => added || removed) === false) return [];
  return parts?.flatMap(({ added, removed, value }, index): Line[] => {
    const change = added ? 'added' : removed ? 'removed' : 'none';
    const lines = value.map((text): Line => ({ change, text }));
    const head = index === 0 ? 0 : CONTEXT_LINES;
    const tail = index === parts.length - 1 ? 0 : CONTEXT_LINES;
    const hidden = lines.length - head - tail;
    if (change === 'none' && hidden > 1)
      lines.splice(head, hidden, { change: 'gap', text: `… ${hidden} unchanged lines` });
    return lines;
  });
}

function linesOf({ schema, references }: Version): string[] {
  const indented = jsonTokens(schema)
    .map(({ text }) => text)
    .join('');
  return [
    ...references.map(({ name, subject, version }) => `Refers to ${name} in ${subject}, version ${version}`),
    ...indented.trimEnd().split(/\r?\n/),
  ];
}
