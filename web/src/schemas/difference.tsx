import { useMemo } from 'preact/hooks';
import type { SubjectVersion } from '../api/gen/responses.ts';
import { plural } from '../lib/format.ts';
import { Alert } from '../ui/states.tsx';
import { changedLines } from './changed-lines.ts';

/** What has changed from the older of two versions to the newer. */
export function SchemaDifference({
  versions: [one, other],
}: {
  readonly versions: readonly [SubjectVersion, SubjectVersion];
}) {
  const [older, newer] = one.version < other.version ? [one, other] : [other, one];
  const lines = useMemo(() => changedLines(older, newer), [older, newer]);
  if (lines === undefined) return <Alert>These versions differ in too many lines to be compared here.</Alert>;
  const countOf = (wanted: string): number => lines.filter(({ change }) => change === wanted).length;
  return (
    <section aria-label="Difference">
      <h3>
        From version {older.version} to {newer.version}{' '}
        <small>
          {plural(countOf('added'), 'line')} added, {countOf('removed')} removed
        </small>
      </h3>
      {lines.length === 0 ? (
        <p class="muted">The schemas are the same.</p>
      ) : (
        <pre class="code-block difference">
          {lines.map(({ change, text }, index) => {
            if (change === 'added') return <ins key={index}>+ {text}</ins>;
            if (change === 'removed') return <del key={index}>− {text}</del>;
            return (
              <span key={index} class={change === 'gap' ? 'muted' : undefined}>
                {'  '}
                {text}
              </span>
            );
          })}
        </pre>
      )}
    </section>
  );
}
