import { describe, expect, it } from 'vitest';
import { clusterMissing } from '../../support/deployments/cluster.ts';
import type { Fault } from '../../support/deployments/faults.ts';
import { SCALE, scaled, scaledTimeout, seedOr } from '../../support/harness/switches.ts';
import { kafkaLedger } from '../kafka/ledger.ts';
import { mqttLedger } from '../mqtt/ledger.ts';
import { serviceBusLedger } from '../service-bus/ledger.ts';
import { runLedgers, type Plan } from './ledger.ts';

const seed = seedOr(1);
const repeated = (times: number, ...faults: Fault[]): Fault[] =>
  Array.from({ length: scaled(times) }, () => faults).flat();

const KILLS = repeated(5, 'kill-owner');
const FAILOVERS = repeated(1, 'kill-owner', 'freeze-standby', 'kill-standby');

type Case = Pick<Plan, 'shape' | 'faults' | 'copies'>;

const SAMPLE: Record<string, Case> = {
  'on one node that is killed, in its backup and in its export': {
    shape: 'single',
    faults: KILLS,
    copies: { backup: 'single', export: 'single' },
  },
};

const EXTENDED: Record<string, Case> = {
  'in a cluster whose nodes are killed and frozen, and in its backup': {
    shape: 4,
    faults: FAILOVERS,
    copies: { backup: 'single' },
  },
  'in a cluster made from the export of one node': { shape: 'single', faults: KILLS, copies: { export: 4 } },
  'in a cluster whose leader is frozen too, and on one node made from its export': {
    shape: 4,
    faults: [...FAILOVERS, 'freeze-owner'],
    copies: { export: 'single' },
  },
  'in a cluster with one partition whose leader is killed': {
    shape: 1,
    faults: ['kill-owner'],
    copies: { backup: 'single' },
  },
};

describe(`the Kafka, MQTT and Service Bus ledgers (seed ${seed})`, () => {
  const ledgers = [kafkaLedger, mqttLedger, serviceBusLedger];
  const options = { timeout: scaledTimeout(600_000) };

  for (const [where, plan] of Object.entries({ ...SAMPLE, ...(SCALE >= 1 && EXTENDED) })) {
    const needsCluster = [plan.shape, plan.copies.export].some((shape) => typeof shape === 'number');
    it.skipIf(needsCluster && clusterMissing !== undefined)(`balance ${where}`, options, async () => {
      expect(await runLedgers({ ...plan, ledgers, seed })).toEqual([]);
    });
  }
});
