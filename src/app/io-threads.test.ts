import { expect, it } from 'vitest';
import { readConfig } from './read-config.ts';

it.each([
  [{}, undefined],
  [{ POLYMQ_PROFILE: 'dev' }, 0],
  [{ POLYMQ_PROFILE: 'dev', IO_THREADS: '2' }, 2],
  [{ IO_THREADS: '0' }, 0],
])('with %j, the number of I/O threads is %s', async (environment, threads) => {
  const { config } = await readConfig({ flags: new Map(), environment, all: true });
  expect(config.io.threads).toBe(threads);
});
