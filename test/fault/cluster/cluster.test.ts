import { describe, expect, it } from 'vitest';
import { natsMissing } from '../../support/cluster/nats-server.js';
import { scaled, scaledTimeout, seedOr } from '../../support/harness/switches.js';
import type { Fault } from '../../rig/deployments/faults.js';
import { networkMissing } from '../../rig/deployments/network.js';
import { runClusterFaults } from './schedule.js';

const missing = networkMissing ?? natsMissing;
/** Every kind of fault. */
const SAMPLE: readonly Fault[] = [
  'slow-network+kill-owner',
  'cut-owner',
  'kill-nats-leader',
  'stop-owner+part-owner-from-nats-leader',
  'freeze-owner',
  'mute-owner',
  'starve-all',
];
/** A larger scale adds the others. `npm run fault -- cluster` runs all faults and pairs. */
const FAULTS: readonly Fault[] = [
  ...SAMPLE,
  'kill-owner',
  'stop-owner',
  'kill-standby',
  'cut-nats-follower',
  'deafen-owner',
];
const ROUNDS = Math.max(SAMPLE.length, scaled(FAULTS.length));
/** The default of 16 takes longer to rebalance after each fault. */
const PARTITIONS = ROUNDS > SAMPLE.length ? undefined : 4;
const SEED = seedOr(1);
/** Leaves two cores some idle time, so that the faults are the only cause of elections. */
const BETWEEN_SENDS_MS = 400;

describe.skipIf(missing !== undefined)(
  `a cluster in network namespaces${missing ? `: ${missing}` : ''}`,
  () => {
    it(
      `keeps its guarantees when nodes and NATS servers crash or lose their network (seed ${SEED})`,
      { timeout: scaledTimeout(1_200_000) },
      async () => {
        const lines: string[] = [];
        await runClusterFaults({
          rounds: ROUNDS,
          seed: SEED,
          partitions: PARTITIONS,
          faults: FAULTS,
          betweenSendsMs: BETWEEN_SENDS_MS,
          log: (line) => lines.push(line),
        });
        console.log(lines.join('\n'));
        expect(lines).toHaveLength(ROUNDS + 1);
      },
    );
  },
);
