import { describe, expect, it } from 'vitest';
import { useServer } from '../../support/broker/server.ts';
import { HAS_TEST_API, Namespace } from './namespace.ts';

const namespace = new Namespace(
  useServer({ connectors: ['service-bus'], config: { testApi: { enable: HAS_TEST_API } } }),
);
const HOUR_MS = 3_600_000;

describe('scheduled messages', () => {
  it.each([
    ['SendDisabled', undefined],
    ['Disabled', 'MessagingEntityDisabled'],
  ])('are cancelled in a queue whose status is %s with the error %s', async (status, code) => {
    const name = await namespace.create('queue');
    const sender = namespace.client().createSender(name);
    const numbers = await sender.scheduleMessages({ body: 1 }, new Date(Date.now() + 100 * HOUR_MS));
    await namespace.api('PATCH', `resources/servicebus-queue/${name.toLowerCase()}`, { status });
    const error = await sender.cancelScheduledMessages(numbers).catch((caught: unknown) => caught);
    expect((error as { code?: string } | undefined)?.code).toBe(code);
  });

  it.runIf(HAS_TEST_API).each(['queue', 'topic'] as const)(
    'that are due at the same time keep their order in a %s',
    async (kind) => {
      const name = await namespace.create(kind);
      const subscription =
        kind === 'topic' ? await namespace.create('subscription', { topic: name }) : undefined;
      const client = namespace.client();
      const sender = client.createSender(name);
      const dueAt = new Date((await namespace.advance(1)) + HOUR_MS);
      const bodies = Array.from({ length: 200 }, (_, i) => i);
      for (const body of bodies) await sender.sendMessages({ body, scheduledEnqueueTimeUtc: dueAt });
      await namespace.advance(2 * HOUR_MS);
      const receiver =
        subscription === undefined ? client.createReceiver(name) : client.createReceiver(name, subscription);
      const received = await receiver.receiveMessages(bodies.length);
      expect(received.map(({ body }) => body)).toEqual(bodies);
      if (kind === 'queue')
        expect(new Set(received.map((one) => one.enqueuedTimeUtc?.getTime())).size).toBe(1);
    },
  );

  it.each([300_000, 2_000_000])('of %d bytes are refused with an error that is not retried', async (size) => {
    const sender = namespace.client().createSender(await namespace.create('queue'));
    await expect(sender.scheduleMessages({ body: Buffer.alloc(size) }, new Date())).rejects.toMatchObject({
      code: 'MessageSizeExceeded',
      retryable: false,
    });
  });
});
