import { afterAll, beforeAll } from 'vitest';
import { startLocalNode, type LocalNode } from '../../support/cluster/amqp-nodes.ts';
import { waitingConsumerCases } from './waiting-consumer-cases.ts';

let node: LocalNode;
beforeAll(async () => {
  node = await startLocalNode({});
});
afterAll(() => node.stop(0));

waitingConsumerCases(() => ({
  publisher: node.port('amqp'),
  consumer: node.port('amqp'),
  stomp: node.port('stomp'),
}));
