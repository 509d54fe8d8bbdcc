import { StompError } from '../errors.ts';
import { isDurable } from '../queue-headers.ts';
import { subscriptionName } from '../subscription.ts';
import type { StompSession } from '../session.ts';
import type { Frame } from '../wire/frame.ts';

/** UNSUBSCRIBE ends a subscription. With `durable:true`, it also deletes the queue of a subscription to a topic. */
export async function unsubscribe(session: StompSession, frame: Frame): Promise<void> {
  const { tag, description } = subscriptionName(frame);
  const subscription = session.subscriptions.get(tag);
  if (subscription === undefined) {
    const detail = `UNSUBSCRIBE must refer to an existing subscription.\nSubscription to "${description}" not found.\n`;
    throw new StompError('No subscription found', detail);
  }
  // The requeue follows in the same tick, so that the queue's next consumer gets these messages first.
  const { model } = session.channel;
  model.consumers.get(tag)?.end();
  session.forget(subscription);
  model.host.flushSettlements();
  await session.channel.call('basic.cancel', { consumerTag: tag, nowait: false });
  const { kind, queue } = subscription.options;
  if (kind === 'topic' && isDurable(frame.headers)) await session.deleteQueue(queue);
}
