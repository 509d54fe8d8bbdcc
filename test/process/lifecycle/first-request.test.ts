import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { EVERY_LISTENER, spawnBroker } from '../../support/broker/process.ts';

/** After the first SIGUSR2, counts the CommonJS files that each turn of the event loop loads. The second one prints the largest count. */
const WATCH = `
import { createRequire } from 'node:module';
const { cache } = createRequire('/');
let most, before;
function count() {
  const now = Object.keys(cache).length;
  most = Math.max(most, now - before);
  before = now;
  setImmediate(count);
}
process.on('SIGUSR2', () => {
  if (most !== undefined) return console.error('most', most);
  [most, before] = [0, Object.keys(cache).length];
  count();
  console.error('counting');
});`;

it.each([
  ['api', '/api/v1/overview'],
  ['amqp-management', '/api/overview'],
])('the first request to %s loads its libraries a few files at a time', async (listener, path) => {
  const folder = temporaryFolder();
  const broker = await spawnBroker({
    folder: folder.path,
    environment: EVERY_LISTENER,
    nodeFlags: ['--import', `data:text/javascript,${encodeURIComponent(WATCH)}`],
  });
  onTestFinished(async () => {
    await broker.kill();
    folder.remove();
  });
  process.kill(broker.pid, 'SIGUSR2');
  await expect.poll(broker.errorOutput).toContain('counting');
  const headers = listener === 'api' ? {} : { authorization: `Basic ${btoa('guest:guest')}` };
  expect((await fetch(`http://127.0.0.1:${broker.port(listener)}${path}`, { headers })).status).toBe(200);
  process.kill(broker.pid, 'SIGUSR2');
  await expect.poll(broker.errorOutput).toMatch(/most \d+\n/);
  const most = Number(/most (\d+)/.exec(broker.errorOutput())?.[1]);
  expect(most).toBeGreaterThan(0);
  expect(most).toBeLessThanOrEqual(40);
});
