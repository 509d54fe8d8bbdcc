import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { DESCRIPTORS } from '../../../src/app/serving/connectors.ts';
import { LEASE_END_CAUSES } from '../../../src/core/lease-ends.ts';
import { FailoverCluster } from '../failover/faults.ts';
import { clusterMissing } from '../../support/deployments/cluster.ts';
import type { Deployment } from '../../support/deployments/deployment.ts';
import { SingleProcess } from '../../support/deployments/single-process.ts';
import { SCALE } from '../../support/harness/switches.ts';
import { QUEUE_LIMITS } from './limits.ts';
import { SHARE_LIMIT } from './share-limit.ts';
import { countLeft, each, LEASE_MS, Trial } from './trial.ts';
import { STORAGE_QUOTAS, WAYS, type Effect, type Place, type Way } from './ways.ts';

const LIMITS = [...QUEUE_LIMITS, SHARE_LIMIT];
/** MQTT delivers a message until it is acknowledged. */
const WITHOUT_LIMIT = ['mqtt'];

const environment = { TEST_API_ENABLE: 'true', QUOTAS_STORAGE: JSON.stringify(STORAGE_QUOTAS) };
const PLACES: Record<Place, () => Deployment> = {
  'one node': () => new SingleProcess({ environment }),
  'RabbitMQ 4.3': () =>
    new SingleProcess({ environment: { ...environment, CONNECTORS_AMQP_RABBITMQ_VERSION: '4.3' } }),
  'a cluster': () => new FailoverCluster(1),
  'one partition': () => new FailoverCluster(1, { partitions: 1 }),
};

it('has a way for every cause, and a limit for every connector', () => {
  expect(new Set(WAYS.map(({ cause }) => cause))).toEqual(new Set(LEASE_END_CAUSES));
  expect(new Set([...LIMITS.map(({ connector }) => connector), ...WITHOUT_LIMIT])).toEqual(
    new Set(DESCRIPTORS.map(({ name }) => name)),
  );
});

function expectedLeft({ delivery, before, limit }: Trial, effect: Effect): number {
  const isSpared = effect === 'does not count' || (effect !== 'counts' && delivery === 'last');
  return limit.deliveries - before - (isSpared ? 0 : 1);
}

async function run(way: Way, trials: readonly Trial[], deployment: Deployment): Promise<void> {
  await deployment.start();
  const leader = await deployment.leader();
  const edge = deployment.nodes.find((node) => node !== leader) ?? leader;
  try {
    await each(trials, async (trial) => {
      await trial.limit.create(edge, trial.name, LEASE_MS[deployment.isCluster ? 'cluster' : 'alone']);
      if (!way.failsEarlier) await trial.failDeliveries(edge, trial.before);
    });
    await way.end({ deployment, edge, leader, trials });
    await countLeft(
      trials,
      deployment.nodes.find(({ pid }) => pid !== undefined)!,
      !deployment.isCluster,
    );
  } finally {
    for (const trial of trials) trial.cut();
  }
}

for (const place of Object.keys(PLACES) as Place[]) {
  const ways = WAYS.filter((way) => way.place === place);
  const isCluster = place === 'a cluster' || place === 'one partition';
  // A cluster has no test clock, so its leases take real time.
  if (isCluster && SCALE < 1) continue;

  describe.skipIf(isCluster && clusterMissing !== undefined)(`in ${place}`, () => {
    let deployment: Deployment;
    beforeAll(() => void (deployment = PLACES[place]()));
    afterAll(() => deployment.close());

    describe.each(ways)('$name ($cause)', (way) => {
      const deliveries = way.failsEarlier ? (['last'] as const) : (['first', 'last'] as const);
      const trials = LIMITS.filter(way.appliesTo ?? (() => true)).flatMap((limit) =>
        deliveries.map((delivery) => new Trial(limit, delivery)),
      );
      beforeAll(() => run(way, trials, deployment));

      for (const trial of trials) {
        const effect = typeof way.effect === 'string' ? way.effect : way.effect(trial.limit);
        it(`${effect} for the ${trial.delivery} delivery of ${trial.limit.name}`, () => {
          if (trial.error !== undefined) throw trial.error as Error;
          expect(trial.left, 'the deliveries that were left').toBe(expectedLeft(trial, effect));
        });
      }
    });
  });
}
