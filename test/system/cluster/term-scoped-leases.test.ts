import { SQS } from '@aws-sdk/client-sqs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { TermScopedLease } from '../../../src/cluster/catalog/term-scoped-lease.ts';
import { PartitionReplica, type Service } from '../../../src/cluster/partitions/replica.ts';
import { CONTROLLER } from '../../../src/core/ports/peer-partitions.ts';
import { startNatsNode } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { balanced, partitionsOf } from '../../support/cluster/test-cluster.ts';
import { ADMIN, ask, call } from '../../upgrade/http.ts';

const PATIENTLY = { timeout: 60_000 };
/** One in each partition except the controller. */
const QUEUES = ['a', 'b'];

function startNode(url: string, gateway = false): Promise<RunningBroker> {
  const config = {
    authentication: { enable: true, users: [ADMIN] },
    connectors: { aws: { enable: true, port: 0 } },
  };
  // A long lease, so that a slow machine does not move a partition.
  return startNatsNode({ url, gateway, partitions: 3, leaseMs: 10_000 }, { config });
}

const portsOf = (node: RunningBroker) => (listener: string) => node.address(listener).port;

/** Returns a function that connects a new client as this user. */
async function addUser(at: RunningBroker, name: string): Promise<(node: RunningBroker) => SQS> {
  const added = await ask(portsOf(at), ['api', 'POST /api/v1/users', { name, admin: true }]);
  const secretAccessKey = (added as { secret: { signingKey: string } }).secret.signingKey;
  return (node) => {
    const endpoint = `http://127.0.0.1:${node.address('aws').port}`;
    const sqs = new SQS({
      endpoint,
      region: 'us-east-1',
      credentials: { accessKeyId: name, secretAccessKey },
    });
    onTestFinished(() => sqs.destroy());
    return sqs;
  };
}

async function passMessages(sqs: SQS): Promise<void> {
  for (const QueueName of QUEUES) {
    const { QueueUrl } = await sqs.getQueueUrl({ QueueName });
    await sqs.sendMessage({ QueueUrl, MessageBody: QueueName });
    const { Messages: [message] = [] } = await sqs.receiveMessage({ QueueUrl, WaitTimeSeconds: 20 });
    expect(message?.Body).toBe(QueueName);
    await sqs.deleteMessage({ QueueUrl, ReceiptHandle: message?.ReceiptHandle });
  }
}

/** Keeps every node from acquiring the controller, until the returned function is called. */
function barController(): () => void {
  const acquire = Reflect.get(PartitionReplica.prototype, 'acquire');
  const spy = vi.spyOn(PartitionReplica.prototype, 'acquire');
  spy.mockImplementation(async function (this: PartitionReplica<Service>) {
    if (this.partition !== CONTROLLER) await acquire.call(this);
  });
  onTestFinished(() => spy.mockRestore());
  return () => spy.mockRestore();
}

describe.skipIf(natsMissing !== undefined)(
  'a cluster whose controller has no leader',
  { timeout: 180_000 },
  () => {
    it('stays ready, logs clients in, passes messages, and keeps what was confirmed', async () => {
      const nats = await startNats();
      onTestFinished(() => nats.stop());
      const granted = vi.spyOn(TermScopedLease.prototype, 'granted');
      onTestFinished(() => granted.mockRestore());
      const first = await startNode(nats.url);
      const second = await startNode(nats.url);
      const gateway = await startNode(nats.url, true);
      await balanced([first, second]);
      await expect.poll(() => new Set(granted.mock.contexts).size, PATIENTLY).toBe(2);
      const shop = await addUser(first, 'shop');
      const former = await addUser(first, 'former');
      for (const QueueName of QUEUES) await shop(first).createQueue({ QueueName });
      await passMessages(former(gateway));
      await ask(portsOf(first), ['api', 'DELETE /api/v1/users/former']);

      const allowController = barController();
      await first.stop(0);
      await expect.poll(() => partitionsOf(second).toSorted(), PATIENTLY).toEqual([1, 2]);
      for (const node of [second, gateway]) {
        expect(await call(portsOf(node), ['api', 'GET /ready'])).toMatchObject({ status: 200 });
        await passMessages(shop(node));
        await expect(passMessages(former(node))).rejects.toMatchObject({
          $metadata: { httpStatusCode: 403 },
        });
      }
      const changed = gateway.broker.change([{ do: 'put', kind: 'k', key: 'x', value: 1 }]);
      await passMessages(shop(gateway));
      expect(await Promise.race([changed, Promise.resolve('waits')])).toBe('waits');

      allowController();
      expect(await changed).toEqual([1]);
      await expect.poll(() => partitionsOf(second), PATIENTLY).toContain(CONTROLLER);
      await vi.waitFor(() => ask(portsOf(second), ['api', 'DELETE /api/v1/users/shop']), PATIENTLY);
      await expect(passMessages(shop(gateway))).rejects.toMatchObject({ $metadata: { httpStatusCode: 403 } });
    });
  },
);
