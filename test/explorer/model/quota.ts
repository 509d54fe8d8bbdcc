/*
 * A storage quota, as docs/reference/quota-details.md describes it. The stored size of a message is not documented, so the model knows only bounds. Large
 * messages in native queues fill the quota, and all other messages together are too few and too small to make a difference.
 */
import { toBytes, type Resource } from '../script.ts';
import { isCapped, QUOTA } from './capped.ts';
import { assume } from './copy.ts';
import { kindName, type Model } from './model.ts';

/** With its attributes, envelopes and framing, in both a Pub/Sub topic and its subscription. */
const SMALL_MESSAGE_BYTES_MAX = 4096;

/** At `twice`, the quota also stops the moves within it. */
export type Fill = 'room' | 'full' | 'twice';

export const fillAt = (bytes: number): Fill =>
  bytes < QUOTA.bytes ? 'room' : bytes < 2 * QUOTA.bytes ? 'full' : 'twice';

export function fillOf(model: Model): Fill {
  const least = model
    .all('native-queue')
    .filter(isCapped)
    .flatMap((queue) => model.copies(queue))
    .reduce((sum, { body }) => sum + toBytes(body).length, 0);
  const most = least + model.cappedStores * SMALL_MESSAGE_BYTES_MAX;
  assume(fillAt(least) === fillAt(most), 'small messages do not decide about the quota');
  return fillAt(least);
}

/** Whether a message for this resource would be stored under the quota. A route's backlog counts for its source. */
function reachesQuota(self: Resource, model: Model): boolean {
  if (model.kind(self.name).role !== 'topic') return isCapped(self);
  assume(!isCapped(self), 'the quota covers what stores messages');
  return model.all().some((one) => {
    if (one.from !== self.name || kindName(one.name) === 'route') return false;
    const isReached = reachesQuota(model.kind(one.name).role === 'link' ? model.get(one.to) : one, model);
    assume(!isReached || !(one.filter ?? one.key ?? self.type), 'every message reaches the capped queue');
    return isReached;
  });
}

export function isRefusedByQuota(target: Resource, model: Model): boolean {
  return model.cappedStores > 0 && fillOf(model) !== 'room' && reachesQuota(target, model);
}

/** Whether messages wait in their source. `mayExceed` is for the moves that go on up to twice the limit. */
export function waitsForQuota(target: Resource, mayExceed: boolean, model: Model): boolean {
  return isRefusedByQuota(target, model) && (!mayExceed || fillOf(model) === 'twice');
}
