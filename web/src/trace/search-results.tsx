import type { Pairs, Trace, TracedMessage } from '../api/types.ts';
import { moment, plural } from '../lib/format.ts';
import { linkTo } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { Card, Mark } from '../ui/layout.tsx';
import { Alert, Await, Empty } from '../ui/states.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { Timeline } from './timeline.tsx';

const COLUMNS: readonly Column<TracedMessage>[] = [
  { title: 'Time', show: ({ at }) => moment(at) },
  {
    title: 'Message',
    look: 'main',
    show: ({ messageId, preview }) => (
      <a class="found-preview" href={linkTo('trace', messageId)}>
        <code>{preview === undefined || preview.text === '' ? messageId : preview.text}</code>
      </a>
    ),
  },
  {
    title: 'First seen at',
    look: 'text',
    show: ({ resource }) => <Mark of={{ channel: resource }}>{resource}</Mark>,
  },
  {
    title: 'Outcome',
    look: 'text',
    show: ({ resource, outcome }) => (
      <div class="found-outcome">
        <span class={`badge ${toneOf(outcome)}`}>{outcome.state}</span>
        {outcome.resource !== resource && ` at ${outcome.resource}`}
        {outcome.reason && <div class="details">{outcome.reason}</div>}
      </div>
    ),
  },
];

function toneOf({ state, isProblem }: TracedMessage['outcome']): string {
  if (state === 'acked') return 'good';
  if (['stuck', 'filtered', 'purged'].includes(state)) return 'warning';
  return isProblem ? 'error' : 'info';
}

/** The API's parameters for the search in the address. Undefined if it has none. */
export function searchOf({ by = '', name = '', find = '', problems }: Pairs): Pairs | undefined {
  const isPair = ['field', 'attribute'].includes(by) && name !== '';
  const wanted = {
    ...(isPair ? { [by]: `${name}=${find}` } : find.trim() !== '' && { text: find.trim() }),
    ...(problems === 'true' && { problems }),
  };
  return Object.keys(wanted).length === 0 ? undefined : wanted;
}

export function Warnings({ trace }: { readonly trace: Trace }) {
  return (
    <>
      {trace.warnings?.map((warning) => (
        <Alert key={warning}>{warning}</Alert>
      ))}
    </>
  );
}

/** The messages that a search finds, and the timeline of a single one. */
export function SearchResults({ path, text }: { readonly path: string; readonly text: string | undefined }) {
  const results = useApi<Trace>(path);
  return (
    <Await of={results}>
      {({ messages = [], ...trace }) => (
        <>
          <Warnings trace={trace} />
          {trace.truncated && (
            <Alert>More than {plural(messages.length)} matched. Narrow the search to see the others.</Alert>
          )}
          <Card>
            {messages.length > 0 ? (
              <Table
                label="Found messages"
                columns={COLUMNS}
                rows={messages}
                keyOf={({ messageId }, index) => `${index} ${messageId}`}
              />
            ) : (
              <Empty icon="search" title="No message found">
                <p>
                  A message is found only if tracing was on when it was sent, and the broker has not restarted
                  since.
                </p>
                {text !== undefined && (
                  <p>
                    If you sent it to a channel that you may not read,{' '}
                    <a href={linkTo('trace', text)}>open its trace by its id</a>.
                  </p>
                )}
              </Empty>
            )}
          </Card>
          {trace.events.length > 0 && <Timeline trace={trace} />}
        </>
      )}
    </Await>
  );
}
