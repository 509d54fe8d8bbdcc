import { expect, it } from 'vitest';
import { folderWith, spawnDev } from '../../support/broker/dev.ts';

it('starts `dev` a second time from cached code', async () => {
  const variables = { TMPDIR: folderWith({}), NODE_DEBUG_NATIVE: 'COMPILE_CACHE' };
  const acceptedChunks = async (): Promise<string[]> => {
    const dev = await spawnDev(variables);
    // The connector loads after the start, when V8's flags have changed again.
    await (await fetch(`http://127.0.0.1:${dev.port('aws')}/?Action=ListQueues`)).text();
    dev.kill('SIGTERM');
    await dev.exited;
    return dev.output().match(/(?<=bundle\/)(serve-broker|aws)(?=\.js was accepted)/g) ?? [];
  };
  expect(await acceptedChunks()).toEqual([]);
  expect(await acceptedChunks()).toEqual(['serve-broker', 'aws']);
});
