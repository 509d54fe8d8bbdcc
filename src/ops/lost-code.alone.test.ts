// Lost code is a state of the whole process, so this test needs a process of its own.
import { expect, it } from 'vitest';
import { loadCode } from '../base/lazy-code.ts';
import { readiness } from './health.ts';

const outOfDescriptors = (path: string): Promise<never> =>
  Promise.reject(Object.assign(new Error('too many open files'), { code: 'EMFILE', path }));

it('reports the broker as not ready only if a file of code could not be opened, and still serves consumers', async () => {
  await expect(loadCode(() => outOfDescriptors('/store/segment'))).rejects.toThrow('too many');
  expect(readiness('serving', undefined).ready).toBe(true);
  await expect(loadCode(() => outOfDescriptors('/dist/bundle/mqtt.js'))).rejects.toThrow('too many');
  expect(readiness('serving', undefined)).toMatchObject({
    ready: false,
    reasons: [expect.stringContaining('restart the broker')],
    consumers: { ready: true },
  });
});
