import { describe, expect, it } from 'vitest';
import { natsMissing } from '../../support/cluster/nats-server.js';
import { scaled, seedOr } from '../../support/harness/switches.js';
import { runClusterFaults } from './exercise.js';
import { networkMissing } from '../../rig/deployments/network.js';

const missing = networkMissing ?? natsMissing;
/** One fault of each kind. `npm run fault -- cluster` runs all of them, and pairs. */
const FAULTS = [
  'kill-owner',
  'cut-owner',
  'kill-nats-leader',
  'starve-all',
  'stop-owner',
  'freeze-owner',
  'kill-standby',
  'cut-nats-follower',
];
/** CI runs the first four. */
const ROUNDS = Math.max(4, scaled(FAULTS.length));
const SEED = seedOr(1);
/** Leaves two cores some idle time, so that the faults are the only cause of elections. */
const BETWEEN_SENDS_MS = 20;

describe.skipIf(missing !== undefined)(
  `a cluster in network namespaces${missing ? `: ${missing}` : ''}`,
  () => {
    it(
      `keeps its guarantees when nodes and NATS servers crash or lose their network (seed ${SEED})`,
      { timeout: 600_000 },
      async () => {
        const lines = await runClusterFaults({
          rounds: ROUNDS,
          seed: SEED,
          faults: FAULTS,
          betweenSendsMs: BETWEEN_SENDS_MS,
        });
        console.log(lines.join('\n'));
        expect(lines).toHaveLength(ROUNDS + 1);
      },
    );
  },
);
