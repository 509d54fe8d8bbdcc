import { BrokerError } from '../../core/errors.ts';
import { MESSAGE_EVENT_KINDS, type MessageEventKind } from '../../core/ports/observer.ts';
import { tracesAll } from '../trace/selection.ts';
import type { Tracer } from '../trace/tracer.ts';
import type { ChannelMap } from './channel-map.ts';
import type { ChannelPattern } from './channel-pattern.ts';
import type { MessageSearch } from './message-search.ts';
import type { TracedEvent } from '../trace/store.ts';

/** These may be reported at another channel, with the wanted one as their target. */
const TARGETED: readonly MessageEventKind[] = ['dead-lettered', 'moved', 'filtered', 'dropped', 'refused'];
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
  const { event, messageId } = search.query;
  const { pattern } = search;
  const doubts = [...search.doubts];
  const needed =
    messageId !== undefined || (event !== undefined && TARGETED.includes(event))
      ? ['*']
      : pattern.realPatterns;
  if (tracer.rules.some(({ enable }) => !enable))
    doubts.push('tracing was off for a while since the last reset');
  else if (!tracer.rules.every((rule) => needed.every((one) => tracesAll(rule, one))))
    doubts.push('only some messages are traced. See TRACE_CHANNELS and TRACE_SAMPLE_RATE');
  const isSummary = (one: TracedEvent): boolean => one.event === 'refused' && one.messageId === '';
  if (event === 'refused' && tracer.store.select(isSummary, 1).length > 0)
    doubts.push('so many sends were refused that some were left out of the trace');
  const isArrival = event === undefined || event === 'published' || event === 'enqueued';
  const stored = isArrival ? untraced.find(search.isChannel) : undefined;
  if (stored !== undefined)
    doubts.push(
      `${stored} had messages before the broker started, and those are not traced. Reset the broker first`,
    );
  if ((isArrival || event === 'dropped') && hasPassedSilently(pattern, channels, tracer))
    doubts.push(
      'messages that reach an exchange from another exchange, over a bridge or as dead letters are not traced there. Name a queue that is bound to it',
    );
  return doubts;
}

/** Throws `invalid-argument` for a pattern that is another spelling of a channel. `consequence` says what it would lead to. */
export function requireOwnSpelling(
  { text, matches }: Pick<ChannelPattern, 'text' | 'matches'>,
  channels: ChannelMap,
  consequence = 'this check could only pass',
): void {
  const meant = channels.respelled(text, matches);
  if (meant.length > 0)
    throw new BrokerError(
      'invalid-argument',
      `channel: nothing is named ${text}, so ${consequence}. Did you mean ${meant.join(' or ')}?`,
    );
}

/** Why no message can match the channel and the event of a search, and where to look instead. Undefined if one can. */
export function whyImpossible(
  { pattern, query: { event } }: MessageSearch,
  channels: ChannelMap,
): string | undefined {
  const { text, matches } = pattern;
  const possible = text === '*' ? undefined : channels.possibleEvents(pattern);
  if (possible?.size === 0)
    return `${text} holds a connector's own state and has no events. Name its topic or stream.`;
  if (possible === undefined || event === undefined || possible.has(event)) return undefined;
  const [advice, others] =
    event === 'published'
      ? ['Name a topic that feeds it', channels.feedersOf(matches)]
      : ['Name a queue that it feeds', [...channels.fedBy(matches)]];
  const listed = MESSAGE_EVENT_KINDS.filter((kind) => possible.has(kind)).join(', ');
  const where = others.length === 0 ? '' : ` ${advice}: ${others.slice(0, LISTED_MAX).join(', ')}.`;
  return `${text} never has the event ${event}. Its events are: ${listed}.${where}`;
}

function hasPassedSilently(
  { address, matches }: ChannelPattern,
  channels: ChannelMap,
  tracer: Tracer,
): boolean {
  if (address.channel === '*') return false;
  // A pattern that also matches where a message began has seen it there.
  const isSeen = (name: string): boolean => address.channel.includes('*') && matches(name);
  const feeders = channels.silentFeedersOf(matches);
  if (feeders.size > 0 && hasPassedOn(tracer, (name) => feeders.has(name) && !isSeen(name))) return true;
  const routed = channels.routedBy(matches);
  const isBridged = ({ event, resource, source }: TracedEvent): boolean =>
    event === 'enqueued' &&
    source !== undefined &&
    routed.has(resource) &&
    !isSeen(resource) &&
    channels.isImplicitTopic(source);
  return routed.size > 0 && tracer.store.select(isBridged, 1).length > 0;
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
