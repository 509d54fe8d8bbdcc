import { useState } from 'preact/hooks';
import type { LogEvent, Pairs } from '../api/types.js';
import { bytes, moment, shorten } from '../lib/format.js';
import { linkTo } from '../lib/route.js';
import { useApi } from '../lib/use-api.js';
import { SendCommand } from '../pages/endpoints.js';
import { BodyBlock, ShortValue } from '../ui/code.js';
import { Dialog } from '../ui/dialog.js';
import { Card, Facts } from '../ui/layout.js';
import { Await, Empty } from '../ui/states.js';
import { Table, type Column } from '../ui/table.js';

const PREVIEW_CHARACTERS = 200;
const NEWEST = 100;

/** The start of a body, which opens the whole message. */
export function BodyButton({ body, open }: { readonly body: string; readonly open: () => void }) {
  return (
    <button class="preview" onClick={open}>
      <code>{body.trim() === '' ? '(empty)' : shorten(body, PREVIEW_CHARACTERS)}</code>
    </button>
  );
}

export function Body({ message }: { readonly message: Pick<LogEvent, 'body' | 'bodyEncoding' | 'bytes'> }) {
  return (
    <section>
      <h3>
        Body{' '}
        <small>
          {bytes(message.bytes)}
          {message.bodyEncoding === 'base64' && ', binary, shown as base64'}
        </small>
      </h3>
      <BodyBlock text={message.body} isBase64={message.bodyEncoding === 'base64'} />
    </section>
  );
}

export function PairsSection({ title, pairs }: { readonly title: string; readonly pairs: Pairs }) {
  const entries = Object.entries(pairs);
  if (entries.length === 0) return null;
  return (
    <section>
      <h3>{title}</h3>
      <Facts entries={entries.map(([name, value]) => [name, <ShortValue text={value} />])} />
    </section>
  );
}

/** Stored or live events. */
export function EventTable({ events }: { readonly events: readonly LogEvent[] }) {
  const [opened, setOpened] = useState<LogEvent>();
  const columns: readonly Column<LogEvent>[] = [
    {
      title: 'Body',
      look: 'main',
      show: (event) => <BodyButton body={event.body} open={() => setOpened(event)} />,
    },
    events[0]?.sequence === undefined
      ? { title: 'Channel', look: 'text', show: ({ channel }) => channel }
      : { title: 'Sequence', look: 'number', show: ({ sequence }) => sequence },
    { title: 'Time', show: ({ storedAt, sentAt }) => moment(storedAt ?? sentAt) },
    { title: 'Trace', look: 'control', show: ({ id }) => <a href={linkTo('trace', id)}>Trace</a> },
  ];
  return (
    <>
      <Table
        label="Events"
        columns={columns}
        rows={events}
        keyOf={({ sequence }, index) => String(sequence ?? index)}
      />
      {opened && (
        <Dialog title="Message" isDrawer close={() => setOpened(undefined)}>
          <div class="dialog-body">
            <Body message={opened} />
            <Facts
              entries={[
                ['Message id', <a href={linkTo('trace', opened.id)}>{opened.id}</a>],
                ['Sender', opened.clientId],
                ['Metadata', opened.metadata && <ShortValue text={opened.metadata} />],
              ]}
            />
            <PairsSection title="Attributes" pairs={opened.tags} />
          </div>
        </Dialog>
      )}
    </>
  );
}

/** The newest events of a log. */
export function StoredEvents({ channel }: { readonly channel: string }) {
  const log = useApi<{ events: readonly LogEvent[] }>(
    `logs/${encodeURIComponent(channel)}/events?last=${NEWEST}`,
  );
  return (
    <Card>
      <Await of={log}>
        {({ events }) =>
          events.length > 0 ? (
            <EventTable events={events.toReversed()} />
          ) : (
            <Empty icon="send" title="No stored messages">
              <p>Nothing has been published, or everything has expired. Publish from a terminal:</p>
              <SendCommand channel={channel} to="log" />
            </Empty>
          )
        }
      </Await>
    </Card>
  );
}
