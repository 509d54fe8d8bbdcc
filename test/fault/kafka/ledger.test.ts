import { describe, expect, it } from 'vitest';
import { natsMissing } from '../../support/cluster/nats-server.js';
import { scaled, scaledTimeout, seedOr } from '../../support/harness/switches.js';
import type { Fault } from '../nodes.js';
import { runLedger, type LedgerOptions } from './ledger.js';

const seed = seedOr(1);

async function expectSound(options: Omit<LedgerOptions, 'seed'>): Promise<void> {
  const { problems, summary } = await runLedger({ ...options, seed });
  console.log(`${options.faults.length} faults, seed ${seed}: ${summary}`);
  expect(problems).toEqual([]);
}

describe(`the Kafka ledger (seed ${seed})`, { timeout: scaledTimeout(300_000) + 300_000 }, () => {
  it('balances on one node that is killed', () =>
    expectSound({ faults: Array<Fault>(scaled(5)).fill('kill-controller') }));

  it.skipIf(natsMissing !== undefined)('balances in a cluster whose nodes are killed and frozen', () =>
    expectSound({ natsPartitions: 4, faults: ['kill-controller', 'kill-other', 'freeze-controller'] }),
  );

  it.skipIf(natsMissing !== undefined)(
    'balances in a cluster with one partition whose leader is killed',
    () => expectSound({ natsPartitions: 1, faults: ['kill-controller'] }),
  );
});
