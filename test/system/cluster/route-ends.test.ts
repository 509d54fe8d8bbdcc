import { startBroker } from '../../connector-rules/support/brokers.ts';
import { describe, expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { clientsAt } from '../../clients/eventbridge/rig.ts';
import { TAPPED, internalSubscriptionsAtCreation } from '../../support/broker/late-topics.ts';
import { AdminApi, pathOf } from '../../support/protocol-helpers/admin-api.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

const PATIENT = { timeout: 60_000, interval: 100 };

describe.skipIf(natsMissing !== undefined)("routes' ends in a cluster", () => {
  it('are attached on every node when they are created, and keep their kind after a failover', async () => {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    const environment = {
      STORE_ENGINE: 'nats',
      NATS_URL: nats.url,
      NATS_REPLICAS: '1',
      NATS_PARTITIONS: '3',
    };
    const controller = await startBroker(environment);
    const other = await startBroker(environment);
    const api = new AdminApi(controller);
    const out = channelName('out');
    const arrived = async () => (await other.broker.peek(out, 100)).length;
    const logs = ['a', 'b', 'c'].map(channelName);
    for (const from of [...TAPPED.map((one) => one.from), ...logs, 'eventbridge.far'])
      await api.create('route', { from, to: out });

    const append = () =>
      Promise.all(
        logs.map((channel) =>
          other.broker.append([{ channel, body: Buffer.from('m') }], { createMissing: true }),
        ),
      );
    await append();
    // There is something to refresh once the other node leads one of the logs.
    const isSpread = async () => (await controller.broker.refresh(logs)?.then(() => true)) ?? false;
    await expect.poll(isSpread, PATIENT).toBe(true);
    for (const [i, { kind, definition, registryKind, message }] of TAPPED.entries()) {
      const counts = internalSubscriptionsAtCreation(other, registryKind);
      const { id } = await api.create(kind, definition);
      await api.call('POST', `${pathOf(kind, id)}/publish`, message);
      expect(counts, kind).toEqual([i + 1]);
    }
    const clients = clientsAt(other.address('aws').port);
    onTestFinished(() => clients.close());
    await clients.events.createEventBus({ Name: 'far' });
    await clients.put('far');
    await api.create('native-queue', { name: out });
    await expect.poll(arrived, PATIENT).toBe(10);
    // An edited route has to ask the log's leader for its position.
    for (const log of logs) await api.call('PATCH', pathOf('route', `${log}-to-out`), { key: 'edited' });
    await append();
    await expect.poll(arrived, PATIENT).toBe(13);

    for (const name of logs) await api.create('native-queue', { name });
    await controller.stop(0);
    await expect
      .poll(() => new AdminApi(other).create('native-queue', { name: 'probe' }), PATIENT)
      .toBeDefined();
    await append();
    await expect.poll(arrived, PATIENT).toBe(16);
  }, 180_000);
});
