// Two installations on the same NATS servers, as two releases of the Helm chart are.
import { describe, expect, it, onTestFinished } from 'vitest';
import { startKafkaNode } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

const PROD = 'polymq.prod.svc';
const STAGING = 'polymq.staging.svc';

async function setUp() {
  const nats = await startNats();
  onTestFinished(() => nats.stop());
  return (installation: string, { name = 'polymq' } = {}) =>
    startKafkaNode({ url: nats.url, partitions: 2, name, installation }, { advertisedHost: installation });
}

describe.skipIf(natsMissing !== undefined)('a node of another installation', () => {
  it('does not join, also while all nodes of the cluster are stopped, and is told how to go on', async () => {
    const start = await setUp();
    await (await start(PROD)).stop();
    await expect(start(STAGING)).rejects.toThrow(
      `it belongs to the installation ${PROD}, and this node belongs to ${STAGING}. For a separate cluster on the same NATS servers, set NATS_NAME`,
    );
    await start(PROD);
    await start('');
    await start(STAGING, { name: 'staging' });
  });
});
