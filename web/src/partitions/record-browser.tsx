import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { resourcePath } from '../api/client.ts';
import type { TopicRecord } from '../api/gen/responses.ts';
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
import { useRecords, type FoundRecords } from './use-records.ts';

const KEY_CHARACTERS = 40;

interface Props {
  readonly topic: ResourceDetail;
  /** `page` is the cursor. */
  readonly params: Pairs;
}

function queryOf({ partition = '', offset = '', time = '', search = '', page = '' }: Pairs) {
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
          <BodyButton {...record} open={() => open(record)} />
        ),
    },
    {
      title: 'Key',
      show: ({ key, keyEncoding, decoded }) =>
        key === undefined ? (
          <span class="muted">null</span>
        ) : (
          <>
            {keyEncoding === 'base64' && decoded?.key === undefined && (
              <>
                <span class="badge">base64</span>{' '}
              </>
            )}
            <code>{shorten(decoded?.key?.text ?? key, KEY_CHARACTERS)}</code>
          </>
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
  const loaded = useRecords(`${resourcePath(topic)}/records`, queryOf(params));
  const [opened, setOpened] = useState<TopicRecord>();
  const isForward = (params['offset'] ?? params['time']) !== undefined;
  return (
    <Card>
      <Toolbar topic={topic} params={params} refresh={loaded.refresh} />
      <Await of={loaded}>
        {({ records, more, cursor, examined, isSearching, partlyDecoded, partlyDecodedReason }) => (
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
              <NoRecords examined={examined} more={more} isSearching={isSearching} />
            )}
            <nav class="card-footer" aria-label="Pages">
              <span>
                {isForward ? 'Oldest first' : 'Newest first'}
                {params['search'] !== undefined &&
                  ` · ${isSearching ? 'Searching, ' : ''}${plural(examined, 'record')} searched`}
              </span>
              {params['page'] !== undefined && (
                <a class="button" href={linkWith({ page: '' })}>
                  First page
                </a>
              )}
              {more && !isSearching && (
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

function NoRecords({ examined, more, isSearching }: Pick<FoundRecords, 'examined' | 'more' | 'isSearching'>) {
  if (examined === 0)
    return (
      <Empty icon="search" title="No records">
        <p>There is no committed record here.</p>
      </Empty>
    );
  return (
    <Empty icon="search" title={isSearching ? 'Searching…' : more ? 'No matches so far' : 'No matches'}>
      <p>
        None of {count(examined)} records matches.{more && ' The others have not been searched yet.'}
      </p>
    </Empty>
  );
}

/** Keeps an input at a parameter of the address. A controlled input would lose what is half typed, and a new one the focus. */
function useInputShowing(value: string) {
  const input = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    if (input.current !== null && input.current.value !== value) input.current.value = value;
  }, [value]);
  return input;
}

function Toolbar({ topic: { partitions = [] }, params, refresh }: Props & { readonly refresh: () => void }) {
  const { partition = '', offset = '', time = '', search = '' } = params;
  const change = (changes: Pairs): void => setParams({ ...changes, page: '' });
  const offsetInput = useInputShowing(offset);
  const timeInput = useInputShowing(time);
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
          ref={offsetInput}
          onChange={(event) => change({ offset: event.currentTarget.value, time: '' })}
        />
        <input
          type="datetime-local"
          aria-label="From time"
          title="From time"
          ref={timeInput}
          onChange={(event) => change({ time: event.currentTarget.value, offset: '' })}
        />
        <button onClick={refresh}>
          <Icon name="refresh" /> Refresh
        </button>
      </div>
    </div>
  );
}
