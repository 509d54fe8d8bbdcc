// Deletes channels under a condition that holds in the whole cluster. See docs/adr/0092.
import type { BrokerView } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { DeletionHolds } from '../../core/ports/deletion-holds.ts';
import { CONTROLLER } from '../../core/ports/peer-partitions.ts';
import { isEmptyFor, waitingIn } from '../../core/queue-state.ts';
import { notIdle } from '../../core/registry/conflicts.ts';
import type { Change, Deletion } from '../../core/registry/types.ts';
import type { CatalogAccess } from '../catalog/catalog-access.ts';

export interface PhasedDeletionParts {
  readonly access: Pick<CatalogAccess, 'catalog' | 'change'>;
  readonly broker: Pick<BrokerView, 'queueStats' | 'logStats' | 'refresh'>;
  readonly holds: DeletionHolds;
}

/** Whether the change is a deletion whose outcome depends on the messages of its channel. */
export function dependsOnMessages(change: Change): change is Deletion {
  if (change.do !== 'delete-queue' && change.do !== 'delete-log') return false;
  return isConditional(change) || (change.do === 'delete-queue' && change.isCounted === true);
}

function isConditional(change: Deletion): boolean {
  return change.ifEmpty === true || (change.do === 'delete-queue' && change.ifLastSequence !== undefined);
}

/** Closes the channels to new messages, waits for those under way, and then checks and deletes. Like `Broker.change` otherwise. */
export async function deleteInPhases(
  { access, broker, holds }: PhasedDeletionParts,
  changes: readonly Change[],
): Promise<readonly number[]> {
  const { catalog } = access;
  const partitionOf = ({ do: verb, channel }: Deletion): number =>
    catalog.find(verb === 'delete-log' ? 'log' : 'queue', channel)?.partition ?? CONTROLLER;
  // Leave out unconditional deletions of the controller's own queues. The controller counts their messages in the step that
  // deletes them.
  const deletions = changes
    .filter(dependsOnMessages)
    .filter((one) => isConditional(one) || partitionOf(one) !== CONTROLLER);
  if (deletions.length === 0) return access.change(changes);
  const conditional = deletions.filter(isConditional);
  const namesOf = (some: readonly Deletion[]): ChannelName[] =>
    some.map(({ channel }) => catalog.resolve(channel));
  const names = namesOf(deletions);
  const check = async (): Promise<void> => {
    await broker.refresh(names);
    for (const one of conditional) requireCondition(broker, one);
  };

  // Check once before closing the channels, so that a channel that is in use is never closed to new messages.
  try {
    await check();
  } catch (caught) {
    if (conditional.length > 0) throw caught;
    // Delete without a count of the messages, so that a queue can be deleted while its partition is unavailable.
    return access.change(changes);
  }
  const hold = await holds.take(names);
  try {
    if (conditional.length === 0) await holds.finishWrites(deletions.map(partitionOf));
    else if (await holds.hasMessagesOnTheirWay(namesOf(conditional)))
      throw new BrokerError('precondition', `Messages are on their way to '${names.join("', '")}'`);
    await check();
    const elsewhere = new Set<Change>(deletions.filter((one) => partitionOf(one) !== CONTROLLER));
    const counts = changes.map((one) =>
      elsewhere.has(one) && one.do === 'delete-queue' && one.isCounted === true
        ? waitingIn(broker.queueStats(one.channel))
        : undefined,
    );
    const checked = changes.map((one) =>
      dependsOnMessages(one) && elsewhere.has(one) ? { do: one.do, channel: one.channel } : one,
    );
    const results = await access.change([...checked, hold.end]).catch((caught: unknown) => {
      const isConflict = caught instanceof BrokerError && caught.errorCode === 'version-conflict';
      if (!isConflict || hold.isHeld()) throw caught;
      throw new BrokerError('unavailable', 'The check before deleting the channel took too long. Try again');
    });
    return counts.map((count, i) => count ?? results[i] ?? 0);
  } finally {
    await hold.release();
  }
}

function requireCondition(broker: PhasedDeletionParts['broker'], deletion: Deletion): void {
  const { channel, ifEmpty } = deletion;
  const stats = broker.queueStats(channel);
  const hasMessages =
    deletion.do === 'delete-log' ? (broker.logStats(channel)?.events ?? 0) > 0 : !isEmptyFor(stats, deletion);
  if (ifEmpty === true && hasMessages) throw new BrokerError('precondition', `'${channel}' is not empty`);
  const last = deletion.do === 'delete-queue' ? deletion.ifLastSequence : undefined;
  if (last !== undefined && (stats?.lastSequence ?? last) !== last) throw notIdle(channel);
}
