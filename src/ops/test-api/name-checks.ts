// Refuses the checks and faults whose channel leaves them without effect.
import { BrokerError } from '../../core/errors.ts';
import type { FaultInput } from '../../core/ports/faults.ts';
import { ARRIVAL_EVENTS } from '../trace/arrivals.ts';
import type { TracedEvent, TraceStore } from '../trace/store.ts';
import type { ChannelMap } from './channel-map.ts';
import type { ChannelPattern } from './channel-pattern.ts';
import { FAULT_TARGETS, targetsNeededBy } from './possible-faults.ts';

/** Channels that an error lists. */
const LISTED_MAX = 5;

export interface NameParts {
  readonly channels: ChannelMap;
  readonly store: TraceStore;
}

/** `needsReceiver`: a topic that nobody has to create counts only if something subscribes to it. */
export function requireKnown(
  pattern: ChannelPattern,
  { channels, store }: NameParts,
  needsReceiver = false,
): void {
  const { text, matches } = pattern;
  const implicit = channels.implicitTopicOf(pattern);
  if (implicit === undefined ? channels.has(pattern) : !needsReceiver || implicit.hasSubscribers) return;
  const showsUse = ({ event, resource, source = resource }: TracedEvent): boolean =>
    implicit === undefined
      ? event !== 'refused' && matches(resource)
      : event === 'enqueued' && matches(source);
  const hasHadMessages =
    store.forgottenIndex.includes(matches, ARRIVAL_EVENTS) || store.select(showsUse, 1).length > 0;
  if (hasHadMessages) return;
  const problem =
    implicit === undefined
      ? unknown(pattern, channels, 'this check finds nothing')
      : `Nothing subscribes to ${text}, so no message can arrive there. To check that none is sent, give the event published.`;
  throw new BrokerError('invalid-argument', problem);
}

export function requireApplicable(fault: FaultInput, pattern: ChannelPattern, channels: ChannelMap): void {
  const problem = whyInapplicable(fault, pattern, channels);
  if (problem !== undefined) throw new BrokerError('invalid-argument', problem);
}

function whyInapplicable(
  fault: FaultInput,
  pattern: ChannelPattern,
  channels: ChannelMap,
): string | undefined {
  const { kind, operation } = fault;
  const { text, address, matches } = pattern;
  if (address.part !== undefined)
    return `A fault cannot select messages by their ${address.part.property}, so one on ${text} never applies. Name all of ${address.channel}.`;
  if (!channels.has(pattern) && channels.implicitTopicOf(pattern) === undefined)
    return unknown(pattern, channels, 'this fault cannot apply');
  const possible = channels.faultTargetsOf(pattern);
  if (possible === undefined) return undefined;
  const ways = targetsNeededBy(fault);
  const lacking = ways.flatMap((needed) => needed.find((one) => !possible.has(one)) ?? []);
  if (lacking.length < ways.length) return undefined;
  const others = operation === 'send' ? channels.feedersOf(matches) : [...channels.fedBy(matches)];
  const why = lacking.map((one) => FAULT_TARGETS[one]).join(', and ');
  const advice = others.length === 0 ? '' : ` Did you mean ${others.slice(0, LISTED_MAX).join(' or ')}?`;
  return `The fault ${kind} never applies to ${text}, because ${why}.${advice}`;
}

function unknown(
  { text, address, matches }: ChannelPattern,
  channels: ChannelMap,
  consequence: string,
): string {
  const meant = channels.suggestionFor(address.channel, matches);
  const advice = meant === undefined ? 'Declare or create it first.' : `Did you mean ${meant}?`;
  return `Nothing is named ${text}, so ${consequence}. ${advice}`;
}
