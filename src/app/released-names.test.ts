import { expect, it, onTestFinished } from 'vitest';
import { channelName } from '../core/channel-name.ts';
import { MemoryJournal } from '../journal/memory/memory-journal.ts';
import { startPolymq } from './index.ts';
import { limitsOf, publicPlacement } from './released-names.ts';
import { LOCAL_PLACEMENT } from '../core/ports/placement.ts';

it("serves a program that uses the first release's names", async () => {
  const running = await startPolymq({
    config: { host: '127.0.0.1', api: { port: 0 }, store: { engine: 'memory' } },
  });
  onTestFinished(() => running.stop(0));
  const { broker } = running;
  const channel = channelName('jobs');
  await broker.change([{ do: 'create-queue', channel, at: 'home' }]);
  await broker.send(['a', 'b'].map((text) => ({ channel, body: Buffer.from(text) })));

  const handOut = { kind: 'lease', leaseMs: 60_000 } as const;
  expect(await broker.receive({ channel, max: 1, waitMs: 0, handOut })).toHaveLength(1);
  await new Promise((onDeliveries, onCancel) =>
    broker.consume({ channel, credit: 1, handOut: { kind: 'auto' }, onDeliveries, onCancel }),
  );
  expect(broker.queueStats(channel)).toMatchObject({ ready: 0, inFlight: 1 });
  expect(broker.live.figures()).toEqual(broker.live.stats());
  expect(broker.shortages()).toEqual([]);
  expect(broker.lettersInto(channel)).toBeUndefined();
});

it('refuses sends while a journal reports a resource alarm under the older name', async () => {
  const journal = Object.assign(new MemoryJournal(), { shortage: undefined as string | undefined });
  const running = await startPolymq({ config: { host: '127.0.0.1', api: { port: 0 } }, journal });
  onTestFinished(() => running.stop(0));
  const channel = channelName('jobs');
  await running.broker.change([{ do: 'create-queue', channel }]);

  journal.shortage = 'the tape is full';
  await expect(running.broker.send([{ channel, body: Buffer.from('a') }])).rejects.toThrow(
    'the tape is full',
  );
});

it('takes the outbox limit under its older name', () => {
  expect(limitsOf({ outboxLettersMax: 5, batchMax: 2 })).toMatchObject({ outboxMessagesMax: 5, batchMax: 2 });
});

it("keeps the members of 0.6.0's placement", () => {
  const placement = publicPlacement({ ...LOCAL_PLACEMENT, isPartitioned: true });
  expect(placement.isSpread).toBe(true);
  expect(placement.workTarget({ partition: 1 })).toEqual({ partition: 1 });
  expect(placement.skipsDefinition(() => true)).toBe(true);
});
