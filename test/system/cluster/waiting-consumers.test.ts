import { afterAll, beforeAll, describe, expect, vi } from 'vitest';
import { MEMBERSHIP } from '../../../src/connectors/amqp/topology/sharing.ts';
import { waitingConsumerCases } from '../../clients/amqp/waiting-consumer-cases.ts';
import { PATIENTLY, startLocalNode, type LocalNode } from '../../support/cluster/amqp-nodes.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { balanced } from '../../support/cluster/test-cluster.ts';

describe.skipIf(natsMissing !== undefined)('with the consumer on another node than its queue', () => {
  let nats: NatsServers;
  let leader: LocalNode;
  let gateway: LocalNode;
  beforeAll(async () => {
    nats = await startNats();
    leader = await startLocalNode({ nats: { url: nats.url } });
    gateway = await startLocalNode({ nats: { url: nats.url, gateway: true } });
    await balanced([leader]);
    const listedNodes = () => gateway.broker.registry.get(MEMBERSHIP.kind, MEMBERSHIP.key)?.value;
    await vi.waitFor(() => expect(listedNodes()).toHaveLength(2), PATIENTLY);
  });
  afterAll(async () => {
    await gateway.stop(0);
    await leader.stop(0);
    await nats.stop();
  });

  waitingConsumerCases(() => ({
    publisher: leader.port('amqp'),
    consumer: gateway.port('amqp'),
    stomp: gateway.port('stomp'),
  }));
});
