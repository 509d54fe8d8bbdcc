// The refusals that are the same in every protocol. Those for a right are among the incidents.
import { describe, expect, it } from 'vitest';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { native } from '../../../support/uniform-clients/native.ts';
import { sqs } from '../../../support/uniform-clients/sqs.ts';
import { runCli } from '../../../support/broker/cli.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { bodies, useScenes } from './scene.ts';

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

describe('full queues and storage quotas', () => {
  const rights = { Queues: true, Read: true, Write: true };
  const all = { ...rights, EventsStore: true, Events: true, Commands: true, Queries: true };
  const policy = [
    { ClientID: 'admin', Channel: '.*', ...all },
    { ClientID: 'shop', Channel: 'scene-.*', ...rights },
    { ClientID: 'bill', Channel: 'bill-.*', ...rights },
  ];
  const newScene = useScenes({
    authorization: { enable: true, policyData: JSON.stringify(policy) },
    quotas: { storage: [{ name: 'shop', channels: ['scene-*'], bytes: 1 }] },
  });

  it('are no problem while nobody sends, or a minute after one refusal', async () => {
    const scene = newScene();
    const client = await scene.connect(amqp, { user: 'admin', token: 'any' });
    const limits = { 'x-max-length': 1, 'x-overflow': 'reject-publish' };
    await client.channel.assertQueue(scene.name, { arguments: limits });
    await client.send(scene.name, bodies(1));
    await expect(client.send(scene.name, bodies(1))).rejects.toThrow();
    await scene.steps(2);
    expect((await scene.steps(6)).map(({ code }) => code)).not.toContain('senders-refused');
  });

  it('are shown only to those who may read the refused channel', async () => {
    const scene = newScene();
    const shop = new AdminApi(scene.server, 'shop');
    const client = await scene.connect(native, { user: 'shop', token: 'any' });
    await client.send(scene.name, bodies(1));
    await scene.steps(4, () => expect(client.send(scene.name, bodies(1))).rejects.toThrow());
    const listOf = async (api: AdminApi) => JSON.stringify(await api.call('GET', 'problems'));
    expect(await listOf(shop)).toContain("storage quota 'shop'");
    expect(await listOf(new AdminApi(scene.server, 'bill'))).not.toContain('shop');
  });
});
