import type { Json } from '../api/responses/json.ts';
import { WATCHED } from './codes.ts';

const BROKER = { kind: 'broker', type: 'Broker', name: 'node' };

/** The problems of a topology, with those that are judged by progress first. */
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
      ...problems.sort((a, b) => Number(b.code in WATCHED) - Number(a.code in WATCHED)),
      ...declarationProblems.map(({ resource = BROKER, ...problem }) => ({ resource, ...problem })),
    ],
    truncated: truncated && nodes.every((node) => node.problems.length > 0),
    isComplete: unreachableNodes === 0,
  };
}
