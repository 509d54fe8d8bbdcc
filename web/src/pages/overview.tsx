import type { HistoryPoint, Overview, ProblemList, ResourceList } from '../api/types.js';
import { bytes, count, duration, nameOf, plural, rate } from '../lib/format.js';
import { linkTo } from '../lib/route.js';
import { useApi } from '../lib/use-api.js';
import { BlockedNote } from '../resources/groups.js';
import { BACKLOG_COLUMNS } from '../resources/lists.js';
import { ProblemAdvice } from '../resources/problem-advice.js';
import { Chart, CHARTS } from '../ui/chart.js';
import { Icon } from '../ui/icon.js';
import { Card, Facts, PageHeader } from '../ui/layout.js';
import { Await } from '../ui/states.js';
import { Table } from '../ui/table.js';
import { Endpoints, FirstMessage } from './endpoints.js';

const EVERY_MS = 5_000;
const QUEUES_SHOWN = 8;
const RESOURCES_READ = 50;
const PROBLEMS_SHOWN = 5;

export function OverviewPage({ overview }: { readonly overview: Overview }) {
  const points = useApi<{ points: readonly HistoryPoint[] }>('history', EVERY_MS).data?.points ?? [];
  const largest = useApi<ResourceList>(
    `resources?role=queue,reader&nested=false&sort=backlog&order=desc&max=${QUEUES_SHOWN}`,
    EVERY_MS,
  );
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
          <Problems />
          <Endpoints />
        </div>
      </div>
    </>
  );
}

function Backlogs({ resources }: Pick<ResourceList, 'resources'>) {
  if (resources.length === 0) return <FirstMessage title="No queues yet" />;
  const rows = resources.filter(({ stats }) => (stats.ready ?? stats.lag ?? 0) > 0);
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

function Problems() {
  const found = useApi<ProblemList>(`problems?max=${RESOURCES_READ}`, EVERY_MS);
  return (
    <Card title="Needs attention" aside={<a href="#/topology">Topology</a>}>
      <Await of={found}>
        {({ problems, truncated, isComplete }) => (
          <ul class="problems">
            {problems.length === 0 && isComplete && (
              <li class="good">
                <Icon name="check" /> No problems found.
              </li>
            )}
            {problems.slice(0, PROBLEMS_SHOWN).map((problem, index) => (
              <ProblemItem key={index} problem={problem} />
            ))}
            {problems.length > PROBLEMS_SHOWN && (
              <li>
                <a href="#/topology?view=list">
                  {truncated && 'At least '}
                  {plural(problems.length - PROBLEMS_SHOWN, 'more problem')}
                </a>
              </li>
            )}
            {!isComplete && (
              <li>
                <Icon name="warning" /> A node has not answered, or runs an earlier release. Its problems are
                missing.
              </li>
            )}
          </ul>
        )}
      </Await>
    </Card>
  );
}

function ProblemItem({ problem }: { readonly problem: ProblemList['problems'][number] }) {
  const { resource, message } = problem;
  const link = resource.id === undefined ? undefined : linkTo(resource.kind, resource.id);
  return (
    <li>
      <Icon name="warning" />
      <div>
        {link === undefined ? <b>{nameOf(resource)}</b> : <a href={link}>{nameOf(resource)}</a>}
        <p class="muted">{message}</p>
        <p class="muted">
          <ProblemAdvice problem={problem} resource={resource} />
        </p>
      </div>
    </li>
  );
}
