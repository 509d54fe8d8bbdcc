import { expect, it } from 'vitest';
import { runCli } from '../../support/broker/cli.ts';
import { startForwarded } from '../../support/cluster/test-cluster.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { SdkClients } from '../../support/protocol-helpers/sdk-clients.ts';
import { queueArn } from '../../clients/aws/sns-rig.ts';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';

/** Enough for every partition to get one. */
const QUEUES = ['a', 'b', 'c', 'd', 'e'];

it.skipIf(natsMissing !== undefined)(
  'turns tracing on for a whole cluster, and finds and shows one journey through every node',
  async () => {
    const [folder, nats] = [temporaryFolder(), await startNats()];
    const off = { enable: false };
    const connectors = { aws: { enable: true, port: 0 }, gcp: { enable: true }, pubSub: { port: 0 } };
    const config = {
      host: '127.0.0.1',
      api: { port: 0 },
      grpc: off,
      rest: off,
      connectors,
      nats: { replicas: 1 },
    };
    const cluster = await startForwarded({ config }, folder.path, nats.url);
    const sdk = new SdkClients(cluster);
    try {
      expect(await runCli(cluster, ['trace', '--enable', '--content', '--channel', 'sns.*'])).toMatchObject({
        code: 0,
        error: '',
      });
      const topic = await sdk.topics.create({}, 'news');
      const urls = await Promise.all(QUEUES.map((name) => sdk.queues.create({}, name)));
      for (const name of QUEUES)
        await sdk.topics.subscribe(topic, queueArn(name), { RawMessageDelivery: 'true' });
      const { MessageId = '' } = await sdk.topics.publish(topic, 'hello');
      for (const url of urls) await sdk.queues.receive(url, { WaitTimeSeconds: 20, VisibilityTimeout: 3600 });

      const expected = [
        'published sns.news',
        ...QUEUES.flatMap((name) => [`enqueued sqs.${name}`, `delivered sqs.${name}`]),
      ];
      for (const node of cluster.nodes) {
        const lines = (await runCli(node, ['trace', MessageId, '--json'])).out.trim().split('\n');
        const events = lines.map((line) => JSON.parse(line) as { event: string; resource: string });
        expect(events.map(({ event, resource }) => `${event} ${resource}`).sort()).toEqual(
          expected.toSorted(),
        );
        const found = await runCli(node, ['trace', 'HELL', '--json']);
        expect(JSON.parse(found.out)).toMatchObject({
          messageId: MessageId,
          preview: { text: 'hello' },
          outcome: { reason: expect.stringContaining('in flight') },
        });
        expect(found.error).not.toMatch(/did not answer|not kept|does not keep/);
      }

      const api = new AdminApi(cluster.nodes[0]!);
      const { MessageId: again = '' } = await sdk.topics.publish(topic, 'again');
      await sdk.queues.receive(urls[0]!, {
        WaitTimeSeconds: 20,
        MaxNumberOfMessages: 10,
        VisibilityTimeout: 600,
      });
      const { waiting = [] } = await api.call<Json<'Trace'>>('GET', `trace?messageId=${again}`);
      const id = encodeURIComponent(
        waiting.find(({ resource }) => resource === 'sqs.a')?.connection?.id ?? 'none',
      );
      const { connections } = await api.call<Json<'ConnectionList'>>('GET', `connections?id=${id}`);
      expect(connections[0]?.receivers).toContainEqual(
        expect.objectContaining({ kind: 'poller', channel: 'sqs.a' }),
      );
    } finally {
      await sdk.close();
      await cluster.stop(0);
      await nats.stop();
      folder.remove();
    }
  },
);
