// The forms in which programs that were written for 0.7.0 end a lease through `startPolymq`.
import { describe, expect, it } from 'vitest';
import type { ChannelName } from '../../src/core/channel-name.ts';
import { COMMITS, useStoreFeature } from '../../src/core/ports/store-features.ts';
import { useServer } from '../support/broker/server.ts';
import { batchOf } from '../support/core/batches.ts';
import { createWindow, lease, sharingFormat, WINDOW } from '../support/core/windows.ts';

const server = useServer({ connectors: [] });

describe('a nack without a cause', () => {
  it.each([
    [{}, { receiveCount: 2, redelivered: true }],
    [{ uncounted: false }, { receiveCount: 2, redelivered: true }],
    [{ uncounted: true }, { receiveCount: 1, redelivered: false }],
    [
      { uncounted: true, wasInterrupted: true },
      { receiveCount: 1, redelivered: true },
    ],
  ])('follows the flags %j', async (flags, next) => {
    const { broker } = server();
    await broker.change([useStoreFeature(COMMITS)]);
    for (const call of ['settle', 'commit']) {
      const channel = `${call}-${Object.entries(flags).flat().join('-')}` as ChannelName;
      const receive = async () =>
        (
          await broker.receive({
            channel,
            max: 1,
            waitMs: 5_000,
            dispatchMode: { kind: 'lease', leaseMs: 0 },
          })
        )[0]!;
      await broker.send([{ channel, body: Buffer.from('job') }], { createMissing: true });
      const token = await receive();
      if (call === 'commit') await broker.commit({ settlements: [{ token, outcome: 'nack', ...flags }] });
      else
        await broker.settle({
          tokens: [token],
          settlement: { kind: 'nack', to: 'origin', ...flags },
        });
      expect(await receive()).toMatchObject(call === 'commit' ? { receiveCount: next.receiveCount } : next);
    }
  });
});

it("releases and interrupts all of a holder's records in a window", async () => {
  const { broker } = server();
  await createWindow(broker);
  broker.registerTranslator('commas', sharingFormat());
  await broker.batches.append(batchOf('a', WINDOW));
  for (const [settlements, deliveries] of [
    ['interrupt', 1],
    ['release', 1],
    ['interrupt', 2],
  ] as const) {
    expect(await lease(broker.batches, 'ann', { fetch: undefined })).toEqual([
      { first: 0, end: 1, deliveries },
    ]);
    await broker.batches.settle({ ...WINDOW, holder: 'ann', settlements });
  }
});
