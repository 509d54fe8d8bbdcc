import { BrokerError } from '../../../core/errors.ts';
import { isEmpty } from '../../../core/queue-state.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { QueueStats } from '../../../core/queue-stats-types.ts';
import { subscriptionsOf, type Entity } from './entity.ts';

/** An entity's messages as Azure counts them. */
export interface MessageCounts {
  /** Includes locked and deferred messages. */
  readonly active: number;
  readonly scheduled: number;
  readonly deadLetters: number;
  /** Messages that wait to be forwarded, or to be copied to a topic's subscriptions. */
  readonly transfers: number;
  readonly transferDeadLetters: number;
  readonly total: number;
  /** A topic's size includes the messages of its subscriptions. */
  readonly bytes: number;
}

const lengthOf = (stats: QueueStats | undefined): number =>
  stats === undefined ? 0 : stats.ready + stats.delayed + stats.inFlight;

export function scheduledIn(stats: QueueStats | undefined): number {
  return stats === undefined ? 0 : stats.delayed - (stats.parked ?? 0) - (stats.heldDeadLetters ?? 0);
}

export async function countMessages(broker: Broker, entity: Entity): Promise<MessageCounts> {
  const isTopic = entity.kind === 'topic';
  const channels = [entity, ...(isTopic ? subscriptionsOf(broker.registry, entity) : [])].flatMap((one) =>
    one.kind === 'topic' ? [one.channel] : [one.channel, one.deadLetters, one.transferDeadLetters],
  );
  await broker.refresh(channels);
  const all = channels.map((channel) => broker.queueStats(channel));
  const [own, deadLetters, transferDeadLetters] = isTopic ? all.slice(0, 1) : all;
  const scheduled = scheduledIn(own);
  const waiting = lengthOf(own) - scheduled;
  const isPassedOn = isTopic || entity.settings.forwardTo !== '';
  return {
    active: isPassedOn ? 0 : waiting,
    scheduled,
    deadLetters: lengthOf(deadLetters),
    transfers: isPassedOn ? waiting : 0,
    transferDeadLetters: lengthOf(transferDeadLetters),
    total: lengthOf(own) + lengthOf(deadLetters) + lengthOf(transferDeadLetters),
    bytes: all.reduce((sum, stats) => sum + (stats?.bytes ?? 0), 0),
  };
}

/** Throws `precondition` if one of the entities has a message or a dead letter. */
export async function requireEmpty(broker: Broker, entities: readonly Entity[]): Promise<void> {
  const channels = entities.flatMap((one) => [one.channel, one.deadLetters, one.transferDeadLetters]);
  await broker.refresh(channels);
  const filled = channels.find((channel) => !isEmpty(broker.queueStats(channel)));
  if (filled !== undefined) throw new BrokerError('precondition', `Queue '${filled}' is not empty`);
}
