import { describe, expect, it } from 'vitest';
import type { Topology, TopologyNode } from '../api/types.ts';
import { NODE_HEIGHT, NODE_WIDTH } from './geometry.ts';
import { figuresOf, withAliasesAsEdges } from './graph.ts';
import { openGroups } from './groups.ts';
import { layOut } from './layout.ts';

/** Nodes are `role:name`, and edges are `from relation to`. */
function topologyOf(...lines: string[]): Topology {
  const edges = lines.map((id) => {
    const [from = '', relation = '', to = ''] = id.split(' ');
    return { id, from, relation, to };
  });
  const nodes = [...new Set(edges.flatMap(({ from, to }) => [from, to]))].map((id) => {
    const [role = '', name = ''] = id.split(':');
    return { id, name, role, kind: role, type: role, protocol: 'amqp', stats: {}, problems: [] };
  });
  return { nodes, edges, total: nodes.length, truncated: false };
}

describe('the topology', () => {
  it('draws an alias between two queues as an edge, and an unused alias as a node', () => {
    const { nodes, edges } = withAliasesAsEdges(
      topologyOf('queue:a alias alias:x', 'alias:x alias queue:b', 'alias:y alias queue:b'),
    );
    expect(nodes.map(({ name }) => name)).toEqual(['a', 'b', 'y']);
    expect(edges.map(({ from, to }) => `${from} ${to}`)).toEqual(['queue:a queue:b', 'alias:y queue:b']);
  });

  it.each<[string, (i: number) => string]>([
    ['one wide fan-out', (i) => `topic:t x queue:q${i}`],
    ['separate flows', (i) => `topic:t${i >> 2} x queue:q${i}`],
    ['one tangle', (i) => `queue:q${(i * 37) % 101} x queue:q${i}`],
  ])('groups %s into small maps in which each resource is found once', (_, lineOf) => {
    const topology = topologyOf(...Array.from({ length: 600 }, (_, i) => lineOf(i)));
    const leavesOf = (path: readonly string[]): string[] => {
      const { nodes } = openGroups(topology, path, '').shown;
      expect(nodes.length).toBeLessThanOrEqual(60);
      return nodes.flatMap(({ id, members }) => (members ? leavesOf([...path, id]) : id));
    };
    expect(leavesOf([]).sort()).toEqual(topology.nodes.map(({ id }) => id).sort());
  });

  it('leads no edge behind a node', () => {
    const { nodes, edges } = topologyOf(
      ...Array.from({ length: 30 }, (_, i) => `q:${(i * 5) % 7} x q:${7 + (i % 11)}`),
      'q:7 x q:8',
      'q:8 x q:9',
      'q:9 x q:1',
    );
    const layout = layOut({
      nodes: nodes.map(({ id }) => id),
      edges: edges.map((edge) => ({ ...edge, labelWidth: 0 })),
    });
    // A curve stays inside the box of its two ends.
    const overlaps = (a: number, b: number, from: number, size: number) =>
      Math.max(a, b) > from && Math.min(a, b) < from + size;
    const hidden = [...layout.edges].filter(([, { points }]) =>
      points
        .slice(1)
        .some((end, i) =>
          [...layout.nodes.values()].some(
            ({ x, y }) =>
              overlaps(points[i]!.x, end.x, x, NODE_WIDTH) && overlaps(points[i]!.y, end.y, y, NODE_HEIGHT),
          ),
        ),
    );
    expect(hidden.map(([id]) => id)).toEqual([]);
  });

  it('is laid out without overlaps, also with loops, parallel edges and separate parts', () => {
    const { nodes, edges } = topologyOf(
      'r:a x q:b',
      'r:a y q:b',
      'r:a z q:b',
      'q:b x r:a',
      'q:b x q:b',
      'r:c x q:d',
      'r:c x q:e',
    );
    const layout = layOut({
      nodes: [...nodes.map(({ id }) => id), 'alone'],
      edges: edges.map((edge) => ({ ...edge, labelWidth: 40 })),
    });
    const corners = [...layout.nodes.values()];
    const overlapping = corners.filter((a) =>
      corners.some((b) => a !== b && Math.abs(a.x - b.x) < NODE_WIDTH && Math.abs(a.y - b.y) < NODE_HEIGHT),
    );
    expect([corners.length, layout.edges.size, overlapping]).toEqual([6, 7, []]);
    const points = [...layout.edges.values()].flatMap((edge) => edge.points);
    expect(points.every(({ x, y }) => Number.isFinite(x + y))).toBe(true);
  });
});

it.each([
  [{ ready: 0, inFlight: 0, delayed: 0 }, '0 ready'],
  [{ ready: 0, inFlight: 0, delayed: 8 }, '8 delayed'],
  [{ ready: 0, inFlight: 2, delayed: 8 }, '2 in flight'],
  [{ ready: 0, inFlight: 2, delayed: 8, deadLetters: 1 }, '10 + 1 dead'],
])('shows a queue with %j as %s', (stats, text) => {
  expect(figuresOf({ stats } as TopologyNode)).toBe(text);
});
