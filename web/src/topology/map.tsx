import { useEffect, useState } from 'preact/hooks';
import type { Topology, TopologyEdge, TopologyNode } from '../api/types.ts';
import { age, count, nameOf, rate, shorten, typeOf } from '../lib/format.ts';
import { colorStyle, presentationOf } from '../lib/protocols.ts';
import { linkWith, query } from '../lib/route.ts';
import { useApi } from '../lib/use-api.ts';
import { ProblemAlerts } from '../resources/problem-views.tsx';
import { Icon } from '../ui/icon.tsx';
import { Facts, TypeMark } from '../ui/layout.tsx';
import { Alert, Loading } from '../ui/states.tsx';
import {
  curveThrough,
  LABEL_HEIGHT,
  NODE_HEIGHT,
  NODE_WIDTH,
  type Layout,
  type Point,
  type Shape,
} from './geometry.ts';
import { drawnPaths, figuresOf, flowOf, hubOf, labelOf, NODES_MAX } from './graph.ts';
import type { MapGraph, MapNode } from './groups.ts';
import { NodeLink } from './node-list.tsx';
import { useViewport, ZOOM_STEP } from './use-viewport.ts';

const DESCRIPTION =
  'Topology map. Arrow keys move it, and plus and minus zoom. The list view has the same content.';
const PATHS_MS = 10_000;
const SCOPE_CHARACTERS = 9;
const NAME_CHARACTERS = 23;
const LABEL_CHARACTERS = 22;
const LABEL_CHARACTER_PX = 6.4;

const ARROW = (
  <marker
    id="arrow"
    viewBox="0 0 8 8"
    refX="8"
    refY="4"
    markerWidth="8"
    markerHeight="8"
    markerUnits="userSpaceOnUse"
    orient="auto"
  >
    <path d="M0 0.5L8 4L0 7.5z" />
  </marker>
);

function labelWidthOf(edge: TopologyEdge): number {
  const { length } = shorten(labelOf(edge), LABEL_CHARACTERS);
  return length === 0 ? 0 : Math.round(length * LABEL_CHARACTER_PX) + 14;
}

/** Computes the layout in a worker, and again only when nodes or edges come or go. */
function useLayout({ nodes, edges }: MapGraph): Layout | 'failed' | undefined {
  const [layout, setLayout] = useState<Layout | 'failed'>();
  const ids = new Set(nodes.map(({ id }) => id));
  const shape: Shape = {
    nodes: [...ids].sort(),
    edges: edges
      .filter(({ from, to }) => ids.has(from) && ids.has(to))
      .map((edge) => ({ id: edge.id, from: edge.from, to: edge.to, labelWidth: labelWidthOf(edge) }))
      .sort((a, b) => (a.from + a.to + a.id < b.from + b.to + b.id ? -1 : 1)),
  };
  // A layout that is running is finished first. Otherwise a topology that keeps changing would never be drawn.
  const [finished, setFinished] = useState('');
  const [running, setRunning] = useState('');
  const wanted = JSON.stringify(shape);
  useEffect(() => {
    if (running === finished) setRunning(wanted);
  }, [wanted, finished]);
  useEffect(() => {
    if (running === '') return;
    const worker = new Worker(new URL('./layout-worker.ts', import.meta.url), { type: 'module' });
    const finish = (result: Layout | 'failed'): void => {
      setLayout(result);
      setFinished(running);
      worker.terminate();
    };
    worker.onmessage = ({ data }: MessageEvent<Layout>) => finish(data);
    worker.onerror = () => finish('failed');
    worker.postMessage(JSON.parse(running));
    return () => worker.terminate();
  }, [running]);
  return layout;
}

/** The nodes and edges on the paths through a node, as the broker routes. */
function usePaths(topology: MapGraph, id: string | undefined): ReturnType<typeof drawnPaths> | undefined {
  const { data: found } = useApi<Topology>(
    id && `topology${query({ focus: id, paths: 'true', max: NODES_MAX })}`,
    PATHS_MS,
  );
  // The answer for an earlier selection stays until the next one has loaded.
  return found !== undefined && found.nodes[0]?.id === id ? drawnPaths(topology, found) : undefined;
}

export function TopologyMap(props: {
  readonly topology: MapGraph;
  readonly focus: string;
  readonly openGroup: (id: string) => void;
}) {
  const { topology, focus, openGroup } = props;
  const result = useLayout(topology);
  const layout = result === 'failed' ? undefined : result;
  const { viewport, frame, content } = useViewport(
    layout,
    layout?.nodes.get(focus) ?? layout?.nodes.get(hubOf(topology)),
  );
  const [selectedId, select] = useState('');
  const selected = topology.nodes.find(({ id }) => id === selectedId);
  const paths = usePaths(topology, selected?.id);
  if (result === 'failed')
    return <Alert tone="error">The map could not be drawn. Use the list, or narrow the search.</Alert>;
  return (
    <div class="map">
      <div {...frame} class="map-frame" tabIndex={0} role="img" aria-label={DESCRIPTION}>
        <svg>
          {ARROW}
          <g {...content}>
            {topology.edges.map((edge) => {
              const route = layout?.edges.get(edge.id);
              return (
                route && (
                  <Edge key={edge.id} edge={edge} {...route} isDimmed={paths?.has(edge.id) === false} />
                )
              );
            })}
            {topology.nodes.map((node) => {
              const at = layout?.nodes.get(node.id);
              return (
                at && (
                  <Node
                    key={node.id}
                    node={node}
                    at={at}
                    isMarked={node.id === (selected?.id ?? focus)}
                    isDimmed={paths?.has(node.id) === false}
                    choose={() =>
                      node.members ? openGroup(node.id) : select(node === selected ? '' : node.id)
                    }
                  />
                )
              );
            })}
          </g>
        </svg>
      </div>
      {layout === undefined && <Loading />}
      <div class="map-controls">
        <button aria-label="Zoom in" onClick={() => viewport.zoom(ZOOM_STEP)}>
          <Icon name="plus" />
        </button>
        <button aria-label="Zoom out" onClick={() => viewport.zoom(1 / ZOOM_STEP)}>
          <Icon name="minus" />
        </button>
        <button aria-label="Fit to window" onClick={() => layout && viewport.fit(layout)}>
          <Icon name="fit" />
        </button>
      </div>
      {selected && <NodePanel node={selected} close={() => select('')} />}
    </div>
  );
}

