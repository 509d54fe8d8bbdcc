// The sentences of the dry runs that delete, redrive or move messages.
import { labelOf } from '../../connectors/kit/resources/resource-manager.ts';
import type { MessageState } from '../../core/browse-types.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { countOf, describeCounts } from '../actions/words.ts';
import type { Json } from '../api/responses/json.ts';
import type { Queue, QueueReader } from './queue-reader.ts';
import type { Results } from './selection.ts';

const STAYING: Readonly<Record<string, string>> = {
  gone: 'Consumed, requeued or removed meanwhile.',
  'in-flight': 'Held by a consumer.',
};

function nameOf({ resource, channel }: Pick<Queue, 'resource' | 'channel'>): string {
  return resource === undefined ? `'${channel}'` : labelOf(resource);
}

export function describeSelection(
  reader: QueueReader,
  { done, results, cursor, examined = 0, total = 0 }: Results,
  { verb, state }: { readonly verb: 'deletes' | 'redrives'; readonly state: MessageState },
): Json<'ActionStatement'> {
  const details: string[] = [];
  if (cursor !== undefined)
    details.push(
      `Only the first ${examined} of ${countOf(total, 'message')} were examined. The action goes on through the rest.`,
    );
  if (state === 'in-flight' && done > 0)
    details.push(
      'Their consumers may still be working on them. They are not told, and their acknowledgements then have no effect.',
    );
  for (const [to, all] of Map.groupBy(results, (one) => (one.status === 'redriven' ? one.to : undefined)))
    if (to !== undefined)
      details.push(`${countOf(all.length, 'message')} would go to ${targetOf(reader, to)}.`);
  for (const [why, all] of Map.groupBy(results, ({ error, status }) => error ?? STAYING[status]))
    if (why !== undefined) details.push(`${countOf(all.length, 'message')} would be skipped. ${why}`);
  const count = `${cursor === undefined ? '' : 'at least '}${countOf(done, 'message')}`;
  return { dryRun: true, summary: `This ${verb} ${count} from ${nameOf(reader.queue)}.`, details };
}

function targetOf(reader: QueueReader, channel: ChannelName): string {
  const queue = reader.queueNamed(channel);
  const isPaused = queue.broker.queueStats(queue.channel)?.settings.pausedAt !== undefined;
  return `${nameOf(queue)}${isPaused ? ', which is paused' : ''}`;
}

export interface PlannedMove {
  readonly from: Pick<Queue, 'resource' | 'channel'>;
  readonly to: Pick<Queue, 'resource' | 'channel'>;
  readonly count: number;
  readonly staying: { readonly ready: number; readonly delayed: number; readonly inFlight: number };
  /** Why the move would end before all ready messages have gone. */
  readonly obstacle: string | undefined;
}

export function describeMove({ from, to, count, staying, obstacle }: PlannedMove): Json<'ActionStatement'> {
  const left = describeCounts({ ...staying, deadLetters: 0, records: 0, offsets: 0 });
  return {
    dryRun: true,
    summary: `This moves ${countOf(count, 'message')} from ${nameOf(from)} to ${nameOf(to)}.`,
    details: [...(obstacle === undefined ? [] : [obstacle]), ...(left === '' ? [] : [`${left} would stay.`])],
  };
}
