import type { ChannelName } from '../../../core/channel-name.js';
import type { OutgoingMessage } from '../../../core/message.js';
import { hasLengthLimit, roomIn } from '../../../core/queue-state.js';
import type { Queue } from '../model/types.js';
import { ReplyError } from '../wire/reply.js';
import type { Nodes } from './nodes.js';
import type { QueueLease, UncommittedPublish, Commits } from '../topology/sharing.js';
import { BrokerError } from '../../../core/errors.js';

/** A transaction is one entry in the partition of its acknowledgements. Its messages for other partitions go through that one's outbox. */
export class Transactions implements Commits {
  readonly #nodes: Nodes;

  constructor(nodes: Nodes) {
    this.#nodes = nodes;
  }

  get needsValidAcks(): boolean {
    return this.#nodes.isShared;
  }

  isInDoubt(error: BrokerError): boolean {
    return this.#nodes.isShared && error.errorCode !== 'not-admitted';
  }

  /** The failure of another node closes only the channel, so that the connection keeps its other consumers. */
  errorFor(caught: unknown, outcome: string): unknown {
    if (!this.#nodes.isShared || !(caught instanceof BrokerError)) return caught;
    if (caught.kind !== 'unavailable' && caught.kind !== 'draining') return caught;
    return new ReplyError(caught.kind === 'draining' ? 320 : 406, `${outcome}: ${caught.message}`, {
      cause: caught,
    });
  }

  prepare(acks: readonly QueueLease[], publishes: readonly UncommittedPublish[]): Promise<void> | undefined {
    return this.#nodes.isShared ? this.#prepare(acks, publishes) : undefined;
  }

  /** It waits for a leader here, because a commit cannot be repeated. */
  async #prepare(acks: readonly QueueLease[], publishes: readonly UncommittedPublish[]): Promise<void> {
    const { context, placement } = this.#nodes;
    const { broker } = context;
    // Aliases are left out: their deliveries may be acknowledged after the commit, in another partition.
    const [first, ...others] = [...new Set(acks.map(({ queue }) => queue))].filter(
      ({ channel }) => broker.resolve(channel) === channel,
    );
    const partitionOf = ({ channel }: Queue): number => placement.partitionOf({ queue: channel });
    const apart = first && others.find((one) => partitionOf(one) !== partitionOf(first));
    if (first !== undefined && apart !== undefined) {
      const setting = 'CONNECTORS_AMQP_SPREAD_VHOSTS';
      throw new ReplyError(
        406,
        `a transaction cannot acknowledge messages of queues '${first.name}' and '${apart.name}', which are in different partitions; commit them separately, or see ${setting}`,
        { setting },
      );
    }
    const messages = publishes.flatMap((one) => one.messages);
    const counted = [...new Set(messages.map(({ channel }) => channel))].filter(
      (channel) => acks.length === 0 || hasLengthLimit(broker, channel),
    );
    await this.#nodes.retryOnFailover(async () => broker.refresh(counted));
    const partitions = new Set(
      [...acks, ...messages].map(({ channel }) => placement.partitionOf({ queue: channel })),
    );
    if (partitions.size > 1) this.#requireRoom(messages);
    if (acks.length === 0) return;
    const { refused } = await this.#nodes.retryOnFailover(() =>
      broker.settle({ tokens: acks, settlement: { kind: 'extend', leaseMs: 0 } }),
    );
    if (refused.length > 0)
      throw new ReplyError(
        406,
        'the transaction was rolled back: a message that it acknowledges was requeued by a failover, or removed',
      );
  }

  /** Checked beforehand, because a queue takes a committed message from an outbox even if it is full. */
  #requireRoom(messages: readonly OutgoingMessage[]): void {
    const rooms = new Map<ChannelName, ReturnType<typeof roomIn>>();
    for (const { channel, body } of messages) {
      if (!rooms.has(channel)) rooms.set(channel, roomIn(this.#nodes.context.broker, channel));
      const room = rooms.get(channel);
      if (room?.dropsOldest === false && !room.take(body.length))
        throw new ReplyError(406, 'partial tx completion');
    }
  }
}
