import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { clusterMissing } from '../rig/deployments/cluster.js';
import { PROTOCOLS } from '../rights/protocols.js';
import { SCALE } from '../support/harness/switches.js';
import { FailoverCluster, FAULTS } from './faults.js';
import { COVERAGE } from './operations.js';
import { runRound } from './round.js';
import type { Case } from './trial.js';

const isWhole = SCALE >= 1;
const faults = isWhole
  ? (Object.keys(FAULTS) as (keyof typeof FAULTS)[])
  : (['a leader that crashes while it stores the call'] as const);

const titles = new Map<Case, string>();
for (const [protocol, { cases }] of Object.entries(COVERAGE))
  for (const one of cases.filter(({ isSlow }, i) => isWhole || (i % 2 === 0 && !isSlow)))
    titles.set(one, `${protocol} ${one.operations.join(', ')}${one.how ? ` (${one.how})` : ''}`);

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

  describe.each(faults)('%s', (fault) => {
    let errors: ReadonlyMap<Case, Error>;
    beforeAll(async () => {
      await cluster.start();
      errors = await runRound(cluster, fault, [...titles.keys()]);
      if (errors.size > 0) console.log(await cluster.describe());
    });

    for (const [one, title] of titles)
      it(title, () => {
        if (errors.has(one)) throw errors.get(one)!;
      });
  });
});
