// When a failing delivery ends without a repair, or is no problem. The repairs are among the incidents.
import { describe, expect, it } from 'vitest';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { subscriptionOf } from '../../../support/uniform-clients/pubsub.ts';
import { metricsOf } from '../../../support/broker/server.ts';
import { callingApi, pushing, webhook, WITH_TARGETS } from './incidents/delivery-failing.ts';
import { bodies, useScenes, type Scene } from './scene.ts';

const newScene = useScenes(WITH_TARGETS);

async function expectCount(scene: Scene, count: number): Promise<void> {
  await scene.step();
  expect(await metricsOf(scene.server)).toContain(`polymq_problems{code="delivery-failing"} ${count}\n`);
}

describe('a failing delivery', () => {
  it('outlasts a long back-off, and goes with its subscription', async () => {
    const scene = newScene();
    const { client } = await pushing(scene);
    await client.subscriber.updateSubscription({
      subscription: {
        name: subscriptionOf(scene.name),
        retryPolicy: { minimumBackoff: { seconds: 600 }, maximumBackoff: { seconds: 600 } },
      },
      updateMask: { paths: ['retry_policy'] },
    });
    expect(await scene.steps(8)).toEqual([]);
    await scene.step(600_000);
    expect((await scene.steps(8)).map(({ code }) => code)).toEqual(Array(8).fill('delivery-failing'));
    await client.remove(scene.name);
    await expectCount(scene, 0);
  });

  it('goes with the messages that wait for it', async () => {
    const scene = newScene();
    const { client } = await pushing(scene);
    await scene.steps(3);
    await expectCount(scene, 1);
    await client.subscriber.seek({ subscription: subscriptionOf(scene.name), time: { seconds: 2 ** 32 } });
    await scene.step();
    await expectCount(scene, 0);
  });

  it("goes with its rule's target, although the bus still retries", async () => {
    const scene = newScene();
    const { client } = await callingApi(scene);
    await scene.steps(3);
    await expectCount(scene, 1);
    await client.events.removeTargets({ EventBusName: scene.name, Rule: scene.name, Ids: ['api'] });
    await expectCount(scene, 0);
  });

  it('is no problem if a retry heals it, however often that happens', async () => {
    const scene = newScene();
    const { client, target, repair } = await pushing(scene);
    await repair();
    const seen = await scene.steps(6, async () => {
      target.status = 503;
      await target.answerAfter(() => client.send(scene.name, bodies(1)));
      expect(await scene.step()).toEqual([]);
      await repair();
    });
    expect(seen).toEqual([]);
  });

  it('is on the page of an SNS subscription', async () => {
    const scene = newScene();
    const incident = await webhook(scene);
    const seen = await scene.steps(4, incident.meanwhile);
    const { related, advice } = seen.find(({ code }) => code === 'delivery-failing')!;
    // Its endpoint cannot be edited.
    expect(advice).not.toMatch(/correct|edit|change/i);
    expect(await scene.api.get(related!.kind, related!.id)).toMatchObject({
      problems: [{ code: 'delivery-failing' }],
    });
    await incident.repair();
  });
});

it('reports a route whose target is full once, as waiting', async () => {
  const scene = newScene();
  const { api, name } = scene;
  const to = name.replace('scene', 'full');
  await api.create('amqp-queue', {
    name: to,
    arguments: { 'x-max-length': 1, 'x-overflow': 'reject-publish' },
  });
  await api.create('native-queue', { name });
  await api.create('route', { from: name, to: amqp.channelOf(to) });
  await api.send(name, 3);
  await expect.poll(scene.problems, { timeout: 60_000 }).toMatchObject([{ code: 'route-waiting' }]);
  await scene.steps(4);
  const { problems } = await api.call<Json<'ProblemList'>>('GET', `problems?search=${name.slice(5)}`);
  expect(problems.map(({ code }) => code).sort()).toEqual(['no-consumer', 'route-waiting']);
});
