import { connect } from 'node:net';
import { ServiceBusClient } from '@azure/service-bus';
import { connectAsync } from 'mqtt';
import { expect, it, onTestFinished } from 'vitest';
import { PATIENT, startKit } from '../test-kit/rig.ts';

it('names the session that nobody has accepted, but not in a queue without sessions', async () => {
  const queues = [{ name: 'carts', requiresSession: true }, { name: 'plain' }];
  const mq = await startKit({ connectors: { serviceBus: { queues } } });
  const client = new ServiceBusClient(mq.env['SERVICEBUS_CONNECTION_STRING']!);
  onTestFinished(() => client.close());
  for (const { name } of queues)
    await client.createSender(name).sendMessages({ body: `for-${name}`, sessionId: 'cart-9' });
  await client.acceptSession('carts', 'cart-1');
  expect(await mq.trace('for-carts')).toMatchObject({
    waiting: [{ sentence: 'no receiver has accepted its session cart-9; receivers hold 1 other' }],
  });
  expect(await mq.trace('for-plain')).toMatchObject({
    waiting: [{ sentence: expect.stringMatching(/^there is no consumer/) }],
  });
});

it('names the MQTT filter that nearly matched, and keeps a noisy topic from hiding that problem', async () => {
  const mq = await startKit();
  const client = await connectAsync(mq.env['MQTT_URL']!);
  onTestFinished(() => client.endAsync());
  await client.subscribeAsync(['home/+', 'office/#']);
  await client.publishAsync('home/kitchen/temp', 'WORD', { qos: 1 });
  await client.unsubscribeAsync('home/+');
  expect(await mq.trace('WORD')).toMatchObject({
    events: [
      { event: 'published' },
      { event: 'filtered', reason: expect.stringMatching(/'home\/\+' .* more levels/) },
      { event: 'dropped' },
    ],
  });
  await Promise.all(Array.from({ length: 1100 }, () => client.publishAsync('noise', 'x', { qos: 1 })));
  expect(JSON.stringify(await mq.trace({ problems: true }))).toContain('WORD');
});

it('names a schedule that has not fired, with its zone and its next time', async () => {
  const target = { queue: 'jobs', input: { job: 'WORD' } };
  const schedules = [
    { name: 'far', expression: 'at(2099-01-05T09:00:00)', timezone: 'America/New_York', target },
  ];
  const mq = await startKit({ connectors: { aws: { queues: ['jobs'], schedules } } });
  for (const query of ['word', { fields: { job: 'WORD' } }])
    expect(await mq.trace(query)).toMatchObject({
      warnings: [
        expect.stringMatching(/'far' .* 2099-01-05 09:00:00 .* America\/New_York \(2099-01-05T14:00/),
      ],
    });
  expect(await mq.trace('other')).toEqual({ events: [] });
});

it('does not say that a STOMP message was returned', async () => {
  const mq = await startKit();
  const socket = connect(mq.ports['stomp']!, '127.0.0.1').resume();
  onTestFinished(() => void socket.destroy());
  socket.write('CONNECT\naccept-version:1.2\n\n\0SEND\ndestination:/topic/news.eu\n\nWORD\0');
  expect(await mq.waitForMessage({ event: 'dropped', ...PATIENT })).toMatchObject({
    reason: "no binding of exchange 'amq.topic' matches key 'news.eu'",
  });
});
