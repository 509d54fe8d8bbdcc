import { setTimeout } from 'node:timers/promises';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Serving } from '../../../src/app/serving/serving.ts';
import { startPolymq } from '../../../src/app/start.ts';
import { CatalogLeader } from '../../../src/cluster/catalog/catalog-leader.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { clientsAt } from '../../clients/eventbridge/rig.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

const PATIENT = { timeout: 60_000, interval: 50 };
/** Time for a client that is not held back to get ahead. */
const HEAD_START_MS = 300;

describe.skipIf(natsMissing !== undefined)('a new route in a cluster', () => {
  it('gets what is sent while the controller starts, and to a topic that is created with the route', async () => {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    onTestFinished(() => void vi.restoreAllMocks());
    const lead = Reflect.get(Serving.prototype, 'lead');
    let early: Promise<unknown> | undefined;
    vi.spyOn(Serving.prototype, 'lead').mockImplementation(async function (this: Serving, wanted) {
      if (early !== undefined) return lead.call(this, wanted);
      const client = clientsAt(this.address('aws').port);
      early = client.put('default').finally(() => client.close());
      await setTimeout(HEAD_START_MS);
      return lead.call(this, wanted);
    });
    const node = await startPolymq({
      config: {
        host: '127.0.0.1',
        api: { port: 0 },
        store: { engine: 'nats' },
        nats: { url: nats.url, replicas: 1, partitions: 2 },
        connectors: { aws: { enable: true, port: 0, queues: [{ name: 'out' }] } },
        routes: [{ from: 'eventbridge.default', to: 'sqs.out' }],
      },
    });
    onTestFinished(() => node.stop(0));
    const arrived = async () => (await node.broker.peek(channelName('sqs.out'), 10)).length;
    await early;
    await expect.poll(arrived, PATIENT).toBe(1);

    // The route overtakes the change that creates the bus.
    const change = Reflect.get(CatalogLeader.prototype, 'change');
    vi.spyOn(CatalogLeader.prototype, 'change').mockImplementation(async function (
      this: CatalogLeader,
      changes,
    ) {
      const kinds = changes.map((one) => 'kind' in one && one.kind);
      if (kinds.includes('aws.event-rule')) await setTimeout(HEAD_START_MS);
      else if (kinds.includes('aws.event-bus'))
        await new AdminApi(node).create('route', { from: 'eventbridge.late', to: 'sqs.out' });
      return change.call(this, changes);
    });
    const clients = clientsAt(node.address('aws').port);
    onTestFinished(() => clients.close());
    await clients.events.createEventBus({ Name: 'late' });
    await clients.put('late');
    await expect.poll(arrived, PATIENT).toBe(2);
  }, 180_000);
});
