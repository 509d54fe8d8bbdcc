import { once } from 'node:events';
import { connect } from 'node:http2';
import { expect, it, onTestFinished } from 'vitest';
import { startKit } from './rig.ts';

const field = (number: number, value: string | Buffer): Buffer =>
  Buffer.concat([Buffer.of((number << 3) | 2, value.length), Buffer.from(value)]);

function frame(...fields: Buffer[]): Buffer {
  const message = Buffer.concat(fields);
  return Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message]);
}

// One connection carries both calls, so the client sees the order in which the broker wrote.
it.each([
  ['StreamingPull', Buffer.of(5 << 3, 60)],
  ['Pull', Buffer.of(3 << 3, 1)],
])('Pub/Sub answers a publish before %s delivers its message', async (method, limit) => {
  const pubSub = { topics: ['news'], subscriptions: [{ name: 'reader', topic: 'news' }] };
  const mq = await startKit({ connectors: { pubSub } });
  const session = connect(`http://127.0.0.1:${mq.ports['gcp']}`);
  onTestFinished(() => session.destroy());
  const call = (path: string) =>
    session.request({
      ':method': 'POST',
      ':path': `/google.pubsub.v1.${path}`,
      'content-type': 'application/grpc',
    });
  const order: string[] = [];
  const pull = call(`Subscriber/${method}`).on('data', (bytes: Buffer) => {
    if (bytes.includes('hello')) order.push('delivery');
  });
  pull.write(frame(field(1, 'projects/p/subscriptions/reader'), limit));
  if (method === 'Pull') pull.end();
  await mq.waitForConsumer({ channel: 'gcp.sub.reader' });
  const publish = call('Publisher/Publish').on('response', () => order.push('answer'));
  publish.end(frame(field(1, 'projects/p/topics/news'), field(2, field(1, 'hello'))));
  await once(publish.resume(), 'end');
  await expect.poll(() => order).toHaveLength(2);
  expect(order).toEqual(['answer', 'delivery']);
});
