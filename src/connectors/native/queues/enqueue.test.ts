import { expect, it } from 'vitest';
import { WITHOUT_RULES } from '../../../core/access/authority.ts';
import { BrokerError } from '../../../core/errors.ts';
import { sendQueueMessage } from '../operations/send-queue-message.ts';
import type { NativeService } from '../service.ts';
import { QueueMessage } from '../wire/messages.ts';
import { sendQueueMessages } from './enqueue.ts';

/** A broker that refuses each message with this error. */
function refusing(error: BrokerError): NativeService {
  const send = (messages: readonly unknown[]) => Promise.resolve(messages.map(() => ({ ok: false, error })));
  return {
    broker: { send },
    client: WITHOUT_RULES,
    requireQueueName: () => undefined,
    events: { isObserved: false },
    counters: { requests_refused: 0, messages_sent: 0 },
  } as never;
}

const message = () =>
  QueueMessage.decode(QueueMessage.encode({ clientId: 'c', channel: 'q', body: Buffer.from('x') }));

it('a transient error fails a single send, so that clients retry, and is a result in a batch', async () => {
  for (const kind of ['unavailable', 'draining'] as const) {
    const service = refusing(new BrokerError(kind, 'not now'));
    await expect(sendQueueMessage(service, message())).rejects.toMatchObject({ kind });
    const results = await sendQueueMessages(service, [message(), message()]);
    expect(results.map(({ isError }) => isError)).toEqual([true, true]);
  }
});

it('a permanent error is reported in the response', async () => {
  const service = refusing(new BrokerError('precondition', 'the queue is full'));
  expect(await sendQueueMessage(service, message())).toMatchObject({
    isError: true,
    error: 'the queue is full',
  });
});
