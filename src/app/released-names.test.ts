import { expect, it, onTestFinished } from 'vitest';
import { channelName } from '../core/channel-name.js';
import { startPolymq } from './index.js';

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
  expect(broker.shortages()).toEqual([]);
  expect(broker.lettersInto(channel)).toBeUndefined();
});
