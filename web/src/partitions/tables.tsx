// The cards of a topic with partitions and of a consumer group.
import type { ResourceDetail } from '../api/types.ts';
import { bytes, count, moment } from '../lib/format.ts';
import { linkTo } from '../lib/route.ts';
import { Card } from '../ui/layout.tsx';
import { Figure, Table, type Column } from '../ui/table.tsx';

interface Props {
  readonly resource: ResourceDetail;
}

export function countColumn<Key extends string>(
  title: string,
  key: Key,
): Column<Partial<Record<Key, number | undefined>>> {
  return { title, look: 'number', show: (row) => <Figure text={count(row[key])} /> };
}

interface Lag {
  readonly lag?: number | undefined;
  readonly partitionsWithUnknownLag?: number | undefined;
}

/** A group's lag is unknown where it has not committed. */
export function lagText({ lag, partitionsWithUnknownLag }: Lag): string {
  if (lag === undefined) return 'Unknown';
  return partitionsWithUnknownLag === undefined ? count(lag) : `At least ${count(lag)}`;
}

const LAG: Column<Lag> = { title: 'Lag', look: 'number', show: (row) => <Figure text={lagText(row)} /> };

function TableCard<Row>(props: {
  readonly title: string;
  readonly rows: readonly Row[] | undefined;
  readonly columns: readonly Column<Row>[];
  readonly ifEmpty: string;
}) {
  const { title, rows, columns, ifEmpty } = props;
  if (rows === undefined) return null;
  return (
    <Card title={title}>
      {rows.length === 0 ? (
        <p class="card-text">{ifEmpty}</p>
      ) : (
        <Table label={title} columns={columns} rows={rows} keyOf={(_, index) => String(index)} />
      )}
    </Card>
  );
}

export function TopicTables({ resource: { kind, id, partitions, readers } }: Props) {
  return (
    <>
      <TableCard
        title="Consumer groups"
        rows={readers}
        ifEmpty="No group reads this topic."
        columns={[
          { title: 'Group', look: 'main', show: (row) => <a href={linkTo(row.kind, row.id)}>{row.name}</a> },
          countColumn('Members', 'consumers'),
          LAG,
        ]}
      />
      <TableCard
        title="Partitions"
        rows={partitions}
        ifEmpty=""
        columns={[
          {
            title: 'Partition',
            look: 'main',
            show: ({ partition }) => (
              <a href={linkTo(kind, id, { tab: 'messages', partition })}>Partition {partition}</a>
            ),
          },
          countColumn('Start', 'start'),
          countColumn('End', 'end'),
          { title: 'Size', look: 'number', show: (row) => bytes(row.bytes) },
          countColumn('Open transaction at', 'openTransactionAt'),
        ]}
      />
    </>
  );
}

function LockTable({ resource: { members, locks } }: Props) {
  const clientIds = new Map(members?.map(({ id, clientId }) => [id, clientId]));
  return (
    <TableCard
      title="Acquired records"
      rows={locks}
      ifEmpty="No member holds a record."
      columns={[
        {
          title: 'Member',
          look: 'main',
          show: ({ member }) => (
            <>
              {clientIds.get(member) ?? 'Has left'} <small>{member}</small>
            </>
          ),
        },
        { title: 'Topic', show: (row) => row.topic },
        { title: 'Partition', look: 'number', show: (row) => row.partition },
        {
          title: 'Offsets',
          look: 'number',
          show: ({ kind, topic, partition, first, last }) => (
            <a href={linkTo(kind, topic, { tab: 'messages', partition, offset: first })}>
              {first === last ? first : `${first}–${last}`}
            </a>
          ),
        },
        countColumn('Delivery', 'deliveries'),
        { title: 'Locked until', look: 'minor', show: (row) => moment(row.lockedUntil) },
      ]}
    />
  );
}

function OffsetTable({ resource }: Props) {
  const { members, offsets = [], offsetsTotal = 0 } = resource;
  const isShared = resource.locks !== undefined;
  const clientIds = new Map(members?.map(({ id, clientId }) => [id, clientId]));
  const owner: Column<(typeof offsets)[number]> = {
    title: 'Member',
    look: 'minor',
    show: (row) => clientIds.get(row.member ?? ''),
  };
  return (
    <TableCard
      title={
        offsetsTotal > offsets.length
          ? `Offsets (${count(offsets.length)} of ${count(offsetsTotal)})`
          : 'Offsets'
      }
      rows={offsets}
      ifEmpty={isShared ? 'The group has not fetched a partition.' : 'The group has not committed an offset.'}
      columns={[
        {
          title: 'Topic',
          look: 'main',
          show: ({ kind, topic, partition, committed: offset }) => (
            <a href={linkTo(kind, topic, { tab: 'messages', partition, offset })}>{topic}</a>
          ),
        },
        { title: 'Partition', look: 'number', show: (row) => row.partition },
        countColumn(isShared ? 'Start' : 'Committed', 'committed'),
        countColumn('End', 'end'),
        LAG,
        {
          title: isShared ? 'Last change' : 'Last commit',
          look: 'minor',
          show: (row) => moment(row.committedAt),
        },
        ...(isShared ? [] : [owner]),
      ]}
    />
  );
}

export function GroupTables({ resource }: Props) {
  return (
    <>
      <TableCard
        title="Members"
        rows={resource.members}
        ifEmpty="This group has no members."
        columns={[
          {
            title: 'Client id',
            look: 'main',
            show: (row) => (
              <>
                {row.clientId} <small>{row.instanceId ?? row.id}</small>
              </>
            ),
          },
          { title: 'Host', show: (row) => row.host },
          {
            title: 'Assignment',
            look: 'text',
            show: (row) =>
              row.assignment.map(({ topic, partitions }) => (
                <div key={topic}>
                  {topic}: {partitions.join(', ')}
                </div>
              )),
          },
        ]}
      />
      <LockTable resource={resource} />
      <OffsetTable resource={resource} />
    </>
  );
}
