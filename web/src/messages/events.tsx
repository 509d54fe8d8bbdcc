import { useState } from 'preact/hooks';
import type { LogEvent } from '../api/types.js';
import { moment } from '../lib/format.js';
import { linkTo } from '../lib/route.js';
import { useApi } from '../lib/use-api.js';
import { SendCommand } from '../pages/endpoints.js';
import { ShortValue } from '../ui/code.js';
import { Dialog } from '../ui/dialog.js';
import { Card, Facts } from '../ui/layout.js';
import { Await, Empty } from '../ui/states.js';
import { Table, type Column } from '../ui/table.js';
import { Body, BodyButton } from './body.js';
import { PairsSection } from './pairs-section.js';

const NEWEST = 100;

function EventTable({ events }: { readonly events: readonly LogEvent[] }) {
  const [opened, setOpened] = useState<LogEvent>();
  const columns: readonly Column<LogEvent>[] = [
    {
      title: 'Body',
      look: 'main',
      show: (event) => <BodyButton body={event.body} decoded={event.decoded} open={() => setOpened(event)} />,
    },
    { title: 'Sequence', look: 'number', show: ({ sequence }) => sequence },
    { title: 'Time', show: ({ storedAt }) => moment(storedAt) },
    { title: 'Trace', look: 'control', show: ({ id }) => <a href={linkTo('trace', id)}>Trace</a> },
  ];
  return (
    <>
      <Table label="Events" columns={columns} rows={events} keyOf={({ sequence }) => String(sequence)} />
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
    `logs/${encodeURIComponent(channel)}/events?last=${NEWEST}&decode=true`,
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
