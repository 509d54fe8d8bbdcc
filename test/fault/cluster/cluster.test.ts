import { describe, expect, it } from 'vitest';
import { natsMissing } from '../../support/cluster/nats-server.js';
import { seedOr } from '../../support/harness/switches.js';
import { runClusterFaults } from './exercise.js';
import { networkMissing } from './network.js';

const missing = networkMissing ?? natsMissing;
const FAULTS = ['kill-owner', 'cut-owner', 'kill-nats-leader'];
/** The seed changes daily. */
const SEED = seedOr(Math.floor(Date.now() / 86_400_000));

describe.skipIf(missing !== undefined)(
  `a cluster in network namespaces${missing ? `: ${missing}` : ''}`,
  () => {
    it(
      `keeps its guarantees when nodes and NATS servers crash or lose their network (seed ${SEED})`,
      { timeout: 400_000 },
      async () => {
        const lines = await runClusterFaults({
          rounds: FAULTS.length,
          seed: SEED,
          faults: FAULTS,
        });
        console.log(lines.join('\n'));
        expect(lines).toHaveLength(FAULTS.length + 1);
      },
    );
  },
);
