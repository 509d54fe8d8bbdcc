import { once } from 'node:events';
import { connect } from 'node:net';
import { ServiceBusClient } from '@azure/service-bus';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Instance } from '../../../src/app/instance.ts';
import { HeldCalls } from '../../../src/cluster/held-calls.ts';
import { emulatorConnectionString } from '../../support/protocol-helpers/service-bus.ts';
import { spawnBroker, UNOPTIMIZED, type BrokerProcess } from '../../support/broker/process.ts';
import { startNatsNode } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { freePort } from '../../support/harness/free-port.ts';

const PATIENTLY = { timeout: 90_000, interval: 250 };

/** The status of an HTTP request, or `closed`. */
function statusOf(node: BrokerProcess, listener: string, path: string): Promise<number | string> {
  return fetch(`http://127.0.0.1:${node.port(listener)}${path}`).then(
    ({ status }) => status,
    () => 'closed',
  );
}

describe.skipIf(natsMissing !== undefined)('a node that has lost NATS', { timeout: 240_000 }, () => {
  it('answers a waiting Service Bus send before it closes the connection', async () => {
    const nats = await startNats();
    onTestFinished(() => nats.stop());
    const connectors = { serviceBus: { enable: true, port: 0, queues: [{ name: 'jobs' }] } };
    const node = await startNatsNode({ url: nats.url, partitions: 2 }, { config: { connectors } });
    const client = new ServiceBusClient(emulatorConnectionString(node.address('service-bus').port), {
      retryOptions: { maxRetries: 0 },
    });
    onTestFinished(() => client.close());
    const sender = client.createSender('jobs');
    await sender.sendMessages({ body: 'first' });
    await nats.kill(0);
    await node.ended;

    const hold = vi.spyOn(HeldCalls.prototype, 'hold');
    onTestFinished(() => hold.mockRestore());
    const sent = sender.sendMessages({ body: 'second' }).catch((error: unknown) => error);
    await expect.poll(() => hold.mock.calls.length, PATIENTLY).toBeGreaterThan(0);
    await (node as unknown as Required<Instance>).stopToRejoin();
    expect(await sent).toMatchObject({ code: 'ServiceBusy', retryable: true });
    expect(String(await sent)).toContain('is rejoining');
  });

  it('closes its clients and ports and answers probes until it is back, in every role', async () => {
    const nats = await startNats();
    const folder = temporaryFolder();
    const nodes: BrokerProcess[] = [];
    onTestFinished(async () => {
      await Promise.all(nodes.map((node) => node.kill()));
      await nats.stop();
      folder.remove();
    });
    const start = async (partitions: number, line: 'ready' | 'standby', isGateway = false): Promise<void> => {
      const environment = {
        STORE_ENGINE: 'nats',
        NATS_URL: nats.url,
        NATS_NAME: `of${partitions}`,
        NATS_REPLICAS: '1',
        NATS_PARTITIONS: String(partitions),
        NATS_GATEWAY: String(isGateway),
        API_PORT: String(await freePort()),
        CONNECTORS_AWS_PORT: String(await freePort()),
      };
      const args = ['--connectors-aws-enable', '--connectors-kafka-enable'];
      nodes.push(await spawnBroker({ folder: folder.path, nodeFlags: UNOPTIMIZED, line, args, environment }));
    };
    await start(3, 'ready');
    await start(3, 'ready');
    await start(3, 'ready', true);
    await start(1, 'ready');
    await start(1, 'standby');
    const allAnswer = (listener: string, path: string, status: number | string): Promise<void> =>
      expect
        .poll(() => Promise.all(nodes.map((node) => statusOf(node, listener, path))), PATIENTLY)
        .toEqual(nodes.map(() => status));
    const clients = nodes.map((node) =>
      connect(node.port('kafka'), '127.0.0.1')
        .on('error', () => undefined)
        .resume(),
    );
    await Promise.all(clients.map((client) => once(client, 'connect')));

    nats.signal(0, 'SIGSTOP');
    await expect.poll(() => clients.every(({ closed }) => closed), PATIENTLY).toBe(true);
    await allAnswer('aws', '/?Action=ListQueues', 'closed');
    await allAnswer('api', '/health', 200);
    await allAnswer('api', '/ready', 503);

    nats.signal(0, 'SIGCONT');
    await allAnswer('aws', '/?Action=ListQueues', 200);
  });
});
