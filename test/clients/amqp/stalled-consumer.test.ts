import { connect } from 'amqplib';
import { expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { STALLED_AFTER_MS } from '../../../src/core/queue/state/pauses.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { startAmqpServer } from './amqp-server.ts';

const TTL_MS = 200;

/** A queue with a consumer that has stopped reading its socket. */
async function besideStalledConsumer(queueArguments: object, noAck: boolean) {
  const clock = new ManualClock();
  const server = await startAmqpServer({ clock });
  onTestFinished(() => server.stop());
  const connection = await connect(server.url);
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue('dead');
  await channel.assertQueue('q', {
    deadLetterExchange: '',
    deadLetterRoutingKey: 'dead',
    arguments: queueArguments,
  });
  const stalled = await RawAmqp.open(server.port);
  onTestFinished(async () => {
    stalled.socket.destroy();
    await connection.close();
  });
  await stalled.consume('q', 'stalled', { noAck });
  stalled.socket.pause();
  const count = async (queue: string) => (await channel.checkQueue(queue)).messageCount;
  const send = (body: Buffer) => {
    channel.sendToQueue('q', body);
    return channel.waitForConfirms();
  };
  // Several waiting messages show that the kernel's buffers are full, and not only the window of one turn.
  while ((await count('q')) < 20) await send(Buffer.alloc(65_536));
  return { clock, channel, count, send };
}

it.each([true, false])('expires messages on time beside a stalled consumer (noAck: %s)', async (noAck) => {
  const { clock, channel, count, send } = await besideStalledConsumer({ 'x-message-ttl': TTL_MS }, noAck);
  await send(Buffer.from('price'));
  clock.advance(TTL_MS);
  await expect.poll(() => count('dead')).toBeGreaterThan(0);
  expect(await channel.get('q')).toBe(false);
});

it.each([
  [{ 'x-message-ttl': 0 }, 0],
  [{ 'x-max-length': 3 }, 3],
])('applies %o once a consumer has stalled', async (queueArguments, kept) => {
  const { clock, count, send } = await besideStalledConsumer(queueArguments, true);
  clock.advance(STALLED_AFTER_MS);
  await expect.poll(() => count('q')).toBeLessThanOrEqual(kept);
  for (let i = 0; i < 5; i++) await send(Buffer.from('price'));
  expect(await count('q')).toBe(kept);
});
