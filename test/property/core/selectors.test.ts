import * as fc from 'fast-check';
import { expect, it, onTestFinished, vi } from 'vitest';
import { startServer } from '../../support/broker/server.ts';
import { MemoryJournal } from '../../../src/journal/memory/index.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import type { Delivery, MessageSelector } from '../../../src/core/queue-types.ts';

const LEASE = { waitMs: 0, dispatchMode: { kind: 'lease', leaseMs: 0 } } as const;
const RELEASE = { kind: 'nack', cause: 'failed', to: 'origin' } as const;
const hasColor =
  (color: number): MessageSelector =>
  ({ message }) =>
    message.body[0] === color;

async function open(isCached = true) {
  const journal = new MemoryJournal();
  const running = await startServer({ connectors: [], journal, alone: true });
  onTestFinished(() => running.stop(0));
  if (!isCached) vi.spyOn(journal, 'peek').mockReturnValue(undefined);
  return running.broker;
}

it.each([true, false])(
  'gives each selector its messages in order (bodies in memory: %s)',
  async (isCached) => {
    const broker = await open(isCached);
    const step = fc.record({
      kind: fc.constantFrom('send', 'send', 'receive', 'release', 'ack'),
      color: fc.nat(3),
      n: fc.nat(2),
    });
    let runs = 0;
    const property = fc.property(fc.array(step, { minLength: 80, maxLength: 120 }), async (steps) => {
      const channel = channelName(`q${runs++}`);
      await broker.change([{ do: 'create-queue', channel, settings: { maxPriority: 1 } }]);
      const selectors = [0, 1, 2].map(hasColor);
      const model: { sequence: number; color: number; priority: number; isReady: boolean }[] = [];
      const held: Delivery[] = [];
      for (const { kind, color, n } of steps) {
        if (kind === 'send') {
          await broker.send([{ channel, body: Uint8Array.of(color), priority: n % 2 }], { form: 'send' });
          model.push({ sequence: model.length + 1, color, priority: n % 2, isReady: true });
        } else if (kind === 'receive') {
          const got = await broker.receive({ ...LEASE, channel, max: n + 1, selector: selectors[color] });
          const wanted = model
            .filter((one) => one.isReady && (color === 3 || one.color === color))
            .sort((a, b) => b.priority - a.priority)
            .slice(0, Math.max(got.length, 1));
          expect(got.map(({ sequence }) => sequence)).toEqual(wanted.map(({ sequence }) => sequence));
          for (const one of wanted) one.isReady = false;
          held.push(...got);
        } else {
          const tokens = held.splice(n, 1);
          await broker.settle({ tokens, settlement: kind === 'ack' ? { kind } : RELEASE });
          for (const { sequence } of tokens) model[sequence - 1]!.isReady = kind === 'release';
        }
        broker.checkInvariants();
      }
    });
    await fc.assert(property, { seed: 1, numRuns: 40 });
  },
);

it('tests a backlog once, and finds a message among very many that return', async () => {
  const broker = await open();
  const channel = channelName('backlog');
  await broker.send(
    Array.from({ length: 3000 }, (_, i) => ({ channel, body: Uint8Array.of(i === 0 ? 1 : 0) })),
    { form: 'send', createMissing: true },
  );
  const tokens = await broker.receive({ ...LEASE, channel, max: 2000 });
  const selector = vi.fn(hasColor(1));
  const receive = () => broker.receive({ ...LEASE, channel, max: 1, selector });
  expect([await receive(), await receive(), selector.mock.calls.length]).toEqual([[], [], 1000]);
  await broker.settle({ tokens, settlement: RELEASE });
  expect(await receive()).toMatchObject([{ sequence: 1 }]);
});
