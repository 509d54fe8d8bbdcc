import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../test/support/harness/folder.ts';
import { ManualClock } from '../base/clock.ts';
import { channelName } from '../core/channel-name.ts';
import { startPolymq } from './start.ts';

const LOCAL = { host: '127.0.0.1', api: { port: 0 } };

it('moves the index of a long log into the store, as `serve` does', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const clock = new ManualClock();
  const early = clock.now() + 1500;
  const store = { path: folder.path, memoryMaxBytes: 2 << 20 };
  const running = await startPolymq({ config: { ...LOCAL, store }, clock });
  onTestFinished(() => running.stop(0));
  const { broker } = running;
  const channel = channelName('long');
  await broker.change([{ do: 'create-log', channel }]);
  const events = Array.from({ length: 500 }, () => ({ channel, body: Buffer.from('a') }));
  for (let batch = 0; batch < 20; batch++) {
    await broker.append(events);
    clock.advance(1000);
  }

  // Only an index that is in the store answers with a promise.
  await expect.poll(() => broker.sequenceAt(channel, early) instanceof Promise).toBe(true);
});

it.each([
  [{ authentcation: { enable: true } }, 'authentcation is not a setting. Did you mean authentication?'],
  [{ connectors: { aws: { queus: ['a'] } } }, 'connectors.aws.queus is not a setting'],
  [{ store: 'memory' }, 'store must be an object with settings'],
])('refuses the configuration %j', async (config, problem) => {
  await expect(startPolymq({ config: { ...LOCAL, ...config } })).rejects.toThrow(problem);
});

it('refuses settings that are given beside `config`', async () => {
  await expect(startPolymq({ store: { engine: 'memory' } })).rejects.toThrow("has no option 'store'");
});

it('takes the second key of a setting, as a file does', async () => {
  const config = { ...LOCAL, store: { engine: 'memory' }, connectors: { rest: { enable: true, port: 0 } } };
  const running = await startPolymq({ config });
  onTestFinished(() => running.stop(0));
  expect(running.config.rest).toMatchObject({ enable: true, port: 0 });
});
