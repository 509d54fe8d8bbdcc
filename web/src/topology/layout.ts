import { Graph, layout, type EdgeLabel, type GraphLabel, type NodeLabel } from '@dagrejs/dagre';
import {
  connectedParts,
  LABEL_HEIGHT,
  NODE_HEIGHT,
  NODE_WIDTH,
  type Layout,
  type Point,
  type Shape,
} from './geometry.ts';

const GAP = 44;
const NODE_GAP = 18;
/** The ratio of width to height that the map aims at. */
const ASPECT = 1.6;
/** The widths of a row that are tried, as multiples of the ideal one. */
const ROW_FACTORS = [1, 1.15, 1.3, 1.5];

/** A part with more edges gets a simpler assignment of columns. The best one can take many seconds. */
const CAREFUL_EDGES_MAX = 150;
const RETRIED_EDGES_MAX = 30;
const TRIES_MAX = 6;

/** Splits the graph into its connected parts, the largest first. */
function partsOf({ nodes, edges }: Shape): Shape[] {
  return connectedParts(nodes, edges)
    .map((part) => ({ nodes: [...part].sort(), edges: edges.filter(({ from }) => part.has(from)) }))
    .sort((a, b) => b.nodes.length - a.nodes.length);
}

/** `labelRoom` is the same for all parts, so that their columns line up. */
function layOutPart({ nodes, edges }: Shape, labelRoom: number): Layout {
  const graph = new Graph<GraphLabel, NodeLabel, EdgeLabel>({ multigraph: true });
  const isLarge = edges.length > CAREFUL_EDGES_MAX;
  graph.setGraph({
    rankdir: 'LR',
    ranker: isLarge ? 'tight-tree' : 'network-simplex',
    nodesep: NODE_GAP,
    edgesep: NODE_GAP,
    ranksep: 92,
  });
  for (const id of nodes) graph.setNode(id, { width: NODE_WIDTH, height: NODE_HEIGHT });
  edges.forEach(({ from, to }, index) =>
    graph.setEdge(from, to, { width: labelRoom, height: LABEL_HEIGHT, labelpos: 'c' }, String(index)),
  );
  layout(graph);
  const corner = (id: string): Point => {
    const { x = 0, y = 0 } = graph.node(id);
    return { x: x - NODE_WIDTH / 2, y: y - NODE_HEIGHT / 2 };
  };
  /** The middle of the node's side that faces a point. */
  const port = (id: string, towards: Point): Point => {
    const { x, y } = corner(id);
    return { x: towards.x > x ? x + NODE_WIDTH : x, y: y + NODE_HEIGHT / 2 };
  };
  const columnWidths = new Map([
    ...graph.edges().map((edge) => [graph.edge(edge).x, labelRoom] as const),
    ...nodes.map((id) => [graph.node(id).x, NODE_WIDTH] as const),
  ]);
  const routes = edges.map(({ id, from, to }, index) => {
    const { points = [], x = 0, y = 0 } = graph.edge(from, to, String(index));
    const label = { x, y };
    // Edges run straight through each column, and bend only between columns. So none passes behind a node or a label.
    const direction = corner(from).x < corner(to).x ? 1 : -1;
    const bends = points.slice(1, -1).flatMap((point) => {
      const half = (direction * (columnWidths.get(point.x) ?? 0)) / 2;
      return [
        { x: point.x - half, y: point.y },
        { x: point.x + half, y: point.y },
      ];
    });
    return [id, { points: [port(from, label), ...bends, port(to, label)], label }] as const;
  });
  const { width = 0, height = 0 } = graph.graph();
  return { width, height, nodes: new Map(nodes.map((id) => [id, corner(id)])), edges: new Map(routes) };
}

/** The library's result depends on the order of its input. For a small part, this keeps the order with the straightest edges. */
function bestLayoutOf(part: Shape, labelRoom: number): Layout {
  const { nodes, edges } = part;
  const tries = edges.length > RETRIED_EDGES_MAX ? 1 : Math.max(1, Math.min(TRIES_MAX, edges.length - 1));
  const climbOf = (result: Layout): number =>
    [...result.edges.values()]
      .flatMap(({ points }) => points.map(({ y }, index) => Math.abs(y - (points[index - 1]?.y ?? y))))
      .reduce((sum, climb) => sum + climb, 0);
  return Array.from({ length: tries }, (_, turn) =>
    layOutPart({ nodes, edges: [...edges.slice(turn), ...edges.slice(0, turn)] }, labelRoom),
  ).reduce((best, next) => (climbOf(next) < climbOf(best) ? next : best));
}

/** Lays out each connected part from left to right, and packs the parts in rows. That is faster and denser than one layout. */
export function layOut(shape: Shape): Layout {
  const labelRoom = shape.edges.reduce((most, { labelWidth }) => Math.max(most, labelWidth), 1);
  const parts = partsOf(shape).map((part) => bestLayoutOf(part, labelRoom));
  const area = parts.reduce((sum, { width, height }) => sum + (width + GAP) * (height + GAP), 0);
  const widest = Math.max(0, ...parts.map(({ width }) => width));
  const extentOf = ({ width, height }: Layout): number => Math.max(width, height * ASPECT);
  return ROW_FACTORS.map((factor) => pack(parts, Math.max(Math.sqrt(area * ASPECT) * factor, widest))).reduce(
    (best, next) => (extentOf(next) < extentOf(best) ? next : best),
  );
}

function pack(parts: readonly Layout[], rowWidth: number): Layout {
  const nodes: Layout['nodes'] = new Map();
  const edges: Layout['edges'] = new Map();
  let [left, top, rowTop, columnRight, width, height] = [0, 0, 0, -GAP, 0, 0];
  for (const part of parts) {
    // A part goes below the previous one, or else beside it, or else in a new row.
    if (top + part.height > height || left + part.width > rowWidth) [left, top] = [columnRight + GAP, rowTop];
    if (left + part.width > rowWidth) [left, top, rowTop, columnRight] = [0, height + GAP, height + GAP, 0];
    const moved = ({ x, y }: Point): Point => ({ x: x + left, y: y + top });
    for (const [id, point] of part.nodes) nodes.set(id, moved(point));
    for (const [id, { points, label }] of part.edges)
      edges.set(id, { points: points.map(moved), label: moved(label) });
    columnRight = Math.max(columnRight, left + part.width);
    width = Math.max(width, columnRight);
    height = Math.max(height, top + part.height);
    top += part.height + NODE_GAP;
  }
  return { width, height, nodes, edges };
}
