import type { Json } from '../api/responses/json.ts';
import { WATCHED } from './codes.ts';
import type { WatchedCode } from './findings.ts';

const BROKER = { kind: 'broker', type: 'Broker', name: 'node' };

/** Messages are being lost or refused, or may soon be. */
const LOSING: ReadonlySet<string> = new Set<WatchedCode>([
  'messages-dropped',
  'delivery-failing',
  'senders-refused',
]);

/** Losses come first, and then the other problems that are judged by progress. */
export function urgencyOf(code: string): number {
  return Number(LOSING.has(code)) + Number(code in WATCHED);
}

/** The problems of a topology, the most urgent first. */
export function problemListOf(topology: Json<'Topology'>): Json<'ProblemList'> {
  const { nodes, truncated, unreachableNodes, brokerProblems = [], declarationProblems = [] } = topology;
  const problems = nodes.flatMap(({ kind, resourceId, type, name, channel, missing, problems: found }) =>
    found.map((problem) => ({
      resource: { kind, id: missing === true ? undefined : resourceId, type, name, channel },
      ...problem,
    })),
  );
  return {
    problems: [
      ...brokerProblems.map((problem) => ({ resource: BROKER, ...problem })),
      ...problems.sort((a, b) => urgencyOf(b.code) - urgencyOf(a.code)),
      ...declarationProblems.map(({ resource = BROKER, ...problem }) => ({ resource, ...problem })),
    ],
    truncated: truncated && nodes.every((node) => node.problems.length > 0),
    isComplete: unreachableNodes === 0,
  };
}
