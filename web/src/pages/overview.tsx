import type { HistoryPoint, Overview, ResourceList } from '../api/types.ts';
import { bytes, count, duration, plural, rate } from '../lib/format.ts';
import { useApi } from '../lib/use-api.ts';
import { BlockedNote } from '../resources/groups.tsx';
import { BACKLOG_COLUMNS } from '../resources/lists.tsx';
import { ProblemCard, useProblems } from '../resources/problem-views.tsx';
import { Chart, CHARTS } from '../ui/chart.tsx';
import { Card, Facts, PageHeader } from '../ui/layout.tsx';
import { Await } from '../ui/states.tsx';
import { Table } from '../ui/table.tsx';
import { Endpoints, FirstMessage } from './endpoints.tsx';

const EVERY_MS = 5_000;
const QUEUES_SHOWN = 8;

export function OverviewPage({ overview }: { readonly overview: Overview }) {
  const points = useApi<{ points: readonly HistoryPoint[] }>('history', EVERY_MS).data?.points ?? [];
  const largest = useApi<ResourceList>(
    `resources?role=queue,reader&nested=false&sort=backlog&order=desc&max=${QUEUES_SHOWN}`,
    EVERY_MS,
  );
  const found = useProblems();
  // Only the problems that are judged by progress have a start. They are incidents, which come before the charts.
  const hasIncident = found.data?.problems.some(({ since }) => since !== undefined) === true;
  const { messages, connections, cluster, store } = overview;
  const latest = points.at(-1);
  const about = [
    `Up ${duration(overview.uptimeSeconds * 1000)}`,
    cluster === undefined
      ? `${bytes(overview.memoryBytes)} of memory`
      : `${bytes(cluster.memoryBytes)} of memory on ${plural(cluster.nodes, 'node')}`,
    `${bytes(store.usedBytes)} stored`,
  ];
  return (
    <>
      <PageHeader title="Overview" about={about.join(' · ')} />
      <Facts
        look="figures"
        entries={[
          [
            'Ready',
            <>
              {count(messages.ready)}
              <BlockedNote blocked={messages.blocked} href="#/queues?sort=ready&order=desc" />
            </>,
          ],
          ['In flight', count(messages.inFlight)],
          ['Delayed', count(messages.delayed)],
          ['Into queues', rate(latest?.inRate)],
          ['Out of queues', rate(latest?.outRate)],
          ['Logs and live', rate(latest && latest.logRate + latest.liveRate)],
          [
            'Connections',
            count(cluster?.connections ?? Object.values(connections).reduce((sum, open) => sum + open, 0)),
          ],
        ]}
      />
      {hasIncident && <ProblemCard found={found} />}
      <div class="charts">
        <Chart type={CHARTS.allRates} points={points} />
        <Chart type={CHARTS.depth} points={points} />
        <Chart type={CHARTS.age} points={points} />
      </div>
      <div class="columns">
        <Card title="Largest backlogs" aside={<a href="#/queues?sort=ready&order=desc">All queues</a>}>
          <Await of={largest}>{({ resources }) => <Backlogs resources={resources} />}</Await>
        </Card>
        <div class="stack">
          {!hasIncident && <ProblemCard found={found} />}
          <Endpoints />
        </div>
      </div>
    </>
  );
}

function Backlogs({ resources }: Pick<ResourceList, 'resources'>) {
  if (resources.length === 0) return <FirstMessage title="No queues yet" />;
  const rows = resources.filter(
    ({ stats }) => (stats.ready ?? stats.lag ?? stats.partitionsWithUnknownLag ?? 0) > 0,
  );
  if (rows.length === 0)
    return <p class="card-text">No queue has ready messages, and no consumer group lags.</p>;
  return (
    <Table
      label="Largest backlogs"
      columns={BACKLOG_COLUMNS}
      rows={rows}
      keyOf={({ kind, id }) => kind + id}
    />
  );
}
