// Clients of one entity on different nodes. The nodes share a clock that the test moves.
import { setImmediate } from 'node:timers/promises';
import { ServiceBusAdministrationClient, ServiceBusClient } from '@azure/service-bus';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { MovableClock } from '../../../src/base/movable-clock.ts';
import { ClusterBroker } from '../../../src/cluster/facade/cluster-broker.ts';
import { HolderChecks } from '../../../src/cluster/holder-checks.ts';
import { of } from '../../../src/transport/amqp10/types/value.ts';
import { WirePeer } from '../../clients/service-bus/wire-peer.ts';
import { emulatorConnectionString } from '../../support/protocol-helpers/service-bus.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';

const MINUTE_MS = 60_000;
/** The controller, and one for each node. */
const PARTITIONS = 4;
const clusterClock = new SystemClock();
const clock = new MovableClock(clusterClock);
const nodes: RunningBroker[] = [];

const portOf = (node: number): number => nodes[node % nodes.length]!.address('service-bus').port;
const adminOn = (node: number) => new ServiceBusAdministrationClient(emulatorConnectionString(portOf(node)));

function clientOn(node: number): ServiceBusClient {
  const client = new ServiceBusClient(emulatorConnectionString(portOf(node)), {
    retryOptions: { maxRetries: 0 },
  });
  onTestFinished(() => client.close());
  return client;
}

const advance = (ms: number): Promise<void> =>
  clock.advance(ms, async () => {
    await Promise.all(clock.work);
    return setImmediate(true);
  });

/** The tests begin when each node leads its share. */
async function isBalanced(): Promise<boolean> {
  const response = await fetch(`http://127.0.0.1:${nodes[0]!.address('api').port}/api/v1/cluster`);
  const { partitions } = (await response.json()) as { partitions: { owner?: string }[] };
  return new Set(partitions.slice(1).flatMap(({ owner }) => owner ?? [])).size === nodes.length;
}

