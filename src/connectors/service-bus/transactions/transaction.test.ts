import { describe, expect, it } from 'vitest';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { Commit } from '../../../core/commit-types.ts';
import type { Endpoint } from '../links/endpoint.ts';
import type { Shared } from '../shared.ts';
import { Transaction, type Work } from './transaction.ts';

const cancellation = (sequence: number): Work => ({
  cancellations: [{ channel: 'servicebus.q' as ChannelName, sequence }],
});

function operation({ clientId = 'app', key = 'q' } = {}) {
  return { client: { principal: clientId }, entity: { key, path: key } } as unknown as Endpoint;
}

function setUp() {
  const started = Promise.withResolvers<Commit>();
  const stored = Promise.withResolvers<[]>();
  const commit = (...[, , rest]: [unknown, unknown, Commit]) => (started.resolve(rest), stored.promise);
  const transaction = new Transaction({
    spansEntities: () => true,
    reserve: () => undefined,
    checkSends: () => undefined,
  });
  return { transaction, started, stored, shared: { publisher: { commit } } as unknown as Shared };
}

describe('a transaction', () => {
  it('waits for the operations before its commit, and refuses those after it', async () => {
    const { transaction, started, stored, shared } = setUp();
    const early = Promise.withResolvers<Work>();
    const enlisted = transaction.enlist(operation(), () => early.promise);
    const committed = transaction.commit(shared);
    early.resolve(cancellation(1));
    expect((await started.promise).cancellations).toMatchObject([{ sequence: 1 }]);
    await expect(transaction.enlist(operation(), () => cancellation(2))).rejects.toThrow('has ended');
    stored.resolve([]);
    await Promise.all([enlisted, committed]);
  });

  it('changes one top-level entity, as one user', async () => {
    const { transaction } = setUp();
    const enlist = (from: Parameters<typeof operation>[0]) =>
      transaction.enlist(operation(from), () => cancellation(1));
    await enlist({ key: 't' });
    await enlist({ key: 't/subscriptions/a' });
    await expect(enlist({ key: 'q' })).rejects.toThrow('cannot span');
    await expect(enlist({ key: 't', clientId: 'other' })).rejects.toThrow('same key or user');
  });

  it('fails if an operation was refused', async () => {
    const { transaction, shared } = setUp();
    for (let i = 0; i < 100; i++) await transaction.enlist(operation(), () => cancellation(i));
    await expect(transaction.enlist(operation(), () => cancellation(0))).rejects.toThrow();
    await expect(transaction.commit(shared)).rejects.toThrow('more than 100');
  });
});
