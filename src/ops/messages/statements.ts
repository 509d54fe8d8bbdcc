// The sentences of the dry runs that delete, redrive or move messages.
import { labelOf } from '../../connectors/kit/resources/resource-manager.ts';
import type { MessageState } from '../../core/browse-types.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { countOf, describeCounts } from '../actions/words.ts';
import type { Json } from '../api/responses/json.ts';
import { formatSpan } from '../problems/words.ts';
import type { Queue, QueueReader } from './queue-reader.ts';
import type { Results } from './selection.ts';

const STAYING: Readonly<Record<string, string>> = {
  gone: 'Consumed, requeued or removed meanwhile.',
  'in-flight': 'Held by a consumer.',
};

const PAUSED = ', which is paused';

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
      'Their consumers may still be working on them. They are not told, and their acknowledgements then fail or have no effect.',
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
  return `${nameOf(queue)}${isPaused ? PAUSED : ''}`;
}

interface PlannedMove {
  readonly from: Pick<Queue, 'resource' | 'channel'>;
  readonly to: Pick<Queue, 'resource' | 'channel'>;
  readonly count: number;
  readonly staying: { readonly ready: number; readonly delayed: number; readonly inFlight: number };
  readonly isTargetPaused: boolean;
  /** Most messages a second. */
  readonly rate: number | undefined;
  /** Such as why the move would end before all ready messages have gone. */
  readonly notes: readonly string[];
}

export function describeMove(move: PlannedMove): Json<'ActionStatement'> {
  const { from, to, isTargetPaused, count, staying, rate, notes } = move;
  const left = describeCounts({ ...staying, deadLetters: 0, records: 0, offsets: 0 });
  const pace =
    rate === undefined || count <= rate
      ? []
      : [`At that rate, it takes about ${formatSpan((1000 * count) / rate)}.`];
  return {
    dryRun: true,
    summary: `This moves ${countOf(count, 'message')} from ${nameOf(from)} to ${nameOf(to)}${isTargetPaused ? PAUSED : ''}.`,
    details: [...notes, ...(left === '' ? [] : [`${left} would stay.`]), ...pace],
  };
}

export function blockedNote(count: number): readonly string[] {
  if (count === 0) return [];
  return [
    `A move leaves the ${countOf(count, 'message')} whose group has one in flight or is locked. A redrive takes those too.`,
  ];
}
