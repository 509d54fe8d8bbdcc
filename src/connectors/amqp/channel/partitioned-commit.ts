// In a cluster, a transaction is one entry in the partition of its acknowledgements. Its other messages go through that one's outbox.
import type { BrokerView } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError, isOutage } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import { hasLengthLimit, roomIn } from '../../../core/queue-state.ts';
import { ReplyError } from '../wire/reply.ts';
import type { Unacked } from './unacked.ts';
import type { ChannelHost } from './host.ts';

const ROLLED_BACK = 'the transaction was rolled back';
const NOT_HELD = `${ROLLED_BACK}: a message that it acknowledges was requeued by a failover, or removed`;

/** Rejects with 406 for a transaction that could take effect only in part. */
export async function requireAtomic(
  { broker, placement }: ChannelHost,
  acks: readonly Unacked[],
  messages: readonly OutgoingMessage[],
): Promise<void> {
  const partitionOf = ({ channel }: { readonly channel: ChannelName }): number =>
    placement.partitionOf({ queue: channel });
  // Aliases are left out: their deliveries may be acknowledged after the commit, in another partition.
  const queues = [...new Set(acks.map(({ queue }) => queue))];
  const [first, ...others] = queues.filter(({ channel }) => broker.resolve(channel) === channel);
  const apart = first && others.find((one) => partitionOf(one) !== partitionOf(first));
  if (first !== undefined && apart !== undefined) {
    const setting = 'CONNECTORS_AMQP_SPREAD_VHOSTS';
    throw new ReplyError(
      406,
      `a transaction cannot acknowledge messages of queues '${first.name}' and '${apart.name}', which are in different partitions; commit them separately, or see ${setting}`,
      { setting },
    );
  }
  if (new Set([...queues, ...messages].map(partitionOf)).size > 1) await requireRoom(broker, messages);
  // A send checks the acknowledgements of its own entry. Any others would be applied one by one.
  if (messages.length === 0 ? acks.length <= 1 : new Set(queues.map(partitionOf)).size <= 1) return;
  const { refused } = await broker.settle({ tokens: acks, settlement: { kind: 'extend', leaseMs: 0 } });
  if (refused.length > 0) throw new ReplyError(406, NOT_HELD);
}

/** Checked beforehand, because a queue takes a committed message from an outbox even if it is full. */
async function requireRoom(broker: BrokerView, messages: readonly OutgoingMessage[]): Promise<void> {
  const limited = [...new Set(messages.map(({ channel }) => channel))].filter((one) =>
    hasLengthLimit(broker, one),
  );
  await broker.refresh(limited, { waitsForLeader: true, skipsWrites: true });
  const rooms = new Map(limited.map((channel) => [channel, roomIn(broker, channel)]));
  for (const { channel, body } of messages) {
    const room = rooms.get(channel);
    if (room?.dropsOldest === false && !room.take(body.length))
      throw new ReplyError(406, 'partial tx completion');
  }
}

/** The failure of another node closes only the channel, so that the connection keeps its other consumers. */
export function commitErrorOf(cause: unknown, wasSent: boolean): unknown {
  if (!(cause instanceof BrokerError)) return cause;
  if (cause.kind === 'lease-lost') return new ReplyError(406, NOT_HELD, { cause });
  if (!isOutage(cause)) return cause;
  const isStopping = cause.kind === 'draining';
  const isUnknown = wasSent && (isStopping || cause.errorCode === 'outcome-unknown');
  const outcome = isUnknown ? 'the outcome of the transaction is unknown' : ROLLED_BACK;
  return new ReplyError(isStopping ? 320 : 406, `${outcome}: ${cause.message}`, { cause });
}
