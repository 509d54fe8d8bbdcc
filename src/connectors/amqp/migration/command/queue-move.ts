import { setTimeout } from 'node:timers/promises';
import type { Channel, Message, Replies } from 'amqplib';
import { MIGRATION_LIMITS } from '../limits.ts';
import type { QueueName, Requests, TakenMessage } from '../steps.ts';
import { consumeBatch, encodeMessage, getBatch, inRequests, nextBatchSize } from './batches.ts';
import { encodeCaught, isDiscarded } from './caught-messages.ts';
import type { DeliveryGuard } from './delivery-guard.ts';
import { Move, type Endpoints } from './move.ts';
import type { ConsumerWatch } from './consumer-watch.ts';

/** Messages that have been taken and are not stored yet. They are never requeued, which would use up their deliveries. */
interface Held {
  readonly channel: Channel;
  readonly messages: Set<Message>;
  readonly encode: (message: Message) => TakenMessage;
}

/** A consumer that comes during a batch gets the messages first. */
const LAST_IN_LINE = { 'x-priority': -1_000_000 };

interface From {
  readonly queue: string;
  readonly isAutoDelete: boolean;
  /** Set for a quorum queue. */
  readonly guard?: DeliveryGuard | undefined;
  readonly consumers?: ConsumerWatch;
}

/** Takes only what Polymq has room for, and acknowledges it when Polymq has stored it. */
export class QueueMove extends Move {
  readonly #from: From;
  #held: Held | undefined;
  /** The request whose answer did not come: how many messages it had, and the queue's position before it. */
  #unanswered: { readonly count: number; readonly position: number } | undefined;
  #interruption: Requests['store']['interruption'];
  /** Until then, a quorum queue may count a consumer of the command, which it does for as long as that has unacknowledged messages. */
  #ownConsumerUntil = 0;
  #breaksAtCount = 0;
  #breaks = -1;
  /** Possible repeats that Polymq has not been told of. */
  #repeats = 0;
  /** Whether the queue may begin with a batch that it has got back. */
  #mayHaveReturns = false;

  constructor(endpoints: Endpoints, target: QueueName, from: From) {
    super(endpoints, target, from.consumers);
    this.#from = from;
  }

