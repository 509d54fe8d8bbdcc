import { expect, it, onTestFinished } from 'vitest';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { useServer } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';

const server = useServer({
  connectors: ['amqp'],
  config: { connectors: { amqp: { rabbitmqVersion: '4.3' } } },
});

it('ranks a moved message by its own priority, although its source has no priorities', async () => {
  const client = await amqp.connect({ port: (listener) => server().address(listener).port });
  onTestFinished(() => client.close());
  const { publisher } = client;
  await publisher.assertQueue('plain');
  await publisher.assertQueue('ranked', { maxPriority: 9 });
  for (const priority of [1, 9, undefined, 3])
    publisher.sendToQueue('plain', Buffer.from(String(priority ?? 'none')), { priority });
  await publisher.waitForConfirms();

  await new AdminApi(server()).call('POST', 'queues/amqp.default.plain/move', { to: 'amqp.default.ranked' });
  const bodies: string[] = [];
  for (let message; (message = await publisher.get('ranked', { noAck: true }));)
    bodies.push(message.content.toString());
  expect(bodies).toEqual(['9', '3', '1', 'none']);
});

it.each([
  ['move', {}],
  ['redrive', { filter: {} }],
])('tells a priority of 0 from none in a %s with %j', async (action, options) => {
  const client = await amqp.connect({ port: (listener) => server().address(listener).port });
  onTestFinished(() => client.close());
  const { publisher } = client;
  const { queue: source } = await publisher.assertQueue('source');
  await publisher.assertQueue('quorum', { arguments: { 'x-queue-type': 'quorum' } });
  for (const priority of [0, 1, undefined])
    publisher.sendToQueue(source, Buffer.from(String(priority ?? 'none')), { priority });
  await publisher.waitForConfirms();

  const request = { to: 'amqp.default.quorum', ...options };
  await new AdminApi(server()).call('POST', `queues/amqp.default.source/${action}`, request);
  publisher.sendToQueue('quorum', Buffer.from('later'));
  await publisher.waitForConfirms();
  const bodies: string[] = [];
  for (let message; (message = await publisher.get('quorum', { noAck: true }));)
    bodies.push(message.content.toString());
  expect(bodies).toEqual(['none', 'later', '1', '0']);
});
