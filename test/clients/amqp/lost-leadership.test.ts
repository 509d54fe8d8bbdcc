import { connect } from 'amqplib';
import { expect, it, onTestFinished, vi } from 'vitest';
import { BrokerError } from '../../../src/core/errors.ts';
import { Subscription } from '../../../src/core/log/subscription.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { startAmqpServer } from './amqp-server.ts';

it('an acknowledgement on a node that lost its leadership closes the connection, so that the client reconnects', async () => {
  const leadership = { held: true };
  const server = await startAmqpServer({ leadership });
  const raw = await RawAmqp.open(server.port);
  await raw.declare('q', { durable: true });
  for (const body of ['a', 'b']) raw.publish('q', body);
  for (let i = 0; i < 2; i++) await raw.get('q', false);
  leadership.held = false;
  raw.send(1, 'basic.ack', { deliveryTag: 1, multiple: false });
  expect(await raw.answer()).toMatch(/^CONN 506 .*is not the leader/);
  raw.send(0, 'connection.close-ok', {});
  expect(await raw.answer()).toBe('EOF');
  // Losing the leadership is not an error, so nothing is logged.
  expect(server.logged).toEqual([]);
  leadership.held = true;
  await server.stop();
});

it('a stream that cannot be read at the moment closes the connection instead of cancelling its consumer', async () => {
  const server = await startAmqpServer({ alone: true });
  onTestFinished(() => server.stop());
  const connection = await connect(server.url);
  const channel = await connection.createChannel();
  await channel.assertQueue('s', { arguments: { 'x-queue-type': 'stream' } });
  await channel.prefetch(1);
  const next = vi.spyOn(Subscription.prototype, 'next');
  onTestFinished(() => next.mockRestore());
  next.mockRejectedValueOnce(new BrokerError('unavailable', 'Not now'));
  const outcome = await new Promise((resolve) => {
    connection.on('error', resolve);
    channel.consume('s', resolve).catch(() => undefined);
  });
  expect(outcome).toMatchObject({ code: 506 });
});
