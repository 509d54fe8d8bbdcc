import { useState } from 'preact/hooks';
import type { LogEvent } from '../api/types.ts';
import { moment } from '../lib/format.ts';
import { linkTo } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { SendCommand } from '../pages/endpoints.tsx';
import { ShortValue } from '../ui/code.tsx';
import { Dialog } from '../ui/dialog.tsx';
import { Card, Facts } from '../ui/layout.tsx';
import { Await, Empty } from '../ui/states.tsx';
import { Table, type Column } from '../ui/table.tsx';
import { Body, BodyButton } from './body.tsx';
import { PairsSection } from './pairs-section.tsx';

const NEWEST = 100;

function EventTable({ events }: { readonly events: readonly LogEvent[] }) {
  const [opened, setOpened] = useState<LogEvent>();
  const columns: readonly Column<LogEvent>[] = [
    {
      title: 'Body',
      look: 'main',
      show: (event) => <BodyButton {...event} open={() => setOpened(event)} />,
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
