// The cards of a topic with partitions and of a consumer group.
import type { ResourceDetail } from '../api/types.js';
import { bytes, count, moment } from '../lib/format.js';
import { linkTo } from '../lib/route.js';
import { Card } from '../ui/layout.js';
import { Figure, Table, type Column } from '../ui/table.js';

interface Props {
  readonly resource: ResourceDetail;
}

export function countColumn<Key extends string>(
  title: string,
  key: Key,
): Column<Partial<Record<Key, number | undefined>>> {
  return { title, look: 'number', show: (row) => <Figure text={count(row[key])} /> };
}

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
          countColumn('Lag', 'lag'),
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

export function GroupTables({ resource: { members, offsets = [], offsetsTotal = 0 } }: Props) {
  const clientIds = new Map(members?.map(({ id, clientId }) => [id, clientId]));
  return (
    <>
      <TableCard
        title="Members"
        rows={members}
        ifEmpty="No consumer has joined this group."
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
      <TableCard
        title={
          offsetsTotal > offsets.length
            ? `Offsets (${count(offsets.length)} of ${count(offsetsTotal)})`
            : 'Offsets'
        }
        rows={offsets}
        ifEmpty="The group has not committed an offset."
        columns={[
          {
            title: 'Topic',
            look: 'main',
            show: ({ kind, topic, partition, committed: offset }) => (
              <a href={linkTo(kind, topic, { tab: 'messages', partition, offset })}>{topic}</a>
            ),
          },
          { title: 'Partition', look: 'number', show: (row) => row.partition },
          countColumn('Committed', 'committed'),
          countColumn('End', 'end'),
          countColumn('Lag', 'lag'),
          { title: 'Last commit', look: 'minor', show: (row) => moment(row.committedAt) },
          { title: 'Member', look: 'minor', show: (row) => clientIds.get(row.member ?? '') },
        ]}
      />
    </>
  );
}
