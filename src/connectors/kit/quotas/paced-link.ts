import { realTime, type Clock, type Timer } from '../../../base/clock.ts';
import type { IncomingHandler, IncomingLink } from '../../../transport/amqp10/dialect.ts';
import type { Quota } from './quota.ts';

/** Credit cannot be taken back, so a link gets that of a tenth of a second, and at most this much. */
const CREDIT_MAX = 32;

/** The same handler of an AMQP 1.0 link, except that the link gets no new credit while its user is over the quota. */
export function pacedLink(
  link: IncomingLink,
  { quota, clock }: { readonly quota: Quota | undefined; readonly clock: Clock },
  handler: IncomingHandler,
): IncomingHandler {
  if (quota?.hasRate !== true) return handler;
  const window = Math.min(handler.window ?? Infinity, CREDIT_MAX, Math.ceil(quota.messagesPerSecond / 10));
  let timer: Timer | undefined;
  link.onEnd(() => timer?.cancel());
  const windowAfter = (waitMs: number): number => {
    timer?.cancel();
    if (waitMs === 0) return window;
    timer = realTime(clock).after(waitMs, () => link.setWindow(window));
    return 0;
  };
  return {
    ...handler,
    window: windowAfter(quota.charge({ messages: 0, bytes: 0 })),
    message(delivery) {
      link.setWindow(windowAfter(quota.charge({ messages: 1, bytes: delivery.payload.length })));
      return handler.message(delivery);
    },
  };
}
