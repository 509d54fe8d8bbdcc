import { expect, it } from 'vitest';
import { DAY, PATIENT, startKit } from './rig.ts';

const DELAYS = 'amqp.default.exchanges:delays';
const channel = 'amqp.default.later';

/** Two messages with one id wait for a queue. Each has its routing key as its body. */
async function start() {
  const mq = await startKit();
  const amqp = await mq.amqp();
  await amqp.assertExchange('later', 'x-delayed-message', { arguments: { 'x-delayed-type': 'direct' } });
  for (const key of ['lost', 'bound'])
    amqp.publish('later', key, Buffer.from(key), { messageId: 'same', headers: { 'x-delay': DAY } });
  await amqp.waitForConfirms();
  return { mq, amqp };
}

it('counts a delayed message without a queue as arrived or dropped only when it is due', async () => {
  const { mq, amqp } = await start();
  const wait = async (query: object) =>
    (await mq.post('wait', JSON.stringify({ channel, timeoutMs: 1, ...query }))).json;
  const timeout = { error: 'timeout' };
  for (const query of [{}, { channel: 'amqp.*' }, { event: 'dropped' }])
    expect.soft(await wait(query)).toMatchObject(timeout);
  await amqp.assertQueue('q');
  await amqp.bindQueue('q', 'later', 'bound');
  await mq.advance(2 * DAY);
  expect(await wait(PATIENT)).toMatchObject({ channel, body: 'bound' });
  expect(await wait({ event: 'dropped', ...PATIENT })).toMatchObject({
    channel,
    body: 'lost',
    dropReason: 'unrouted',
  });
  for (const query of [
    { count: 2 },
    { channel: 'amqp.*', event: 'acked' },
    { channel: 'amqp.*', event: 'dropped', count: 2 },
  ])
    expect(await wait(query)).toMatchObject(timeout);
});

it("treats the channel of those messages as the broker's own", async () => {
  const { mq } = await start();
  const call = async (method: string, path: string, body?: object) => {
    const content = body && { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } };
    return (await fetch(`http://127.0.0.1:${mq.ports['api']}/api/v1/${path}`, { method, ...content })).text();
  };
  expect.soft(await call('GET', 'resources?search=delays')).toContain('"resources":[]');
  for (const [one, other] of [
    [DELAYS, 'other'],
    ['another', DELAYS],
  ]) {
    expect
      .soft(await call('POST', 'resources/route', { from: one, to: other }))
      .toContain('internal to the broker');
    expect
      .soft(await call('POST', 'aliases', { alias: one, channel: other }))
      .toContain('internal to the broker');
  }
  expect(await call('DELETE', `queues/${DELAYS}?force=true`)).toContain('Cannot delete');
  expect(await call('DELETE', `resources/stray-queue/${DELAYS}`)).toContain('not-found');
  expect(await call('GET', `queues/${DELAYS}`)).toContain('"delayed":2');
});

it('refuses a configured alias of that channel', async () => {
  await expect(
    startKit({ aliases: [{ alias: 'a', channel: DELAYS }] }).then(() => 'started'),
  ).rejects.toThrow('internal to the broker');
});
