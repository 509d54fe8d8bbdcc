import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { Ack, PositionMove, SendOptions, SendOutcome } from '../../../core/queue-types.ts';

/** What a move removes: deliveries of a queue, or events of logs by advancing a position. All are in one partition. */
export interface MoveSource {
  readonly deliveries?: readonly Ack[] | undefined;
  /** Only with `whenFull: 'wait'`. */
  readonly positions?: readonly PositionMove[] | undefined;
}

export interface Move
  extends MoveSource, Pick<SendOptions, 'createMissing' | 'quotas' | 'isMove' | 'isShared'> {
  readonly sends: readonly OutgoingMessage[];
  readonly appends?: readonly OutgoingMessage[] | undefined;
  /**
   * What a queue at its length limit does. `overflow`: what it does for a client, so it refuses its message or drops its oldest.
   * `wait`: the move rejects with `no-room` and changes nothing, unless the queue is in `mayDrop`.
   */
  readonly whenFull: 'overflow' | 'wait';
  readonly mayDrop?: readonly ChannelName[] | undefined;
  /** If a queue refuses its message or is missing. `keep`: nothing is stored or removed. `skip`: the rest of the move takes place. */
  readonly whenRefused: 'keep' | 'skip';
  /** A client asked for it, so it may come from any node. A worker must lead the source, where a target's refusal can still reach it. */
  readonly isForClient?: boolean;
}

/**
 * Stores messages and removes their source in one journal entry, exactly once: if a lease has ended or a position has moved, it rejects with
 * `lease-lost` and stores nothing. With `overflow`, a worker's move rejects with `unavailable` unless this node leads the source. Returns the outcomes
 * of `sends`. This is the one way to replace messages by their copies.
 */
export function move(broker: Pick<Broker, 'send'>, order: Move): Promise<readonly SendOutcome[]> {
  const {
    sends,
    deliveries = [],
    positions = [],
    appends = [],
    whenFull,
    whenRefused,
    mayDrop,
    isForClient = false,
    ...rest
  } = order;
  const options = { ...rest, acks: deliveries, append: appends, allOrNothing: whenRefused === 'keep' };
  if (whenFull === 'overflow')
    return broker.send(sends, {
      ...options,
      together: true,
      needsValidAcks: true,
      onlyAsLeader: !isForClient,
    });
  const reports = deliveries.map(({ report }) => report);
  return broker.send(sends, { ...options, transfer: { positions, reports, ...(mayDrop && { mayDrop }) } });
}

/** Throws the first refusal. */
export function requireStored(outcomes: readonly SendOutcome[]): void {
  for (const outcome of outcomes) if (!outcome.ok) throw outcome.error;
}
