import type { StrictReport } from '../api/gen/responses.ts';
import { count, plural } from '../lib/format.ts';
import { linkTo } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { CodeSpans } from '../ui/code-spans.tsx';
import { Card, PageHeader } from '../ui/layout.tsx';
import { Alert, Await, Empty } from '../ui/states.tsx';
import { Table, type Column } from '../ui/table.tsx';

type Hit = StrictReport['hits'][number];

const EVERY_MS = 5_000;

const ABOUT = {
  on: 'Strict mode is on. This page lists what the node accepted under the rules that --strict leaves out. To enforce such a rule, name it in STRICT_POINTS.',
  off: 'What this node accepted, and can refuse with --strict or STRICT_POINTS.',
};

const COLUMNS: readonly Column<Hit>[] = [
  { title: 'Resource', look: 'main', show: ({ resource }) => resource },
  { title: 'First problem', look: 'text', show: ({ problem }) => problem },
  { title: 'Times', look: 'number', show: (hit) => count(hit.count) },
];

/** A rule is Markdown. Its code spans are shown as code, and its links as their text. */
function Rule({ text }: { readonly text: string }) {
  return (
    <p class="card-text">
      <CodeSpans text={text.replaceAll(/\[([^\]]+)\]\([^)]+\)/g, '$1')} />
    </p>
  );
}

function Report({ of: { enabled, hits } }: { readonly of: StrictReport }) {
  if (hits.length === 0)
    return (
      <Card>
        <Empty icon="check" title={enabled ? 'Strict mode is on' : 'Nothing would have been refused'}>
          {enabled ? (
            <p>A request that breaks one of its rules fails, and its client gets the error.</p>
          ) : (
            <p>No request has broken a rule of strict mode since this node started.</p>
          )}
        </Empty>
      </Card>
    );
  return (
    <div class="stack">
      {[...Map.groupBy(hits, ({ point }) => point)].map(([point, rows]) => (
        <Card key={point} title={point}>
          <Rule text={rows[0]?.rule ?? ''} />
          <Table label={point} columns={COLUMNS} rows={rows} keyOf={({ resource }) => resource} />
        </Card>
      ))}
    </div>
  );
}

export function StrictPage() {
  const report = useApi<StrictReport>('strict', EVERY_MS);
  return (
    <>
      <PageHeader title="Strict mode" about={report.data && ABOUT[report.data.enabled ? 'on' : 'off']} />
      <Await of={report}>{(loaded) => <Report of={loaded} />}</Await>
    </>
  );
}

export function StrictAlert({ points = 0 }: { readonly points: number | undefined }) {
  if (points === 0) return null;
  return (
    <Alert>
      Clients have broken {plural(points, 'rule')} of strict mode, so they may fail on the real service.{' '}
      <a href={linkTo('strict')}>See what would have failed</a>
    </Alert>
  );
}
