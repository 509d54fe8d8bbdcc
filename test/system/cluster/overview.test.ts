import { describe, expect, it, onTestFinished } from 'vitest';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { startKafkaNode } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

describe.skipIf(natsMissing !== undefined)("a cluster's overview", () => {
  it('has the connections of all nodes beside those of the node that answers', async () => {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    const first = await startKafkaNode({ url: nats.url, partitions: 2 });
    const second = await startKafkaNode({ url: nats.url, partitions: 2 });
    for (const node of [first, second, second]) {
      const wire = await KafkaWireClient.connect(node.address('kafka').port);
      onTestFinished(() => wire.close());
    }
    await expect
      .poll(() => new AdminApi(first).call('GET', 'overview'))
      .toMatchObject({ connections: { kafka: 1 }, cluster: { nodes: 2, connections: 3 } });
  });
});
