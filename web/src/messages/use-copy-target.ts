import { resourcePath } from '../api/client.ts';
import type { ChannelDescription } from '../api/gen/responses.ts';
import type { ResourceDetail } from '../api/types.ts';
import { useApi } from '../lib/use-api.ts';

/** Where a copy of a queue's message is sent: to the queue, or to its topic if it takes messages only from there. */
export function useCopyTarget(channel: string): ResourceDetail | undefined {
  const behind = useApi<ChannelDescription>(`channels/${encodeURIComponent(channel)}`, 0).data?.resources;
  // The first is the one whose protocol shows the messages, if aliases give the queue several.
  const key = behind?.find(({ role }) => role === 'queue');
  const queue = useApi<ResourceDetail>(key && resourcePath(key), 0).data;
  const takesMessages = (one: ResourceDetail | undefined): boolean =>
    one?.actions.includes('publish') === true;
  const source = takesMessages(queue)
    ? undefined
    : queue?.links.find(({ relation }) => relation === 'source');
  const topic = useApi<ResourceDetail>(source && resourcePath(source), 0).data;
  return [queue, topic].find(takesMessages);
}
