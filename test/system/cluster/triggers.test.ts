import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { AwsClients, EVENTUALLY, startHandler } from '../../clients/aws/trigger-rig.ts';
import { ACCOUNT } from '../../clients/aws/sns-rig.ts';
import { startForwarded } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

describe.skipIf(natsMissing !== undefined)('triggers in a cluster', () => {
  it('run on one node, and move when that node stops', async () => {
    const nats = await startNats();
    const folder = temporaryFolder();
    const handler = await startHandler();
    const config = {
      host: '127.0.0.1',
      api: { port: 0 },
      nats: { replicas: 1 },
      functions: [{ name: 'Work', url: handler.url }],
      triggers: [{ queue: 'orders', function: 'Work', batchSize: 1, maximumConcurrency: 1 }],
      connectors: {
        aws: { enable: true, port: 0, topics: [{ name: 'events', subscriptions: [{ function: 'Work' }] }] },
      },
    };
    const nodes = await startForwarded({ config }, folder.path, nats.url);
    onTestFinished(async () => {
      await nodes.stop(0);
      await nats.stop();
      folder.remove();
    });
    const aws = new AwsClients(nodes.address('aws').port);
    const url = await aws.queues.create({ VisibilityTimeout: '600' }, 'orders');
    for (const body of ['a', 'b', 'c']) await aws.queues.send(url, body);

    // A trigger on each of the three nodes would hold all three messages.
    const first = await handler.next();
    await aws.untilCounts(url, 2, 1);
    first.reply();
    (await handler.next()).reply();
    (await handler.next()).reply();
    await aws.untilCounts(url, 0, 0);
    expect(handler.calls.flatMap(({ bodies }) => bodies)).toEqual(['a', 'b', 'c']);

    await aws.topics.publish(`arn:aws:sns:${ACCOUNT}:events`, 'hello');
    const notified = await handler.next();
    expect(notified.records).toMatchObject([{ Sns: { Message: 'hello' } }]);
    notified.reply();

    await nodes.leader.stop(5_000);
    await vi.waitFor(() => aws.queues.send(url, 'd'), EVENTUALLY);
    await vi.waitUntil(() => handler.calls.some(({ bodies }) => bodies.includes('d')), EVENTUALLY);
  });
});
