import { useState } from 'preact/hooks';
import { resourcePath } from '../api/client.ts';
import type { RecordPage, TopicRecord } from '../api/gen/responses.ts';
import type { Pairs, ResourceDetail } from '../api/types.ts';
import { count, moment, plural, shorten } from '../lib/format.ts';
import { linkTo, linkWith, setParams } from '../lib/route.ts';
import { BodyButton } from '../messages/body.tsx';
import { Icon } from '../ui/icon.tsx';
import { SearchBox } from '../ui/inputs.tsx';
import { Card } from '../ui/layout.tsx';
import { Alert, Await, Empty } from '../ui/states.tsx';
import { PAGE_SIZE, Table, type Column } from '../ui/table.tsx';
import { RecordDrawer } from './record-drawer.tsx';
import { usePost } from './use-post.ts';

const KEY_CHARACTERS = 40;

interface Props {
  readonly topic: ResourceDetail;
  /** `page` is the cursor. */
  readonly params: Pairs;
}

function queryOf({ partition = '', offset = '', time = '', search = '', page = '' }: Pairs): object {
  return {
    max: PAGE_SIZE,
    ...(partition !== '' && { partition: Number(partition) }),
    ...(offset !== '' && { offset: Number(offset) }),
    ...(time !== '' && { time: Date.parse(time) }),
    ...(search !== '' && { filter: { text: search } }),
    ...(page !== '' && { cursor: page }),
  };
}

function columnsOf(open: (record: TopicRecord) => void): readonly Column<TopicRecord>[] {
  return [
    {
      title: 'Value',
      look: 'main',
      show: (record) =>
        record.tombstone ? (
          <button class="preview" onClick={() => open(record)}>
            <span class="badge">tombstone</span>
          </button>
        ) : (
          <BodyButton body={record.body} decoded={record.decoded} open={() => open(record)} />
        ),
    },
    {
      title: 'Key',
      show: ({ key, decoded }) =>
        key === undefined ? (
          <span class="muted">null</span>
        ) : (
          <code>{shorten(decoded?.key?.text ?? key, KEY_CHARACTERS)}</code>
        ),
    },
    { title: 'Partition', look: 'number', show: ({ partition }) => partition },
    { title: 'Offset', look: 'number', show: ({ offset }) => offset },
    { title: 'Timestamp', show: ({ timestamp }) => (timestamp < 0 ? '' : moment(timestamp)) },
    {
      title: 'Trace',
      look: 'control',
      show: ({ messageId }) => <a href={linkTo('trace', messageId)}>Trace</a>,
    },
  ];
}

/** The committed records of a topic with partitions: the newest first, or those from an offset or a time on. */
export function RecordBrowser({ topic, params }: Props) {
  const loaded = usePost<RecordPage>(`${resourcePath(topic)}/records`, queryOf(params));
  const [opened, setOpened] = useState<TopicRecord>();
  const isForward = (params['offset'] ?? params['time']) !== undefined;
  return (
    <Card>
      <Toolbar topic={topic} params={params} refresh={loaded.refresh} />
      <Await of={loaded}>
        {({ records, more, cursor, examined, partlyDecoded, partlyDecodedReason }) => (
          <>
            {partlyDecoded !== undefined && (
              <Alert>
                {plural(partlyDecoded, 'record')} did not match, but could not be decoded whole.{' '}
                {partlyDecodedReason}
              </Alert>
            )}
            {records.length > 0 ? (
              <Table
                label="Records"
                columns={columnsOf(setOpened)}
                rows={records}
                keyOf={(one) => `${one.partition} ${one.offset}`}
              />
            ) : (
              <Empty icon="search" title="No records">
                <p>
                  {examined > 0
                    ? `None of ${count(examined)} records matches.`
                    : 'There is no committed record here.'}
                </p>
              </Empty>
            )}
            <nav class="card-footer" aria-label="Pages">
              <span>{isForward ? 'Oldest first' : 'Newest first'}</span>
              {params['page'] !== undefined && (
                <a class="button" href={linkWith({ page: '' })}>
                  First page
                </a>
              )}
              {more && (
                <a class="button" href={linkWith({ page: cursor })}>
                  {isForward ? 'Newer' : 'Older'}
                </a>
              )}
            </nav>
          </>
        )}
      </Await>
      {opened && (
        <RecordDrawer topic={topic} place={opened} sent={loaded.refresh} close={() => setOpened(undefined)} />
      )}
    </Card>
  );
}

function Toolbar({ topic: { partitions = [] }, params, refresh }: Props & { readonly refresh: () => void }) {
  const { partition = '', offset = '', time = '', search = '' } = params;
  const change = (changes: Pairs): void => setParams({ ...changes, page: '' });
  const needsPartition = partition === '' && partitions.length > 1;
  return (
    <div class="toolbar">
      <SearchBox label="Search keys, values and headers" value={search} />
      <div class="row record-place">
        <select
          aria-label="Partition"
          value={partition}
          onChange={(event) => change({ partition: event.currentTarget.value, offset: '' })}
        >
          <option value="">All partitions</option>
          {partitions.map((one) => (
            <option key={one.partition} value={String(one.partition)}>
              Partition {one.partition}
            </option>
          ))}
        </select>
        <input
          type="number"
          min={0}
          aria-label="From offset"
          placeholder="From offset"
          title={needsPartition ? 'Choose a partition first.' : undefined}
          disabled={needsPartition}
          key={offset}
          defaultValue={offset}
          onChange={(event) => change({ offset: event.currentTarget.value, time: '' })}
        />
        <input
          type="datetime-local"
          aria-label="From time"
          title="From time"
          key={`time ${time === '' ? offset : ''}`}
          defaultValue={time}
          onChange={(event) => change({ time: event.currentTarget.value, offset: '' })}
        />
        <button onClick={refresh}>
          <Icon name="refresh" /> Refresh
        </button>
      </div>
    </div>
  );
}