function Edge(props: {
  readonly edge: TopologyEdge;
  readonly points: readonly Point[];
  readonly label: Point;
  readonly isDimmed: boolean;
}) {
  const { edge, points, label, isDimmed } = props;
  const width = labelWidthOf(edge);
  const isFlowing = (edge.rate ?? 0) > 0;
  return (
    <g
      class={`edge ${edge.relation}${isFlowing ? ' flowing' : ''}${edge.inactive === undefined ? '' : ' inactive'}${isDimmed ? ' dimmed' : ''}`}
    >
      <title>{labelOf(edge)}</title>
      <path d={curveThrough(points)} marker-end="url(#arrow)" />
      <g transform={`translate(${label.x} ${label.y})`}>
        {width > 0 && (
          <rect
            x={-width / 2}
            y={-LABEL_HEIGHT / 2}
            width={width}
            height={LABEL_HEIGHT}
            rx={LABEL_HEIGHT / 2}
          />
        )}
        <text y="3.5">{shorten(labelOf(edge), LABEL_CHARACTERS)}</text>
        {flowOf(edge) !== '' && (
          <text class="rate" y={width > 0 ? -13 : -6}>
            {flowOf(edge)}
          </text>
        )}
      </g>
    </g>
  );
}

function shortNameOf(node: TopologyNode): string {
  // The end of a URL tells endpoints apart, and would be cut off.
  const hidden = node.role === 'endpoint' ? '^https?://' : presentationOf(node.kind)?.hiddenOnMap;
  return hidden === undefined ? nameOf(node) : nameOf(node).replace(new RegExp(hidden, 'g'), '');
}

function Node(props: {
  readonly node: MapNode;
  readonly at: Point;
  readonly isMarked: boolean;
  readonly isDimmed: boolean;
  readonly choose: () => void;
}) {
  const { node, at, isMarked, isDimmed, choose } = props;
  const hasProblem = node.problems.length > 0;
  const scope = node.scope === undefined ? '' : ` ${shorten(node.scope, SCOPE_CHARACTERS)}`;
  const classes = [
    'node',
    hasProblem && 'problem',
    node.missing && 'missing',
    isMarked && 'selected',
    isDimmed && 'dimmed',
  ];
  return (
    <g
      class={classes.filter(Boolean).join(' ')}
      style={colorStyle({ protocol: node.protocol })}
      transform={`translate(${at.x} ${at.y})`}
      onClick={choose}
    >
      <title>
        {[
          `${node.type} ${node.name}${node.scope === undefined ? '' : ` in ${node.scope}`}`,
          ...node.problems.map(({ message }) => message),
        ].join('\n')}
      </title>
      {node.members && <rect class="pile" x="5" y="5" width={NODE_WIDTH} height={NODE_HEIGHT} rx="9" />}
      <rect width={NODE_WIDTH} height={NODE_HEIGHT} rx="9" />
      <circle class="protocol" cx="15" cy="18" r="4" />
      <text class="name" x="26" y="22.5">
        {shorten(shortNameOf(node), NAME_CHARACTERS - scope.length)}
        <tspan class="scope">{scope}</tspan>
      </text>
      <text x="11" y="39">
        {presentationOf(node.kind)?.shortTitle ?? typeOf(node)}
      </text>
      <text class="figures-text" x={NODE_WIDTH - 10} y="39">
        {figuresOf(node)}
      </text>
      {hasProblem && (
        <g class="flag" transform={`translate(${NODE_WIDTH - 3} 3)`}>
          <circle r="8.5" />
          <path d="M0 -4v4.5M0 3.8v.1" />
        </g>
      )}
    </g>
  );
}

function NodePanel({ node, close }: { readonly node: TopologyNode; readonly close: () => void }) {
  const { ready, blocked, inFlight, delayed, lag, consumers, oldestAgeMs, inRate, outRate } = node.stats;
  const known = (value: number | undefined, format: (value: number) => string): string =>
    value === undefined ? '' : format(value);
  return (
    <aside class="card map-panel" aria-label="Selected resource">
      <div class="card-header">
        <h2>
          <NodeLink node={node} />
        </h2>
        <button class="plain" aria-label="Close" onClick={close}>
          <Icon name="close" />
        </button>
      </div>
      <ProblemAlerts
        problems={node.problems}
        resource={{ kind: node.kind, id: node.missing ? undefined : node.resourceId }}
      />
      <Facts
        entries={[
          ['Type', <TypeMark of={node} />],
          ['Ready', known(ready, count)],
          ['Of them blocked', known(blocked, count)],
          ['In flight', known(inFlight, count)],
          ['Delayed', known(delayed, count)],
          ['Lag', known(lag, count)],
          ['Oldest', known(oldestAgeMs, age)],
          ['Consumers', known(consumers, count)],
          ['In', known(inRate, rate)],
          ['Out', known(outRate, rate)],
        ]}
      />
      <div class="card-footer">
        <a class="button small" href={linkWith({ focus: node.id, search: '', group: '' })}>
          Show only its paths
        </a>
      </div>
    </aside>
  );
}
