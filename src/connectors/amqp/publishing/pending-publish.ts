import type { OutgoingMessage } from '../../../core/message.ts';
import type { RecordedPublish, Refusal } from '../../../transport/publishes/publish-ledger.ts';
import type { RefusalCause } from '../../../transport/publishes/refusal-causes.ts';
import type { AmqpChannel } from '../channel/amqp-channel.ts';
import type { PublishGroup } from '../channel/pending-publishes.ts';
import type { Queue } from '../model/types.ts';
import type { Published } from '../tracing/publish-events.ts';
import type { Content } from '../wire/frame-writer.ts';

/** A publish that waits for its outcome. */
export class PendingPublish {
  readonly channel: AmqpChannel;
  readonly recorded: RecordedPublish;
  /** Its confirm number; 0 without confirms. */
  readonly number: number;
  readonly content: Published;
  /** A publish that reached no queue cannot fail. */
  readonly queues: readonly Queue[];
  /** Set if its return waits for the end of a resource alarm. */
  returned: Content | undefined;
  /** Its copies whose queues were deleted before they were stored. */
  orphans: OutgoingMessage[] | undefined;
  /** The orphans that count as dropped, unless it finds other queues or is returned. */
  uncountedDrops = 0;
  /** If it was routed again: the queues that had stored it before. */
  reached: readonly Queue[] | undefined;
  /** Its place among its channel's publishes, once it is in a batch. */
  group: PublishGroup | undefined;
  #refusal: Refusal | undefined;
  #fullQueues = 0;

  constructor(
    { channel, recorded, number }: Pick<PendingPublish, 'channel' | 'recorded' | 'number'>,
    content: Published,
    queues: readonly Queue[],
  ) {
    this.channel = channel;
    this.recorded = recorded;
    this.number = number;
    this.content = content;
    this.queues = queues;
  }

  /** False once any of its copies has been refused. */
  get isStored(): boolean {
    return this.#refusal === undefined && this.#fullQueues === 0;
  }

  /** Notes that a queue has refused its copy. */
  noteRefusal(cause: RefusalCause): void {
    if (cause === 'queue-full') this.#fullQueues++;
    else this.#refusal ??= { cause, isAnswered: this.recorded.expectsAnswer };
  }

  /** Notes that nothing of one of its batches was stored. That ends its connection, so its client may never get an answer. */
  noteDiscard(cause: RefusalCause): void {
    this.#refusal = { cause, isAnswered: false };
  }

  /** Gives the ledger its outcome, and its channel the confirm. The caller flushes the confirms, unless this one has to wait. */
  finish(): void {
    const refusal = this.#refusal;
    if (refusal?.isAnswered !== true) {
      this.#answer();
      return;
    }
    this.recorded.whenAnswerable(refusal.cause, () => {
      this.#answer();
      this.channel.confirms?.flush();
      this.channel.host.flushSoon();
    });
  }

  #answer(): void {
    const { channel, number } = this;
    this.#recordOutcome();
    if (number > 0 && !channel.closed) channel.confirms?.resolve(number, this.isStored);
  }

  /** If only some of its queues are full, it counts as stored, because repeating it would flood the others. */
  #recordOutcome(): void {
    const { recorded, queues, orphans, reached, content } = this;
    const copies = queues.length - (orphans?.length ?? 0) - this.#fullQueues + (reached?.length ?? 0);
    const isReported = recorded.expectsAnswer || recorded.isRefusalFatal;
    if (this.#refusal !== undefined) recorded.refuse(this.#refusal);
    else if (copies > 0) recorded.accept('stored');
    else if (this.#fullQueues > 0 && !isReported) recorded.accept('overflow');
    else if (this.#fullQueues > 0)
      recorded.refuse({ cause: 'queue-full', isAnswered: recorded.expectsAnswer });
    else if (content.publish.isOverQueueLink === true)
      recorded.refuse({ cause: 'missing-target', isAnswered: false });
    else recorded.accept('unroutable');
  }
}
