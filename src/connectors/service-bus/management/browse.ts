import type { BrowsedMessage, MessageRange } from '../../../core/browse-types.ts';
import { sessionChannel } from '../../kit/session-groups.ts';
import type { Endpoint } from '../links/endpoint.ts';

const PAGE = { messagesMax: 1_000, bytesMax: 1024 * 1024 } as const;

/** Up to `max` messages of the endpoint's queue, or of one of its sessions, in sequence order. */
export async function* browse(
  { client, channel: queue, isDeadLetterQueue }: Endpoint,
  sessionId: string | undefined,
  range: MessageRange,
  max: number,
): AsyncGenerator<BrowsedMessage> {
  if (isDeadLetterQueue) await client.broker.pendingDeadLetters(queue);
  const channel = sessionId === undefined ? queue : sessionChannel(queue, sessionId);
  for (let left = max, after: number | undefined = range.after; left > 0 && after !== undefined;) {
    const select: MessageRange = { ...range, after };
    const page = await client.broker.browse({
      channel,
      select,
      max: Math.min(left, PAGE.messagesMax),
      maxBytes: PAGE.bytesMax,
    });
    yield* page.messages;
    left -= page.messages.length;
    after = page.last;
  }
}
