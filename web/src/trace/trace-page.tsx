import { useState } from 'preact/hooks';
import type { Pairs, Trace, TraceEvent } from '../api/types.ts';
import { moment, shorten } from '../lib/format.ts';
import { linkTo, query, setParams } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { SearchForm } from '../messages/search-form.tsx';
import { SearchBox } from '../ui/inputs.tsx';
import { Card, PageHeader, Mark } from '../ui/layout.tsx';
import { Alert, Await, Empty } from '../ui/states.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { EventDetails } from './details.tsx';
import { toneOf } from './journey.ts';
import { ResourceLink } from './resource-link.tsx';
import { searchOf, SearchResults, Warnings } from './search-results.tsx';
import { Timeline } from './timeline.tsx';
import { TraceSwitch } from './trace-switch.tsx';

const ID_CHARACTERS = 14;

const COLUMNS: readonly Column<TraceEvent>[] = [
  { title: 'Time', show: ({ at }) => moment(at) },
  { title: 'Event', show: (event) => <span class={`badge ${toneOf(event)}`}>{event.event}</span> },
  {
    title: 'Resource',
    look: 'text',
    show: (event) => (
      <Mark of={{ channel: event.resource }}>
        <ResourceLink events={[event]} />
      </Mark>
    ),
  },
  { title: 'Details', look: 'main', show: (event) => <EventDetails event={event} /> },
  {
    title: 'Message',
    show: ({ messageId }) =>
      messageId && (
        <a href={linkTo('trace', messageId)}>
          <code>{shorten(messageId, ID_CHARACTERS)}</code>
        </a>
      ),
  },
];

export function TracePage({ messageId, params }: { readonly messageId: string; readonly params: Pairs }) {
  if (messageId !== '') return <Journey messageId={messageId} />;
  const { search = '' } = params;
  const channel = search === '' ? undefined : `*${search}*`;
  const wanted = searchOf(params);
  const toolbar = (
    <div class="toolbar trace-toolbar">
      <SearchForm
        key={[params['by'], params['name'], params['find']].join()}
        params={params}
        placeholder="Order number, text or message id"
      />
      <label class="trace-choice">
        <input
          type="checkbox"
          checked={params['problems'] === 'true'}
          onChange={(event) => setParams({ problems: event.currentTarget.checked ? 'true' : '' })}
        />
        Problems only
      </label>
      <SearchBox label="Filter by channel name" value={search} />
    </div>
  );
  const path = wanted && `trace${query({ ...wanted, channel })}`;
  return (
    <>
      <PageHeader
        title="Traces"
        about="Find a message, and follow it through every copy, filter, delivery and dead-letter queue."
      >
        <TraceSwitch />
      </PageHeader>
      <Card>{toolbar}</Card>
      {path === undefined ? (
        <Card>
          <RecentEvents channel={channel ?? '*'} />
        </Card>
      ) : (
        <SearchResults key={path} path={path} text={wanted?.['text']} />
      )}
    </>
  );
}

/** The newest events of the channels that match a pattern. */
export function RecentEvents({ channel }: { readonly channel: string }) {
  const recent = useApi<Trace>(`trace${query({ channel })}`);
  const [frozen, setFrozen] = useState<Trace>();
  return (
    <Await of={recent}>
      {(trace) => (
        // The rows stand still while the user points at them or moves through them with the keyboard.
        <div
          onPointerMove={() => setFrozen(frozen ?? trace)}
          onPointerLeave={() => setFrozen(undefined)}
          onFocusIn={() => setFrozen(frozen ?? trace)}
          onFocusOut={() => setFrozen(undefined)}
        >
          <Warnings trace={trace} />
          {trace.events.length > 0 ? (
            <Table
              label="Recent events"
              columns={COLUMNS}
              rows={(frozen?.events.length ? frozen : trace).events.toReversed()}
              keyOf={(_, index) => String(index)}
            />
          ) : (
            <Empty icon="trace" title="No events yet">
              <p>
                While tracing is on, send a first message to a <a href="#/queues">queue</a> or{' '}
                <a href="#/topics">topic</a>, and its events appear here.
              </p>
            </Empty>
          )}
        </div>
      )}
    </Await>
  );
}

function Journey({ messageId }: { readonly messageId: string }) {
  const journey = useApi<Trace>(`trace${query({ messageId })}`);
  return (
    <>
      <PageHeader title="Message trace" above={<a href="#/trace">Traces</a>} about={<code>{messageId}</code>}>
        <TraceSwitch />
      </PageHeader>
      <Await of={journey}>
        {(trace) => (
          <>
            <Warnings trace={trace} />
            {trace.truncated && <Alert>The journey has too many events, so some are left out.</Alert>}
            {trace.events.length > 0 ? (
              <Timeline trace={trace} />
            ) : (
              <Card>
                <Empty icon="trace" title="No events for this id">
                  <p>
                    A message has a trace only if tracing was on when it was sent, and the broker has not
                    restarted since.{' '}
                    <a href={linkTo('trace', '', { find: messageId })}>Search for this text</a> instead.
                  </p>
                </Empty>
              </Card>
            )}
          </>
        )}
      </Await>
    </>
  );
}
