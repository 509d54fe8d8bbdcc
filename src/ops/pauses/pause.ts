// Pauses and resumes the deliveries of a resource, and says what that means for its messages.
import { labelOf, notRunning } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import { BrokerError } from '../../core/errors.ts';
import type { QueueSettings } from '../../core/queue-types.ts';
import { countOf, tenseOf, type Tense } from '../actions/words.ts';
import type { Json } from '../api/responses/json.ts';
import type { ResourceServiceParts } from '../resources/types.ts';
import { routingOf, ResourceView } from '../resources/view.ts';
import { formatSpan } from '../problems/words.ts';
import { canBePaused, deliveriesOf, pausedAtOf } from './paused.ts';
import type { PauseCall } from './services.ts';

export async function runPause(parts: ResourceServiceParts, call: PauseCall): Promise<Json<'PauseReport'>> {
  const { caller, key, action, dryRun } = call;
  const open: typeof parts.open = async () =>
    (await parts.open()).withReaders(({ kind }) => (kind === key.kind ? { id: key.id } : undefined));
  const view = await ResourceView.open({ ...parts, open }, caller);
  const resource = view.manager.get(view.client, key);
  if (!canBePaused(resource)) throw notPausable(view, resource, action);
  const from = deliveriesOf(resource);
  if (from !== undefined) await parts.broker.refresh([from.channel]);
  const before = pausedAtOf(parts.broker, resource);
  const pausedAt = action === 'pause' ? (before ?? parts.clock.now()) : undefined;
  const isChange = pausedAt !== before;
  const tense = tenseOf(dryRun);
  // The counts are read first, because consumers take the messages as soon as a pause ends.
  const details = isChange ? consequences(view, resource, action, tense) : [];
  await store(view, resource, { pausedAt, dryRun: dryRun || !isChange, senderId: caller.senderId });
  if (isChange && !dryRun) view.client.noteChange(`${action} ${key.kind}`, resource);
  const label = labelOf(resource);
  const verb = action === 'pause' ? tense('This pauses', 'Paused') : tense('This resumes', 'Resumed');
  const summary = isChange
    ? `${verb} the deliveries of ${label}.`
    : `The ${label} is ${action === 'pause' ? 'already' : 'not'} paused.`;
  return { dryRun, summary, details, isChange, pausedAt };
}

/** A dry run makes the same checks. */
async function store(
  { client, manager, parts }: ResourceView,
  resource: Resource,
  { pausedAt, dryRun, senderId }: { pausedAt: number | undefined; dryRun: boolean; senderId: string },
): Promise<void> {
  const from = deliveriesOf(resource);
  if (from === undefined) {
    const { readers } = manager.collection(resource.kind);
    if (readers === undefined) throw notRunning();
    return readers.setPausedAt({ client, senderId }, resource, { pausedAt, dryRun });
  }
  const { kind, channel } = from;
  client.require(kind, 'manage', resource.channel);
  if ((kind === 'log' ? parts.broker.logStats(channel) : parts.broker.queueStats(channel)) === undefined)
    throw new BrokerError(
      'precondition',
      `The ${labelOf(resource)} has no queue yet, because it has never held a message.`,
    );
  if (!dryRun) await parts.broker.change([{ do: `update-${kind}`, channel, settings: { pausedAt } }]);
}

function notPausable(view: ResourceView, resource: Resource, action: string): BrokerError {
  const hasTarget = routingOf(resource).links.some(({ relation }) => relation === 'target');
  const advice =
    resource.kind === 'route'
      ? `Set its field \`paused\` to ${String(action === 'pause')} instead.`
      : resource.flow !== undefined
        ? 'Pause its source instead.'
        : hasTarget
          ? 'It holds no messages. Pause the queue to which it delivers.'
          : resource.partitions !== undefined
            ? 'Pause its consumer groups.'
            : view.subscriberKindsOf(resource.kind).length > 0
              ? 'Pause its subscriptions or queues.'
              : 'Only queues, streams, subscriptions and consumer groups have deliveries.';
  return new BrokerError('invalid-argument', `Cannot ${action} ${labelOf(resource)}. ${advice}`);
}

function consequences(
  view: ResourceView,
  resource: Resource,
  action: PauseCall['action'],
  tense: Tense,
): string[] {
  const from = deliveriesOf(resource);
  const queue = from?.kind === 'queue' ? view.parts.broker.queueStats(from.channel) : undefined;
  if (action === 'resume') {
    const waiting = queue?.ready ?? 0;
    if (from === undefined) return ['Its members get their partitions with their next heartbeats.'];
    return waiting === 0
      ? []
      : [
          `${countOf(waiting, 'message')} ${tense('would be', waiting === 1 ? 'is' : 'are')} free to be delivered.`,
        ];
  }
  const goesOn = 'Sends go on, and clients stay connected.';
  if (from === undefined)
    return [
      'Its members give up their partitions with their next heartbeats, and may finish the records that they have fetched.',
      "The topics' retention still deletes old records.",
      goesOn,
    ];
  if (queue === undefined) return ['Its retention still deletes old events.', goesOn];
  const held = `${countOf(queue.inFlight, 'message')} in flight can still be acknowledged or returned.`;
  return [...limitsOf(queue.settings), ...(queue.inFlight > 0 ? [held] : []), goesOn];
}

/** The settings by which a paused queue loses or refuses messages. */
function limitsOf({
  messageTtlMs,
  retentionMs,
  maxLength,
  maxLengthBytes,
  overflow,
}: QueueSettings): string[] {
  const lives = [messageTtlMs, retentionMs].filter((ms) => ms !== 0);
  const lifeMs = Math.min(...lives);
  const expiry =
    lifeMs < 1000
      ? 'Its messages expire almost at once, so every new message will.'
      : `Its messages still expire after ${formatSpan(lifeMs)}.`;
  const atLimit = overflow === 'drop-head' ? 'drops its oldest messages' : 'refuses new messages';
  return [
    lives.length > 0 ? expiry : 'A message with a time to live of its own still expires.',
    ...(maxLength !== 0 || maxLengthBytes !== 0 ? [`At its length limit, it ${atLimit}.`] : []),
  ];
}
