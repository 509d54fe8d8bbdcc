import * as v from 'valibot';
import { globMatcher } from '../../../base/glob.ts';
import { MESSAGE_STATES } from '../../../core/browse-types.ts';
import { inPath } from '../client/api-client.ts';
import { searchQueue } from './queue-search.ts';
import type { ToolContext } from './tool.ts';
import { tracePath } from './trace-path.ts';

/** Of the traced messages with matching content, one poll reads the journeys of the newest ones. */
const JOURNEYS_MAX = 10;

export interface Conditions {
  readonly channel?: string | undefined;
  readonly text?: string | undefined;
  readonly attributes?: Readonly<Record<string, string>> | undefined;
  readonly messageId?: string | undefined;
  readonly event?: string | undefined;
}

/** A way to look for a message without the test API. */
interface Poll {
  /** Tells the caller what it can miss. */
  readonly note: string;
  readonly find: () => Promise<object | undefined>;
}

const traceSettings = v.object({ enable: v.boolean(), content: v.optional(v.boolean(), false) });
const channelAnswer = v.object({ isQueue: v.boolean(), resources: v.array(v.unknown()) });
const searchAnswer = v.object({ messages: v.array(v.object({ messageId: v.string() })) });
const journeyAnswer = v.object({
  events: v.array(v.looseObject({ event: v.string(), resource: v.string(), source: v.optional(v.string()) })),
});

/** The polls that can check all of these conditions. There may be none. */
export async function pollsFor(conditions: Conditions, context: ToolContext): Promise<readonly Poll[]> {
  const polls = await Promise.all([queuePoll(conditions, context), tracePoll(conditions, context)]);
  return polls.filter((poll) => poll !== undefined);
}

async function queuePoll(conditions: Conditions, context: ToolContext): Promise<Poll | undefined> {
  const { channel, text, attributes, messageId, event } = conditions;
  if (channel === undefined || channel.includes('*') || (messageId ?? event) !== undefined) return undefined;
  const { isQueue, resources } = await context.api.get(channelAnswer, `channels/${inPath(channel)}`, context);
  // A name that stands for nothing is searched anyway, because the broker's error suggests the nearest one.
  if (!isQueue && resources.length > 0) return undefined;
  // A search that has not reached the end of a long queue continues at the next poll.
  const cursors = new Map<string, string | undefined>();
  return {
    note: 'The queue was polled, as search_messages does. That misses a message which was consumed in between.',
    async find() {
      for (const state of MESSAGE_STATES) {
        const search = {
          queue: channel,
          filter: { text, attributes },
          state,
          cursor: cursors.get(state),
          max: 1,
        };
        const { messages, cursor } = await searchQueue(context, search);
        if (messages.length > 0) return messages[0];
        cursors.set(state, cursor);
      }
      return undefined;
    },
  };
}

async function tracePoll(conditions: Conditions, { api, signal }: ToolContext): Promise<Poll | undefined> {
  const { channel, text, attributes = {}, messageId, event } = conditions;
  const isByContent = text !== undefined || Object.keys(attributes).length > 0;
  // The trace is asked either for an id or for content.
  if (isByContent === (messageId !== undefined)) return undefined;
  const { enable, content } = await api.get(traceSettings, 'trace/settings', { signal });
  if (!enable || (isByContent && !content)) return undefined;
  const isAt = globMatcher(channel ?? '*');
  const candidates = async (): Promise<readonly { readonly messageId: string }[]> => {
    if (messageId !== undefined) return [{ messageId }];
    return (
      await api.get(searchAnswer, tracePath({ text, attributes, channel, max: JOURNEYS_MAX }), { signal })
    ).messages;
  };
  return {
    note: `The trace was polled. That misses a message which is not traced, or not among the ${JOURNEYS_MAX} newest with such content.`,
    async find() {
      for (const candidate of await candidates()) {
        const { events } = await api.get(journeyAnswer, tracePath(candidate), { signal });
        // A message has arrived when it is in a queue, or has gone from a topic to one.
        const found = events.find((one) =>
          event === undefined
            ? one.event === 'enqueued' && [one.resource, one.source ?? one.resource].some(isAt)
            : one.event === event && isAt(one.resource),
        );
        if (found !== undefined) return found;
      }
      return undefined;
    },
  };
}
