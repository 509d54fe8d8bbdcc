import { expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { startNatsNode } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';

it.skipIf(natsMissing !== undefined)(
  'a leader without the Pub/Sub connector copies a message to the subscriptions',
  async () => {
    const server = await startNats();
    onTestFinished(() => server.stop());
    const nats = { url: server.url, partitions: 4, leaseMs: 10_000 };
    const connectors = { gcp: { enable: true }, pubSub: { port: 0 } };
    const enabled = await startNatsNode(nats, { config: { connectors } });
    const disabled = await startNatsNode(nats);
    await balanced([enabled, disabled]);
    const api = new AdminApi(enabled);
    let name = '';
    for (let i = 0; name === '' || !disabled.placement?.owns({ log: channelName(`gcp.${name}`) }); i++)
      await api.create('pubsub-topic', { name: (name = `topic${i}`) });
    await api.create('pubsub-subscription', { name: 'all', topic: name });
    await enabled.broker.append([{ channel: channelName(`gcp.${name}`), body: Buffer.from('x') }]);
    expect(disabled.broker.queueStats(channelName('gcp.sub.all'))?.ready).toBe(1);
  },
);
