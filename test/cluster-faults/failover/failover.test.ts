import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { clusterMissing } from '../../support/deployments/cluster.ts';
import { PROTOCOLS } from '../../rights/protocols.ts';
import { SCALE } from '../../support/harness/switches.ts';
import { FailoverCluster, FAULTS, outlastLeases, type Fault } from './faults.ts';
import { COVERAGE } from './operations.ts';
import { runRound } from './round.ts';
import { ENDING_LEASE_MS, LEASE_MS, type Case } from './trial.ts';

const isWhole = SCALE >= 1;
const faults = isWhole
  ? (Object.keys(FAULTS) as (keyof typeof FAULTS)[])
  : (['a leader that crashes while it stores the call'] as const);

const titles = new Map<Case, string>();
const sample: Case[] = [];
for (const [protocol, { cases }] of Object.entries(COVERAGE)) {
  for (const one of cases)
    titles.set(one, `${protocol} ${one.operations.join(', ')}${one.how ? ` (${one.how})` : ''}`);
  const lasting = cases.filter(({ needsDeadline }) => !needsDeadline);
  sample.push(...lasting.filter(({ isSlow }, i) => isWhole || (i % 2 === 0 && !isSlow)));
}

const rounds = faults.map((name) => ({
  name,
  fault: (FAULTS as Record<string, Fault>)[name]!,
  cases: sample,
  leaseMs: LEASE_MS,
}));
if (isWhole)
  rounds.push({
    name: 'a pause that outlasts its lease',
    fault: outlastLeases,
    cases: [...titles.keys()].filter(({ beatsDeadline, needsDeadline }) => beatsDeadline ?? needsDeadline),
    leaseMs: ENDING_LEASE_MS,
  });

it.each(PROTOCOLS)('$name has a case or a reason for every operation', ({ name, operations }) => {
  const { cases = [], without = {} } = COVERAGE[name] ?? {};
  const listed = [
    ...cases.flatMap((one) => one.operations),
    ...Object.values(without).flatMap((list) => list.split(/,\s+/)),
  ];
  const patterns = listed.map((one) => new RegExp(`^${one.replaceAll('*', '.*')}$`));
  const declared = Object.keys(operations);
  expect(
    declared.filter((one) => !patterns.some((pattern) => pattern.test(one))),
    'left out',
  ).toEqual([]);
  expect(
    patterns.filter((pattern) => !declared.some((one) => pattern.test(one))),
    'unknown',
  ).toEqual([]);
});

describe.skipIf(clusterMissing !== undefined)('a client of a living node gets through', () => {
  let cluster: FailoverCluster;
  beforeAll(() => {
    cluster = new FailoverCluster(isWhole ? 3 : 1);
  });
  afterAll(() => cluster.close());

  describe.each(rounds)('$name', ({ fault, cases, leaseMs }) => {
    let errors: ReadonlyMap<Case, Error>;
    beforeAll(async () => {
      await cluster.start();
      errors = await runRound(cluster, fault, cases, leaseMs);
      if (errors.size > 0) console.log(await cluster.describe());
    });

    for (const one of cases)
      it(titles.get(one)!, () => {
        if (errors.has(one)) throw errors.get(one)!;
      });
  });
});
