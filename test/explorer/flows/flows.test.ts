/* Runs one generated flow of each sort by itself. Below scale 1 it runs a sample of them. */
import { afterAll, describe, expect, it, vi } from 'vitest';
import { natsMissing } from '../../support/cluster/nats-server.ts';
import { SCALE, seedOr, thinned } from '../../support/harness/switches.ts';
import { Explorer, formatFailure } from '../explorer.ts';
import type { FlowPlan } from '../flow-script.ts';
import { hasShape } from '../generate/compose.ts';
import { Plan } from '../generate/plan.ts';
import { SHAPES } from '../generate/shapes/index.ts';
import { KNOWN_FAULTS } from '../known-faults.ts';
import type { Script, Step } from '../script.ts';
import { allChanges, queuesFor, statesFor } from './changes/change.ts';
import { allReconfigurations } from './changes/reconfiguration.ts';
import { FLOW_SETTINGS } from './setups.ts';

vi.setConfig({ testTimeout: 600_000 });

const SCRIPTS_PER_SHAPE = 8;

type Case = readonly [title: string, script: Script];

function sortOf(flow: Step<'flow'>): string {
  if (flow.is === 'squeeze') return `${flow.way} at the limit '${flow.limit}'`;
  if (flow.is === 'fanOut') return `${flow.count} through ${flow.way} into ${flow.into}`;
  if (flow.is === 'stall') return `${flow.stalled}, with the ${flow.ttlOf}'s time to live`;
  if (flow.is === 'turns') return `${flow.via} at ${flow.queue}`;
  if (flow.is === 'departure') return `${flow.via} with the ending '${flow.ending}'`;
  return flow.is === 'plannedMove'
    ? `${flow.consumers.join(', ')} while the ${flow.leaves} node leaves`
    : flow.is;
}

/** The first flow of each sort in the scripts of these shapes. Those that need the same broker stand together. */
async function casesOf(explorer: Explorer, family: string): Promise<Case[]> {
  const cases = new Map<string, Script>();
  for (const { name, settings } of SHAPES.filter((shape) => shape.name.startsWith(family)))
    for (let seed = seedOr(0), found = 0; found < SCRIPTS_PER_SHAPE; seed++) {
      if (!hasShape(seed, name)) continue;
      found++;
      const { isCluster, steps } = await explorer.generate(seed);
      for (const step of steps.filter((one) => one.do === 'flow'))
        cases.getOrInsert(`${name}: ${sortOf(step)}`, {
          seed,
          isCluster,
          hasBridge: false,
          settings,
          steps: [step],
        });
    }
  const setups: unknown[] = Object.values(FLOW_SETTINGS);
  return [...cases].sort(([, a], [, b]) => setups.indexOf(a.settings) - setups.indexOf(b.settings));
}

const inTurn = <T>(values: readonly T[], turn: number): T => values[turn % values.length]!;

function scriptOf(plan: FlowPlan): Script {
  const steps = [{ do: 'flow', name: 'flow_1', ...plan } as const];
  return { seed: 0, isCluster: false, hasBridge: false, settings: FLOW_SETTINGS.roomy, steps };
}

const hasNoKnownFault = (script: Script): boolean => new Plan(script, KNOWN_FAULTS).add(script.steps[0]!);

function changeCases(): Case[] {
  return allChanges().map((change, i) => {
    const { setting, before, after } = change;
    const queue = inTurn(queuesFor(setting), i);
    const script = scriptOf({ is: 'change', ...change, queue, state: inTurn(statesFor(setting, queue), i) });
    return [`${setting} changes from ${JSON.stringify(before)} to ${JSON.stringify(after)}`, script];
  });
}

function reconfigurationCases(): Case[] {
  return allReconfigurations().map((group, i) => [
    `a backlog outlasts ${Object.keys(group[0]!)[0]!} and the other settings of its group`,
    scriptOf({
      is: 'reconfiguration',
      environment: Object.assign({}, ...group),
      signal: inTurn(['SIGTERM', 'SIGKILL'], i),
    }),
  ]);
}

function testCases(explorer: Explorer, cases: readonly Case[]): void {
  afterAll(() => explorer.close());
  it.for(cases)('%s', async ([, script]) => {
    const failure = await explorer.run(script);
    expect(failure && formatFailure(failure)).toBeUndefined();
  });
}

const single = new Explorer();
const cluster = new Explorer({ isCluster: true });
const isFull = SCALE >= 1;
/** Many small messages make a wide fan-out for a fraction of the cost of large ones. */
const isCheap = ([title]: Case): boolean => /: (500|1000) through (?!route)/.test(title);
const wide = await casesOf(single, 'wideFanOut');
const singleCases = [
  ...thinned(
    changeCases().filter(([, script]) => hasNoKnownFault(script)),
    41,
  ),
  ...(isFull ? reconfigurationCases() : []),
  ...thinned(await casesOf(single, 'stalledConsumer'), 5),
  ...thinned(await casesOf(single, 'takingTurns'), 7),
  ...(isFull ? wide : thinned(wide.filter(isCheap), 3, 1)),
  ...thinned(await casesOf(single, 'limits'), 4),
  ...thinned(await casesOf(single, 'departures'), 11),
];
// A starved node loses its lease, which would make CI's verdict depend on the machine.
const clusterShapes = isFull ? ['takingTurns', 'plannedMove', 'limits quota'] : [];
const clusterCases: Case[] = [];
for (const family of clusterShapes) clusterCases.push(...(await casesOf(cluster, family)));

describe('flows on one node', () => testCases(single, singleCases));
if (isFull) describe.skipIf(natsMissing)('flows in a cluster', () => testCases(cluster, clusterCases));