describe.skipIf(natsMissing !== undefined)('Service Bus in a cluster', () => {
  beforeAll(async () => {
    const nats = await startNats();
    const config = {
      host: '127.0.0.1',
      api: { port: 0 },
      grpc: { enable: false },
      rest: { enable: false },
      store: { engine: 'nats' },
      nats: { url: nats.url, replicas: 1, partitions: PARTITIONS },
      connectors: { amqp: { port: 0 }, serviceBus: { enable: true, port: 0 } },
    } as const;
    while (nodes.length < 3) nodes.push(await startPolymq({ config, clock, clusterClock }));
    while (!(await isBalanced())) await new Promise((resolve) => setTimeout(resolve, 100));
    return async () => {
      await Promise.all(nodes.map((node) => node.stop(0)));
      await nats.stop();
    };
  });

  // Each node takes each role once, so that the entity's leader does too.
  const NODES = [0, 1, 2];

  it.each(NODES)(
    'shows what an administration client has changed on node %i on the others at once',
    async (node) => {
      const topic = `events-${node}`;
      await adminOn(node).createTopic(topic);
      await adminOn(node + 1).createSubscription(topic, 'large', {
        defaultRuleOptions: { name: 'total', filter: { sqlExpression: 'total > 100' } },
      });
      await expect(adminOn(node + 2).createTopic(topic)).rejects.toMatchObject({ statusCode: 409 });
      await clientOn(node + 2)
        .createSender(topic)
        .sendMessages([7, 700].map((total) => ({ body: total, applicationProperties: { total } })));
      await expect
        .poll(() => adminOn(node).getSubscriptionRuntimeProperties(topic, 'large'))
        .toMatchObject({ activeMessageCount: 1 });
      await adminOn(node).updateTopic({
        ...(await adminOn(node + 1).getTopic(topic)),
        status: 'SendDisabled',
      });
      await expect(
        clientOn(node + 2)
          .createSender(topic)
          .sendMessages({ body: 1 }),
      ).rejects.toMatchObject({ code: 'MessagingEntityDisabled' });
      await adminOn(node + 1).deleteTopic(topic);
      expect(await adminOn(node + 2).topicExists(topic)).toBe(false);
    },
  );

  it('renews and completes a message through other nodes than the one that has locked it', async () => {
    await adminOn(0).createQueue('locks');
    for (const node of NODES) {
      await clientOn(node).createSender('locks').sendMessages({ body: node });
      const [message] = await clientOn(node + 1)
        .createReceiver('locks')
        .receiveMessages(1);
      const tokens = { 'lock-tokens': of.array('uuid', [of.uuid(message!.lockToken!)]) };
      const ask = async (other: number, operation: string, more = {}): Promise<unknown> =>
        (await (await WirePeer.connect(portOf(other))).manage('locks', operation, { ...tokens, ...more }))
          .result;
      const completed = { 'disposition-status': of.string('completed') };
      expect(await ask(node, 'renew-lock')).toBe(200);
      expect(await ask(node + 2, 'update-disposition', completed)).toBe(200);
      expect(await ask(node, 'update-disposition', completed)).toBe('com.microsoft:message-lock-lost');
    }
    expect(await adminOn(0).getQueueRuntimeProperties('locks')).toMatchObject({ totalMessageCount: 0 });
  });

  // The SDK would wait a minute for the answer to a settlement whose link has ended.
  it("answers a settlement that waits for a leader before it ends an expired session's link", async () => {
    await adminOn(0).createQueue('late', { requiresSession: true, lockDuration: 'PT1M' });
    await clientOn(0).createSender('late').sendMessages({ body: 1, sessionId: 's' });
    const receiver = await clientOn(0).acceptSession('late', 's', { maxAutoLockRenewalDurationInMs: 0 });
    const [message] = await receiver.receiveMessages(1);
    const [arrived, leader] = [Promise.withResolvers<undefined>(), Promise.withResolvers<undefined>()];
    const settle = vi.spyOn(ClusterBroker.prototype, 'settle');
    onTestFinished(() => settle.mockRestore());
    settle.mockImplementationOnce(async function (this: ClusterBroker, request) {
      arrived.resolve(undefined);
      await leader.promise;
      return this.settle(request);
    });
    const completed = receiver.completeMessage(message!).catch((error: unknown) => error);
    await arrived.promise;
    await advance(2 * MINUTE_MS);
    await expect(receiver.renewSessionLock()).rejects.toMatchObject({ code: 'SessionLockLost' });
    leader.resolve(undefined);
    expect(await completed).toMatchObject({ code: 'SessionLockLost' });
  });

  it('frees an expired session when its receiver closes, although the leader has yet to end the lock', async () => {
    const checks = vi.spyOn(HolderChecks.prototype, 'causeOfExpiry');
    onTestFinished(() => checks.mockRestore());
    checks.mockReturnValue(new Promise(() => undefined));
    await adminOn(0).createQueue('overdue', { requiresSession: true, lockDuration: 'PT1M' });
    const options = { maxAutoLockRenewalDurationInMs: 0 };
    for (const node of NODES) {
      const sessionId = `session-${node}`;
      await clientOn(node).createSender('overdue').sendMessages({ body: node, sessionId });
      const first = await clientOn(node).acceptSession('overdue', sessionId, options);
      const [message] = await first.receiveMessages(1);
      await advance(2 * MINUTE_MS);
      await first.close();
      const second = await clientOn(node + 1).acceptSession('overdue', sessionId, options);
      const [again] = await second.receiveMessages(1);
      expect(again).toMatchObject({ body: node, deliveryCount: message!.deliveryCount! + 1 });
      await second.completeMessage(again!);
      await second.close();
    }
  });

  it('gives a session to one receiver at a time, with its state and its deferred messages', async () => {
    await adminOn(0).createQueue('sessions', { requiresSession: true });
    for (const node of NODES) {
      const sessionId = `session-${node}`;
      await clientOn(node + 2)
        .createSender('sessions')
        .sendMessages({ body: node, sessionId });
      const first = await clientOn(node).acceptNextSession('sessions');
      await expect(clientOn(node + 1).acceptSession('sessions', sessionId)).rejects.toMatchObject({
        code: 'SessionCannotBeLocked',
      });
      const [message] = await first.receiveMessages(1);
      await first.deferMessage(message!);
      await first.setSessionState({ node });
      await first.close();
      const second = await clientOn(node + 1).acceptSession('sessions', sessionId);
      expect(await second.getSessionState()).toEqual({ node });
      const [deferred] = await second.receiveDeferredMessages(message!.sequenceNumber!);
      expect(deferred).toMatchObject({ body: node, sessionId });
      await second.completeMessage(deferred!);
      await second.close();
    }
  });

  it('deletes idle entities, and keeps those that are used through any node', async () => {
    const idle = { autoDeleteOnIdle: 'PT5M' };
    const names = NODES.flatMap((node) => [`peeked-${node}`, `idle-${node}`]);
    for (const name of names) await adminOn(0).createQueue(name, idle);
    for (const node of NODES) await adminOn(0).createTopic(`sent-${node}`, idle);
    const peers = NODES.map((node) => ({ node, client: clientOn(node) }));
    for (let minutes = 0; minutes < 8; minutes += 2) {
      for (const { node, client } of peers) {
        await client.createReceiver(`peeked-${node}`).peekMessages(1);
        await client.createSender(`sent-${node}`).sendMessages({ body: 1 });
      }
      await advance(2 * MINUTE_MS);
    }
    const existing = async (): Promise<string[]> => {
      const found = await Promise.all(names.map((name) => adminOn(1).queueExists(name)));
      const topics = await Promise.all(NODES.map((node) => adminOn(2).topicExists(`sent-${node}`)));
      return [
        ...names.filter((_, i) => found[i]),
        ...NODES.filter((node) => topics[node]).map((node) => `sent-${node}`),
      ];
    };
    await expect.poll(existing).toEqual(['peeked-0', 'peeked-1', 'peeked-2', 'sent-0', 'sent-1', 'sent-2']);
    // A report of the last use may have reached the leader only after the jump, and counts for one more minute.
    await advance(7 * MINUTE_MS);
    await expect.poll(existing).toEqual([]);
  });
});
