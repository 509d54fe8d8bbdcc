import { BrokerError } from '../../core/errors.js';
import type { MessageEventKind } from '../../core/ports/observer.js';
import { tracesAll } from '../trace/selection.js';
import type { Tracer } from '../trace/tracer.js';
import type { ChannelMap } from './channel-map.js';
import type { MessageSearch } from './message-search.js';
import type { MessageQuery } from './requests.js';

/** These may be reported at another channel, with the wanted one as their target. */
const TARGETED: readonly MessageEventKind[] = ['dead-lettered', 'moved', 'filtered', 'dropped'];
/** These happen only in queues, and at endpoints. */
const CONSUMING: readonly MessageEventKind[] = [
  'enqueued',
  'delivered',
  'acked',
  'nacked',
  'lease-expired',
  'expired',
  'purged',
];
/** Channels that an error lists. */
const LISTED_MAX = 5;

/** Why a message may have matched although a search has not found it, as sentence fragments. Empty when that is certain. */
export function doubtsAbout(
  search: MessageSearch,
  {
    tracer,
    channels,
    untraced,
  }: { readonly tracer: Tracer; readonly channels: ChannelMap; readonly untraced: readonly string[] },
): readonly string[] {
  const { channel = '*', event, messageId } = search.query;
  const doubts = [...search.doubts];
  const needed = messageId !== undefined || (event !== undefined && TARGETED.includes(event)) ? '*' : channel;
  if (tracer.rules.some(({ enable }) => !enable))
    doubts.push('tracing was off for a while since the last reset');
  else if (!tracer.rules.every((rule) => tracesAll(rule, needed)))
    doubts.push('only some messages are traced. See TRACE_CHANNELS and TRACE_SAMPLE_RATE');
  const isArrival = event === undefined || event === 'published' || event === 'enqueued';
  const stored = isArrival ? untraced.find(search.isChannel) : undefined;
  if (stored !== undefined)
    doubts.push(
      `${stored} had messages before the broker started, and those are not traced. Reset the broker first`,
    );
  const feeders = isArrival ? channels.silentFeedersOf(channel) : new Set();
  if (feeders.size > 0 && hasPassedOn(tracer, (name) => feeders.has(name)))
    doubts.push(
      'messages that reach an exchange from another exchange or as dead letters are not traced there. Name a queue that is bound to it',
    );
  return doubts;
}

/** Throws `invalid-argument` for a channel and event that no message can match, so that an assertion on them could only pass. */
export function requireObservable({ channel, event }: Partial<MessageQuery>, channels: ChannelMap): void {
  if (channel === undefined) return;
  const meant = channels.withPrefix(channel);
  if (meant.length > 0)
    throw new BrokerError(
      'invalid-argument',
      `channel: nothing is named ${channel}, so this check could only pass. Did you mean ${meant.join(' or ')}?`,
    );
  if (event === undefined || !CONSUMING.includes(event) || !channels.onlyForwards(channel)) return;
  const fed = [...channels.fedBy((name) => name === channel)].slice(0, LISTED_MAX).join(', ');
  throw new BrokerError(
    'invalid-argument',
    `event: no message is ever ${event} at ${channel}, so this check could only pass. Name a queue that it feeds: ${fed}.`,
  );
}

function hasPassedOn({ store }: Tracer, isFeeder: (name: string) => boolean): boolean {
  // Whatever passes through an exchange ends in a queue or is dropped, and that event names where it began.
  const passing = store.select(
    ({ event, resource, source }) =>
      (event === 'enqueued' && source !== undefined && isFeeder(source)) ||
      ((event === 'dropped' || event === 'dead-lettered') && isFeeder(source ?? resource)),
    1,
  );
  return (
    passing.length > 0 || store.forgottenIndex.includes(isFeeder, ['published', 'dropped', 'dead-lettered'])
  );
}
