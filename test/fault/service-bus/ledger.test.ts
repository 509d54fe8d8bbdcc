import { describe, expect, it } from 'vitest';
import { natsMissing } from '../../support/cluster/nats-server.js';
import { scaled, scaledTimeout, seedOr } from '../../support/harness/switches.js';
import type { Fault } from '../nodes.js';
import { problemsIn, type Books, type Held } from './books.js';
import { runLedger, type LedgerOptions } from './ledger.js';

const seed = seedOr(1);
const repeated = (times: number, ...faults: Fault[]): Fault[] =>
  Array.from({ length: scaled(times) }, () => faults).flat();

async function expectSound(options: Omit<LedgerOptions, 'seed'>): Promise<void> {
  const { problems, summary } = await runLedger({ ...options, seed });
  console.log(`${options.faults.length} faults, seed ${seed}: ${summary}`);
  expect(problems).toEqual([]);
}

describe(`the Service Bus ledger (seed ${seed})`, { timeout: scaledTimeout(300_000) + 300_000 }, () => {
  it('balances on one node that is killed, in its backup, and in a cluster made from its export', () =>
    expectSound({
      faults: repeated(5, 'kill-controller'),
      importPartitions: natsMissing === undefined ? 4 : undefined,
    }));

  it.skipIf(natsMissing !== undefined)(
    'balances in a cluster whose nodes are killed and frozen, in its backup, and on one node made from its export',
    () =>
      expectSound({
        natsPartitions: 4,
        faults: repeated(1, 'kill-controller', 'freeze-other', 'kill-other'),
      }),
  );

  it('reports what is lost, repeated, revived or written without a commit', () => {
    const held = (name: string, transaction?: string, state: Held['state'] = 'active'): Held => ({
      name,
      transaction,
      state,
      sequence: 1,
    });
    const books: Books = {
      states: { a: { version: 2, next: 2, deferred: { 'a:1': 1 } } },
      orders: [held('a:1')],
      receipts: [held('a:0', 'committed'), held('a:0', 'rolled-back')],
      reminders: [held('cancelled', undefined, 'scheduled')],
    };
    const confirmed = {
      orderCounts: { a: 3 },
      versions: { a: 3 },
      receipts: new Set(['committed', 'lost']),
      scheduled: new Set(['kept']),
      cancelled: new Set(['cancelled']),
    };
    expect(problemsIn(books, { confirmed, requested: new Set(['committed']) })).toEqual([
      'the state of a went back to version 2',
      'a:0 should be receipted, but is receipted and receipted',
      'a:1 should be deferred as 1, but is active',
      'a:2 should be active, but is missing',
      'the receipt of the committed lost is missing',
      'a:0 was written by rolled-back, which was not committed',
      'kept is no longer scheduled',
      'cancelled was cancelled, and is back',
    ]);
  });
});
