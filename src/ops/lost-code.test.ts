import { expect, it, vi } from 'vitest';

const outOfDescriptors = (path: string): Promise<never> =>
  Promise.reject(Object.assign(new Error('too many open files'), { code: 'EMFILE', path }));

it('reports the broker as not ready only if a file of code could not be opened, and still serves consumers', async () => {
  // The state belongs to the module, so other tests must not share this copy.
  vi.resetModules();
  const { loadCode } = await import('../base/lazy-code.js');
  const { readiness } = await import('./health.js');
  vi.resetModules();
  await expect(loadCode(() => outOfDescriptors('/store/segment'))).rejects.toThrow('too many');
  expect(readiness('serving', undefined).ready).toBe(true);
  await expect(loadCode(() => outOfDescriptors('/dist/bundle/mqtt.js'))).rejects.toThrow('too many');
  expect(readiness('serving', undefined)).toMatchObject({
    ready: false,
    reasons: [expect.stringContaining('restart the broker')],
    consumers: { ready: true },
  });
});
