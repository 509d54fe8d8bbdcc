import { setTimeout as sleep } from 'node:timers/promises';
import { ServiceBusClient } from '@azure/service-bus';
import { describe, expect, it, onTestFinished } from 'vitest';
import { emulatorConnectionString } from '../../support/protocol-helpers/service-bus.ts';
import { scaled, scaledTimeout } from '../../support/harness/switches.ts';
import { Cluster, clusterMissing } from '../../support/deployments/cluster.ts';
import type { BrokerNode } from '../../support/deployments/deployment.ts';
import { suffer } from '../../support/deployments/faults.ts';

const ROUNDS = scaled(4);
const STARVED_MS = 7_000;
/** The SDK gives up on an unanswered attach only after a minute. */
const PATIENTLY = { timeout: 150_000, interval: 250 };

/** Whether the node has accepted the request. */
function post(node: BrokerNode, path: string, body: object): Promise<boolean> {
  const request = {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  };
  return fetch(`${node.apiUrl}/api/v1/${path}`, request).then(
    // A conflict means that an earlier attempt has created the resource.
    ({ ok, status }) => ok || status === 409,
    () => false,
  );
}

/** A subscriber that leaves all recovery to the SDK. `send` resolves with whether the message was confirmed. */
async function subscribe(node: BrokerNode, name: string) {
  const queue = { name, lockDuration: 'PT5S', maxDeliveryCount: 1000 };
  await expect.poll(() => post(node, 'resources/servicebus-queue', queue), PATIENTLY).toBe(true);
  const connectionString = emulatorConnectionString(node.port('service-bus')).replace('127.0.0.1', node.host);
  const client = new ServiceBusClient(connectionString, { retryOptions: { retryDelayInMs: 200 } });
  onTestFinished(() => client.close());
  const received = new Set<unknown>();
  const confirmed: number[] = [];
  let sent = 0;
  client.createReceiver(name).subscribe({
    processMessage: async ({ body }) => void received.add(body),
    processError: async () => undefined,
  });
  return {
    missing: () => confirmed.filter((number) => !received.has(number)),
    async send() {
      const number = ++sent;
      const isConfirmed = await post(node, `queues/servicebus.${name}/publish`, { body: String(number) });
      if (isConfirmed) confirmed.push(number);
      return isConfirmed;
    },
  };
}

describe.skipIf(clusterMissing !== undefined)('a cluster that is starved of CPU', () => {
  it('lets the Service Bus subscriber of each node resume', { timeout: scaledTimeout(600_000) }, async () => {
    const cluster = new Cluster({ partitions: 4 });
    onTestFinished(() => cluster.close());
    await cluster.start();
    const subscribers = await Promise.all(cluster.nodes.map((node, i) => subscribe(node, `queue-${i}`)));
    for (let round = 0; round < ROUNDS; round++) {
      const sends: Promise<boolean>[] = [];
      await suffer(cluster, round % 2 === 0 ? 'starve-all' : 'starve-owner', async () => {
        for (let ms = 0; ms < STARVED_MS; ms += 100) {
          sends.push(...subscribers.map((one) => one.send()));
          await sleep(100);
        }
      });
      await Promise.all(sends);
      for (const one of subscribers) {
        await expect.poll(() => one.send(), PATIENTLY).toBe(true);
        await expect.poll(one.missing, PATIENTLY).toEqual([]);
      }
    }
  });
});
