import type { Topology } from '../api/types.ts';
import { age, count, nameOf, rate } from '../lib/format.ts';
import { knownProtocols } from '../lib/protocols.ts';
import { linkTo } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { deadLetterQueues, NODES_MAX, strandedSources, type DeadLetterQueue } from '../topology/graph.ts';
import { NodeLink } from '../topology/node-list.tsx';
import { Card, PageHeader, TypeMark } from '../ui/layout.tsx';
import { Alert, Await, Empty } from '../ui/states.tsx';
import { Figure, Table, type Column } from '../ui/table.tsx';

const EVERY_MS = 5_000;
const SOURCES_SHOWN = 3;
const STRANDED_SHOWN = 10;

const COLUMNS: readonly Column<DeadLetterQueue>[] = [
  {
    title: 'Dead-letter queue',
    look: 'main',
    show: ({ queue }) => (
      <>
        <a href={linkTo(queue.kind, queue.resourceId, { tab: 'messages' })}>{nameOf(queue)}</a>
        {queue.scope !== undefined && <small> {queue.scope}</small>}
      </>
    ),
  },
  { title: 'Type', show: ({ queue }) => <TypeMark of={queue} /> },
  {
    title: 'Sources',
    look: 'text',
    show: ({ sources, total }) => [
      ...sources.slice(0, SOURCES_SHOWN).map((node) => (
        <div key={node.id}>
          <NodeLink node={node} />
        </div>
      )),
      total > SOURCES_SHOWN && `and ${count(total - SOURCES_SHOWN)} more`,
      total === 0 && <span class="muted">Its source was deleted or changed, or you may not see it</span>,
    ],
  },
  { title: 'Messages', look: 'number', show: ({ queue }) => <Figure text={count(queue.stats.ready)} /> },
  { title: 'Arriving', look: 'number', show: ({ queue }) => <Figure text={rate(queue.stats.inRate)} /> },
  { title: 'Oldest', look: 'number', show: ({ queue }) => <Figure text={age(queue.stats.oldestAgeMs)} /> },
];

function DeadLetterSettings() {
  return knownProtocols()
    .protocols.filter(({ deadLetterSetting }) => deadLetterSetting !== undefined)
    .map(({ name, title, deadLetterSetting }, index) => (
      <span key={name}>
        {index > 0 && ', '}
        <code>{deadLetterSetting}</code> ({title})
      </span>
    ));
}

export function DeadLettersPage() {
  const topology = useApi<Topology>(`topology?max=${NODES_MAX}`, EVERY_MS);
  return (
    <>
      <PageHeader
        title="Dead letters"
        about="Open a queue to see why its messages failed, and to redrive, edit, download or delete them."
      />
      <Card>
        <Await of={topology}>
          {(data) => {
            const queues = deadLetterQueues(data);
            const stranded = strandedSources(data);
            return (
              <>
                {data.truncated && (
                  <Alert>
                    Only {count(NODES_MAX)} resources were examined, starting with those that have problems.
                  </Alert>
                )}
                {stranded.slice(0, STRANDED_SHOWN).map(({ node, message }) => (
                  <Alert key={node.id + message}>
                    <NodeLink node={node} />: {message}
                  </Alert>
                ))}
                {stranded.length > STRANDED_SHOWN && (
                  <Alert>The same goes for {count(stranded.length - STRANDED_SHOWN)} more.</Alert>
                )}
                {queues.length > 0 ? (
                  <Table
                    label="Dead-letter queues"
                    columns={COLUMNS}
                    rows={queues}
                    keyOf={({ queue }) => queue.id}
                  />
                ) : (
                  <Empty
                    icon="deadLetter"
                    title={data.truncated ? 'No dead-letter queues among them' : 'No dead-letter queues'}
                  >
                    {stranded.length === 0 && !data.truncated && (
                      <p>
                        Give a <a href="#/queues">queue</a> one of these settings: <DeadLetterSettings />.
                      </p>
                    )}
                  </Empty>
                )}
              </>
            );
          }}
        </Await>
      </Card>
    </>
  );
}
