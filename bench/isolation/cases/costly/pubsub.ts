import { callHttp } from '../../../client/call-http.ts';
import type { Scene } from '../../case.ts';
import { inParallel, times } from '../../clients.ts';
import { costly } from './costly.ts';

function call({ port }: Scene, method: string, path: string, body?: object): Promise<string> {
  return callHttp(port('gcp'), method, `/v1/projects/p/${path}`, body);
}

async function createTopic(scene: Scene, name: string, subscriptions: number, settings = {}): Promise<void> {
  const each = (method: string, body?: object): Promise<void> =>
    inParallel(subscriptions, 10, (index) => call(scene, method, `subscriptions/${name}-${index}`, body));
  await call(scene, 'PUT', `topics/${name}`, {});
  await each('PUT', { topic: `projects/p/topics/${name}`, ...settings });
  scene.defer(() => each('DELETE'));
  scene.defer(() => call(scene, 'DELETE', `topics/${name}`));
  await scene.step('publish');
}

function publish(scene: Scene, name: string, attributes = {}): Promise<string> {
  return call(scene, 'POST', `topics/${name}:publish`, {
    messages: times(scene.size(1000, 20), () => ({ data: 'bQ==', attributes })),
  });
}

export const COSTLY_PUBSUB = costly('pubsub', {
  async 'fan-out'(scene) {
    await createTopic(scene, 'wide', scene.size(1000, 5), { filter: 'NOT attributes:skipped' });
    await publish(scene, 'wide');
  },
  async attributes(scene) {
    await createTopic(scene, 'attributes', 1);
    const attributes = Object.fromEntries(times(100, (index) => [`a${index}`, 'v']));
    await inParallel(10, 10, () => publish(scene, 'attributes', attributes));
    await scene.step('pull');
    await inParallel(10, 10, () =>
      call(scene, 'POST', 'subscriptions/attributes-0:pull', { maxMessages: 1000, returnImmediately: true }),
    );
  },
  async seek(scene) {
    await createTopic(scene, 'sought', 1, { retainAckedMessages: true });
    await inParallel(scene.size(500, 2), 2, () => publish(scene, 'sought'));
    for (const time of ['2100-01-01T00:00:00Z', '2000-01-01T00:00:00Z']) {
      await scene.step(`seek to ${time}`);
      await call(scene, 'POST', 'subscriptions/sought-0:seek', { time });
    }
  },
});
