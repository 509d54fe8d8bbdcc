import type { Subscription } from '../subscription.ts';
import type { StompSession } from '../session.ts';
import type { Frame } from '../wire/frame.ts';

/** ABORT discards the sends of a transaction, and leaves the messages that it settled unacknowledged. */
export function abort(session: StompSession, frame: Frame): void {
  const bySubscription = new Map<Subscription, number[]>();
  for (const { subscription, tags } of session.transactions.end(frame).acks) {
    const all = bySubscription.get(subscription) ?? [];
    for (const tag of tags) all.push(tag);
    bySubscription.set(subscription, all);
  }
  for (const [subscription, tags] of bySubscription) {
    if (subscription.isActive) subscription.restore(tags);
    else for (const tag of tags) session.channel.settle(tag, 'failed');
  }
}
