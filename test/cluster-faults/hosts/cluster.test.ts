import { describe, expect, it } from 'vitest';
import { scaled, scaledTimeout, seedOr } from '../../support/harness/switches.ts';
import type { Fault } from '../../support/deployments/faults.ts';
import { hostsMissing } from '../../support/deployments/hosts.ts';
import { runClusterFaults } from './schedule.ts';

const missing = hostsMissing();
/** Faults of processes, links, hosts and disks. `npm run fault -- cluster` runs all faults and pairs. */
const FAULTS: readonly Fault[] = [
  'slow-network+kill-owner',
  'power-cut-all',
  'silence-owner-host',
  'freeze-owner',
  'stop-owner+part-owner-from-nats-leader',
  'mute-owner',
  'cut-owner',
  'kill-nats-leader',
  'starve-all',
  'kill-standby',
  'cut-nats-follower',
  'deafen-owner',
];
const ROUNDS = scaled(FAULTS.length);
const PARTITIONS = 16;
const SEED = seedOr(1);
/** Leaves two cores some idle time, so that the faults are the only cause of elections. */
const BETWEEN_SENDS_MS = 1_500;

describe.skipIf(missing !== undefined)(
  `three hosts from cluster init${missing ? `: ${missing}` : ''}`,
  () => {
    it(
      `keep their guarantees when they crash or lose their network or power (seed ${SEED})`,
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
        }).finally(() => console.log(lines.join('\n')));
        expect(lines.filter((line) => line.startsWith('round '))).toHaveLength(ROUNDS);
      },
    );
  },
);