  protected async moveBatch(): Promise<string | undefined> {
    if (this.#held !== undefined && !this.link.isOpen(this.#held.channel))
      await this.#storeOrphans(this.#held);
    const counts = await this.#count();
    const caught = (await this.#from.guard?.countCaught()) ?? 0;
    this.ready = (counts?.messageCount ?? 0) + caught + (this.#held?.messages.size ?? 0);
    this.backlog ??= this.ready;
    if (this.#held === undefined && !(await this.#mayTake(counts?.consumerCount ?? 0))) return undefined;
    if (this.ready === 0) return undefined;
    if (this.detour !== undefined) return this.refusal;
    const { room, position, refusal } = await this.endpoints.call('room', this.target);
    if (refusal !== undefined) return refusal;
    this.#review(position);
    this.#held ??= await this.#takeCaught(caught, room);
    if (this.ready <= 0) return undefined;
    const danger = this.#held === undefined ? await this.#from.guard?.whyUnsafe() : undefined;
    if (danger !== undefined) return danger;
    this.#held ??= await this.#take(room);
    return this.#held && this.#store(this.#held, position);
  }

  /** Lets go of what it holds, when its queue in RabbitMQ has been deleted. */
  discard(): void {
    if (this.#held !== undefined && this.link.isOpen(this.#held.channel))
      void this.#held.channel.close().catch(() => undefined);
  }

  /** The safeguard stays while messages are held, because they go back when the command ends. */
  async cleanUp(): Promise<void> {
    if (this.#held === undefined) await this.#from.guard?.remove();
  }

  async #count(): Promise<Replies.AssertQueue | undefined> {
    for (let poll = 1; ; poll++) {
      const counts = await this.link.useIfFound((channel) => channel.checkQueue(this.#from.queue));
      // RabbitMQ also takes a moment to forget the consumer of a broken connection.
      if (this.#breaksAtCount !== this.link.breaks || this.#held !== undefined) this.#expectOwnConsumer();
      this.#breaksAtCount = this.link.breaks;
      const all = counts?.consumerCount ?? 0;
      const isHolding = this.#held !== undefined;
      // A consumer that was seen before is more likely to have stayed than the command's.
      const mayBeOwn = isHolding || all > (this.consumers?.inRabbitMq ?? 0);
      if (all === 0 && !isHolding) this.#ownConsumerUntil = 0;
      const own = mayBeOwn && this.endpoints.clock.now() < this.#ownConsumerUntil ? Math.min(all, 1) : 0;
      this.consumers?.seeConsumers(all - own);
      if (all !== 1 || own === 0 || isHolding || poll >= MIGRATION_LIMITS.settlePolls) return counts;
      await setTimeout(MIGRATION_LIMITS.settlePollMs);
    }
  }

  #expectOwnConsumer(): void {
    if (this.#from.guard !== undefined)
      this.#ownConsumerUntil = this.endpoints.clock.now() + MIGRATION_LIMITS.statisticsMs;
  }

  async #mayTake(consumerCount: number): Promise<boolean> {
    if (this.consumers?.whyWaiting() === undefined) return consumerCount === 0;
    await this.#from.guard?.uninstall();
    if (consumerCount > 0) this.rest();
    return false;
  }

  /** Stores messages whose channel has closed. RabbitMQ normally delivers them again, but its crash can lose those that were transient or on their last delivery. */
  async #storeOrphans(held: Held): Promise<void> {
    const { position, refusal } = await this.endpoints.call('room', this.target);
    this.#review(position);
    if (refusal === undefined) await this.#store(held, position);
    this.#held = undefined;
    this.#breaks = -1;
  }

  #review(position: number): void {
    if (this.#breaks !== this.link.breaks) {
      this.#interruption = 'new';
      this.#mayHaveReturns = position > 0;
    }
    this.#breaks = this.link.breaks;
    if (this.#unanswered !== undefined && this.#held !== undefined)
      this.#repeats += Math.min(this.#unanswered.count, Math.max(position - this.#unanswered.position, 0));
    this.#unanswered = undefined;
  }

  async #take(room: number): Promise<Held | undefined> {
    const { queue, isAutoDelete, guard } = this.#from;
    // A consumer may have come while Polymq was asked for room.
    const { messageCount = 0, consumerCount = 0 } = (await this.#count()) ?? {};
    if (messageCount === 0 || consumerCount > 0) return undefined;
    const most = Math.min(room, messageCount, guard === undefined ? this.batchSize : this.#quorumBatchSize());
    const channel = await this.link.borrow();
    const taken = await (isAutoDelete ? getBatch : consumeBatch)(channel, {
      queue,
      most,
      arguments: LAST_IN_LINE,
    });
    this.#mayHaveReturns &&= taken.at(-1)?.fields.redelivered !== false;
    this.#expectOwnConsumer();
    this.batchSize = nextBatchSize(this.batchSize, taken);
    if (taken.length > 0) return { channel, messages: new Set(taken), encode: encodeMessage };
    this.link.release(channel);
    return undefined;
  }

  /** A quorum queue puts what it gets back behind what it got back earlier. So a returned batch keeps its order only if it is taken whole. */
  #quorumBatchSize(): number {
    const { quorumBatch } = MIGRATION_LIMITS;
    return this.#mayHaveReturns ? quorumBatch : Math.min(this.batchSize, quorumBatch);
  }

  /** The catch queue has `count` messages, which were at the head of the queue. */
  async #takeCaught(count: number, room: number): Promise<Held | undefined> {
    const queue = this.#from.guard?.name;
    for (let left = count; queue !== undefined && left > 0;) {
      const most = Math.min(left, room, MIGRATION_LIMITS.quorumBatch);
      const channel = await this.link.borrow();
      const taken = await consumeBatch(channel, { queue, most });
      const messages = new Set(taken);
      for (const message of taken.filter(isDiscarded)) {
        channel.ack(message);
        messages.delete(message);
        this.ready--;
      }
      if (messages.size > 0) return { channel, messages, encode: encodeCaught };
      this.link.release(channel);
      left -= most;
    }
    return undefined;
  }

  async #store(held: Held, position: number): Promise<string | undefined> {
    const { call, source } = this.endpoints;
    if (this.#repeats > 0) await call('repeats', { source, add: this.#repeats, isLast: false });
    this.#repeats = 0;
    let refusal: string | undefined;
    for (const messages of inRequests([...held.messages])) {
      this.#unanswered = { count: messages.length, position };
      const interruption = this.#interruption;
      const answer = await call('store', {
        ...this.target,
        messages: messages.map(held.encode),
        refusal,
        interruption,
      });
      this.#unanswered = undefined;
      if (answer.stored > 0) this.#interruption = interruption && answer.repeats ? 'earlier' : undefined;
      this.moved += answer.stored;
      refusal = answer.refusal;
      if (answer.rescuedTo !== undefined)
        this.detour = `refused messages had no delivery left in RabbitMQ, and are in Polymq's queue '${answer.rescuedTo}'. Bring them back with \`polymq move\``;
      for (const [index, message] of messages.entries()) {
        if (index >= answer.stored && answer.rescued?.includes(index) !== true) continue;
        if (this.link.isOpen(held.channel)) held.channel.ack(message);
        held.messages.delete(message);
        this.ready--;
      }
    }
    if (!this.link.isOpen(held.channel)) this.#breaks = -1;
    if (held.messages.size === 0) {
      this.#held = undefined;
      this.#expectOwnConsumer();
      this.link.release(held.channel);
    }
    return refusal;
  }
}
