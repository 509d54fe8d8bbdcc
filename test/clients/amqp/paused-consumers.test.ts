import { connect, type ConsumeMessage } from 'amqplib';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { QueueService } from '../../../src/core/queue/queue-service.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { startAmqpServer } from './amqp-server.ts';

it('cancels a consumer whose queue was deleted while a shared prefetch paused it', async () => {
  const server = await startAmqpServer();
  onTestFinished(() => server.stop());
  const connection = await connect(server.url);
  const channel = await connection.createChannel();
  await channel.prefetch(1, true);
  const seen: (ConsumeMessage | null)[] = [];
  for (const queue of ['kept', 'deleted']) {
    await channel.assertQueue(queue);
    await channel.consume(queue, (message) => seen.push(message));
  }
  const bodies = () => seen.map((message) => message?.content.toString() ?? 'cancelled').sort();
  for (const body of ['a', 'b']) channel.sendToQueue('kept', Buffer.from(body));
  await expect.poll(bodies).toEqual(['a']);
  await channel.deleteQueue('deleted');
  channel.ack(seen[0]!);
  await expect.poll(bodies).toEqual(['a', 'b', 'cancelled']);
  await connection.close();
});

describe.each(['exclusive', 'single active'])('a paused %s consumer', (kind) => {
  const PAUSES = {
    'a shared prefetch': (raw: RawAmqp, isPaused: boolean) =>
      raw.send(1, 'basic.qos', { prefetchSize: 0, prefetchCount: isPaused ? 1 : 0, global: true }),
    'channel.flow': (raw: RawAmqp, isPaused: boolean) => raw.send(1, 'channel.flow', { active: !isPaused }),
  };

  it.each(Object.entries(PAUSES))('is not offered a message again and again during %s', async (_, pause) => {
    const server = await startAmqpServer({ config: { maxUnacked: 100 } });
    onTestFinished(() => server.stop());
    const connection = await connect(server.url);
    const channel = await connection.createConfirmChannel();
    const exclusive = kind === 'exclusive';
    await channel.assertQueue('q', { arguments: { 'x-single-active-consumer': !exclusive } });
    const raw = await RawAmqp.open(server.port);
    await raw.consume('q', 'first', { exclusive });
    if (!exclusive) await channel.consume('q', () => undefined);
    channel.sendToQueue('q', Buffer.from('one'));
    expect(await raw.answer()).toContain('one');
    pause(raw, true);
    expect(await raw.answer()).toContain('-ok');

    const settle = vi.spyOn(QueueService.prototype, 'settle');
    onTestFinished(() => settle.mockRestore());
    channel.sendToQueue('q', Buffer.from('two'));
    await channel.waitForConfirms();
    await expect.poll(async () => (await channel.checkQueue('q')).messageCount).toBe(1);
    const attempts = settle.mock.calls.flatMap(([{ tokens }]) => tokens.map(({ attempt }) => attempt));
    expect(attempts.filter((attempt) => attempt > 1)).toEqual([]);

    pause(raw, false);
    expect([await raw.answer(), await raw.answer()].join()).toContain('two');
    await raw.close();
    await connection.close();
  });
});
