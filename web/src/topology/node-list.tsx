import type { Topology, TopologyEdge, TopologyNode } from '../api/types.ts';
import { count, nameOf, rate } from '../lib/format.ts';
import { linkTo } from '../lib/route.ts';
import { BlockedNote, groupsLink } from '../resources/groups.tsx';
import { TypeMark } from '../ui/layout.tsx';
import { Figure, PAGE_SIZE, Pager, Table, type Column } from '../ui/table.tsx';
import { edgesBySource, flowOf, labelOf } from './graph.ts';

export function NodeLink({ node }: { readonly node: TopologyNode }) {
  if (node.resourceId === undefined || node.missing) return <b>{nameOf(node)}</b>;
  return (
    <>
      <a href={linkTo(node.kind, node.resourceId)}>{nameOf(node)}</a>
      {node.scope !== undefined && <small> {node.scope}</small>}
    </>
  );
}

/** The map's content as a table, for keyboards, screen readers and phones. Resources with problems come first. */
export function NodeList({
  topology: { nodes, edges },
  offset,
}: {
  readonly topology: Topology;
  readonly offset: number;
}) {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const outgoing = edgesBySource(edges);
  const target = (edge: TopologyEdge) => {
    const node = byId.get(edge.to);
    return (
      <div key={edge.id}>
        {node && <NodeLink node={node} />} <code class="muted">{labelOf(edge)}</code>
        {edge.relation === 'route' && <small> {flowOf(edge)}</small>}
      </div>
    );
  };
  const columns: readonly Column<TopologyNode>[] = [
    {
      title: 'Resource',
      look: 'main',
      show: (node) => (
        <>
          <NodeLink node={node} />
          {node.problems.map(({ message }, index) => (
            <p key={index} class="problem-text">
              {message}
            </p>
          ))}
        </>
      ),
    },
    { title: 'Type', show: (row) => <TypeMark of={row} /> },
    {
      title: 'Backlog',
      look: 'number',
      show: ({ kind, resourceId: id = '', stats }) => (
        <>
          <Figure text={count(stats.ready ?? stats.lag)} />
          <BlockedNote blocked={stats.blocked} href={groupsLink({ kind, id })} />
        </>
      ),
    },
    { title: 'In', look: 'number', show: ({ stats }) => <Figure text={rate(stats.inRate)} /> },
    { title: 'Sends to', look: 'text', show: ({ id }) => outgoing.get(id)?.map(target) },
  ];
  const rows = nodes.toSorted(
    (a, b) => Math.sign(b.problems.length) - Math.sign(a.problems.length) || a.id.localeCompare(b.id),
  );
  return (
    <>
      <Table
        label="Topology"
        columns={columns}
        rows={rows.slice(offset, offset + PAGE_SIZE)}
        keyOf={({ id }) => id}
      />
      <Pager offset={offset} total={rows.length} />
    </>
  );
}
