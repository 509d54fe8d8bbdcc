/* A consumer that stops reading is handed what its socket takes, and not all that its prefetch allows. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../src/core/channel-name.ts';
import { useServer } from '../support/broker/server.ts';
import { amqp } from '../support/uniform-clients/amqp.ts';
import { amqp10 } from '../support/uniform-clients/amqp10.ts';
import { stomp } from '../support/uniform-clients/stomp.ts';

const BODY = Buffer.alloc(200_000, 'f');
const COUNT = 200;
/** Far more than the kernel's buffers and the broker's window hold. */
const HANDED_MAX = COUNT / 2;

const server = useServer({
  connectors: ['amqp'],
  config: { connectors: { stomp: { enable: true }, amqp10: { enable: true } } },
});

/** A proxy whose clients can be made to stop reading. */
async function proxyTo(port: number) {
  const links: Socket[] = [];
  const proxy = createServer((near) => {
    const far = connect(port, '127.0.0.1');
    links.push(far);
    near.on('error', () => undefined).pipe(far);
    far.on('error', () => undefined).pipe(near);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    proxy.close();
    for (const link of links) link.destroy();
  });
  return {
    port: () => (proxy.address() as AddressInfo).port,
    stall: () => links.forEach((link) => link.unpipe().pause()),
  };
}

it.each([amqp, amqp10, stomp])('leaves the backlog of a stalled $name consumer in its queue', async (via) => {
  const queue = `stalled-${via.name.replace(/\W/g, '')}`;
  const sender = await amqp.connect({ port: (listener) => server().address(listener).port });
  onTestFinished(() => sender.cut());
  await sender.channel.assertQueue(queue);
  const proxy = await proxyTo(server().address(via.listener).port);
  const client = await via.connect(proxy);
  onTestFinished(() => client.cut());
  const consumer = await client.consume(queue, { prefetch: COUNT });
  await sender.send(queue, [{ body: 'first' }]);
  expect(await consumer.take(1, 60_000)).toHaveLength(1);

  proxy.stall();
  for (let i = 0; i < COUNT; i++) await sender.send(queue, [{ body: BODY }]);
  const { inFlight } = server().broker.queueStats(channelName(`amqp.default.${queue}`))!;
  expect(inFlight).toBeLessThan(HANDED_MAX);
});
