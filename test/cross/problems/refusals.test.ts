// The refusals that are the same in every protocol. Those for a right are among the incidents.
import { describe, expect, it } from 'vitest';
import { sqs } from '../../rig/clients/sqs.js';
import { runCli } from '../../support/broker/cli.js';
import { bodies, useScenes } from './scene.js';

describe('a quota', () => {
  const newScene = useScenes({ quotas: { messagesPerSecond: 1 } });

  it('is named with its user while it keeps refusing', async () => {
    const scene = newScene();
    const client = await scene.connect(sqs);
    await client.create(scene.name);
    await client.send(scene.name, bodies(10));
    const seen = await scene.steps(4, () => expect(client.send(scene.name, bodies(1))).rejects.toThrow());
    expect(seen.filter(({ code }) => code === 'senders-refused')).toMatchObject([
      {
        resource: { kind: 'broker' },
        message: expect.stringMatching(/user '.+' .* quota of 1 messages a second/),
      },
    ]);
    await scene.step();
    expect(await scene.step()).toMatchObject([{ code: 'no-consumer' }]);
  });
});

describe('a resource alarm', () => {
  const newScene = useScenes({ store: { engine: 'disk', minFreeBytes: 2 ** 50 } });

  it('is in the list and in the topology once it has lasted', async () => {
    const scene = newScene();
    expect(await scene.steps(3)).toEqual([]);
    expect(await scene.step()).toMatchObject([
      { code: 'senders-refused', message: expect.stringContaining('alarm') },
    ]);
    expect((await runCli(scene.server, ['topology'])).out).toMatch(/^! For .* alarm/m);
  });
});
