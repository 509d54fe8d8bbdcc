import { useState } from 'preact/hooks';
import { api } from '../api/client.js';
import type { Pairs, TraceEvent } from '../api/types.js';
import { moment, shorten } from '../lib/format.js';
import { linkTo, query } from '../lib/route.js';
import { useApi } from '../lib/use-api.js';
import { FormDialog } from '../ui/dialog.js';
import { SearchBox, TextField } from '../ui/inputs.js';
import { Card, PageHeader, Mark } from '../ui/layout.js';
import { Alert, Await, Empty, notify } from '../ui/states.js';
import { Table, type Column } from '../ui/table.js';
import { detailsOf, toneOf } from './journey.js';
import { ResourceLink } from './resource-link.js';
import { Timeline } from './timeline.js';

const ID_CHARACTERS = 14;

interface Trace {
  readonly events: readonly TraceEvent[];
  readonly truncated: boolean;
  readonly warnings?: readonly string[];
}

interface Settings {
  readonly enable: boolean;
  readonly channels: readonly string[];
  readonly sampleRate: number;
}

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
  { title: 'Details', look: 'main', show: (event) => <span class="details">{detailsOf(event)}</span> },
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

export function TracePage({
  messageId,
  params: { search = '' },
}: {
  readonly messageId: string;
  readonly params: Pairs;
}) {
  const [id, setId] = useState('');
  if (messageId !== '') return <Journey messageId={messageId} />;
  const open = (event: Event): void => {
    event.preventDefault();
    location.assign(linkTo('trace', id.trim()));
  };
  return (
    <>
      <PageHeader
        title="Traces"
        about="Follow a message through every copy, filter, delivery and dead-letter queue."
      >
        <TraceSwitch />
      </PageHeader>
      <Card>
        <div class="toolbar">
          <SearchBox label="Filter by channel name" value={search} />
          <form class="message-search" onSubmit={open}>
            <input
              aria-label="Message id"
              placeholder="Message id"
              required
              value={id}
              onInput={(event) => setId(event.currentTarget.value)}
            />
            <button>Show trace</button>
          </form>
        </div>
        <RecentEvents channel={search === '' ? '*' : `*${search}*`} />
      </Card>
    </>
  );
}

function Warnings({ trace }: { readonly trace: Trace }) {
  return (
    <>
      {trace.warnings?.map((warning) => (
        <Alert key={warning}>{warning}</Alert>
      ))}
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
              <Timeline events={trace.events} />
            ) : (
              <Card>
                <Empty icon="trace" title="No events for this id">
                  <p>
                    A message has a trace only if tracing was on when it was sent, and the broker has not
                    restarted since.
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

function TraceSwitch() {
  const { data, refresh } = useApi<Settings>('trace/settings', 0);
  const [isOpen, setOpen] = useState(false);
  const [channels, setChannels] = useState('*');
  const [share, setShare] = useState('1');
  if (data === undefined) return null;
  const title = data.enable ? 'Turn tracing off' : 'Turn tracing on';
  const submit = async (): Promise<void> => {
    const rule = {
      channels: channels.split(',').map((pattern) => pattern.trim()),
      sampleRate: Number(share),
    };
    const body = data.enable ? { enable: false } : { enable: true, ...rule };
    const { warnings = [] } = await api<Partial<Trace>>('trace/settings', { method: 'PUT', body });
    notify([`Tracing is ${body.enable ? 'on' : 'off'}.`, ...warnings].join(' '));
    refresh();
  };
  return (
    <>
      <button class={data.enable ? undefined : 'primary'} onClick={() => setOpen(true)}>
        {title}
      </button>
      {isOpen && (
        <FormDialog
          title={title}
          button={data.enable ? 'Turn off' : 'Turn on'}
          submit={submit}
          close={() => setOpen(false)}
        >
          <p>This applies to the whole broker until it restarts.</p>
          {!data.enable && (
            <>
              <TextField
                label="Channels"
                help="Names separated by commas. * matches any text."
                required
                value={channels}
                set={setChannels}
              />
              <TextField
                label="Sample rate"
                help="The share of messages to trace, from 0 to 1."
                required
                value={share}
                set={setShare}
              />
            </>
          )}
        </FormDialog>
      )}
    </>
  );
}
