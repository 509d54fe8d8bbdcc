import { expect, it, onTestFinished } from 'vitest';
import { SUBSCRIPTION_KIND } from '../../../src/connectors/aws/sns/topics/topic-registry.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { startServer } from '../../support/broker/server.ts';

it('a declared subscription goes from a nested filter on the body to a flat one on attributes, and back', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const nested = { FilterPolicyScope: 'MessageBody', FilterPolicy: '{"a":{"b":["c"]}}' };
  const flat = { FilterPolicyScope: 'MessageAttributes', FilterPolicy: '{"a":["c"]}' };
  for (const attributes of [nested, flat, nested]) {
    const aws = {
      queues: [{ name: 'q', attributes: {}, tags: {} }],
      topics: [{ name: 't', attributes: {}, tags: {}, subscriptions: [{ queue: 'q', attributes }] }],
    };
    const server = await startServer({
      connectors: ['aws'],
      folder: folder.path,
      config: { connectors: { aws } },
    });
    const subscriptions = server.broker.registry.list(SUBSCRIPTION_KIND);
    await server.stop();
    expect(subscriptions).toMatchObject([{ value: { attributes } }]);
  }
});
