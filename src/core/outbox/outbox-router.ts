import type { TakeOutcome, TakeRequest } from '../browse-types.ts';
import { INTERNAL_PREFIX, type ChannelName } from '../channel-name.ts';
import type { Commit, CommitResult } from '../commit-types.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError } from '../errors.ts';
import type { LogService } from '../log/log-service.ts';
import type { AppendOptions, AppendResult } from '../log-types.ts';
import type { OutgoingMessage } from '../message.ts';
import type { PeerPartitions } from '../ports/peer-partitions.ts';
import type { Form } from '../queue/enqueue/forms.ts';
import type { SendOptions } from '../send-types.ts';
import type { QueueService } from '../queue/queue-service.ts';
import { queueIsFull } from '../queue/state/bounds.ts';
import type { SendOutcome, SettleRequest, SettleResult } from '../queue-types.ts';
import { Addresses } from './addresses.ts';
import { Intake, HIGH_WATER_MARKS } from './intake.ts';
import { Outboxes } from './outboxes.ts';
import type { RemoteMessage } from './remote-message.ts';
import type { Refusal } from './senders.ts';

/** Estimated memory of an outbox message's envelope, with names of typical length. */
const ENVELOPE_BYTES = 160;

/** No dead letter targets this name, so waiting on it waits only for those whose target is still unknown. */
const NOWHERE = INTERNAL_PREFIX as ChannelName;

/** Exchanges outbox messages between a partition and its peers. Created after the partition's recovery. */
export class OutboxRouter {
  readonly #core: CoreContext;
  readonly #queues: QueueService;
  readonly #logs: LogService;
  readonly #outboxes: Outboxes;
  readonly #addresses: Addresses;
  readonly #intake: Intake;

  constructor(
    core: CoreContext,
    peerPartitions: PeerPartitions,
    parts: { queues: QueueService; logs: LogService },
  ) {
    const { queues, logs } = parts;
    // After a loss of data, skip the outbox numbers that may have been used, because a peer drops a message whose number it
    // has seen.
    if (peerPartitions.hasLostData === true) core.queues.directory.passOverForgotten();
    const outboxes = new Outboxes(core, peerPartitions, queues.channels);
    const addresses = new Addresses(core, { peerPartitions, outboxes, logs });
    this.#core = core;
    this.#queues = queues;
    this.#logs = logs;
    this.#outboxes = outboxes;
    this.#addresses = addresses;
    this.#intake = new Intake({ core, queues, logs, addresses }, peerPartitions, outboxes);
    queues.channels.outboxPort = addresses;
  }

  /** The numbers of internal queues and logs, which the stats leave out. */
  get queues(): number {
    return this.#outboxes.size;
  }

  get logs(): number {
    return this.#logs.byName.has(HIGH_WATER_MARKS) ? 1 : 0;
  }

  get outboxMessages(): number {
    return this.#outboxes.outboxMessages;
  }

  get memoryBytes(): number {
    return this.#outboxes.outboxMessages * ENVELOPE_BYTES;
  }

  /** Called after each commit, and at the start. */
  poll(): void {
    this.#outboxes.poll();
  }

  accept(outboxMessages: Uint8Array): Promise<void> {
    return this.#intake.accept(outboxMessages);
  }

  /** See `OpenBroker.outboxesDelivered`. */
  delivered(): Promise<void> | undefined {
    const outboxes = this.#outboxes;
    const leaving = this.#queues.pendingDeadLetters.awaited(NOWHERE);
    return outboxes.delivered(leaving?.then(() => outboxes.awaited()) ?? outboxes.awaited());
  }

  async hasMessageFor(channel: ChannelName): Promise<boolean> {
    // A dead letter that has left its queue is in the outbox only once it is durable.
    const { pendingDeadLetters } = this.#queues;
    await Promise.all(
      this.#outboxes.queues.flatMap(({ groupedQueue }) => pendingDeadLetters.awaited(groupedQueue) ?? []),
    );
    return this.#outboxes.hasMessageFor(channel);
  }

  send(
    messages: readonly OutgoingMessage[],
    options: SendOptions,
    form: Form,
  ): Promise<readonly SendOutcome[]> {
    const since = this.#outboxes.written;
    const addresses = this.#addresses;
    const refusable: RemoteMessage[] = [];
    addresses.refusable = refusable;
    try {
      const stored = this.#queues.send(messages, options, form);
      const answer = this.#after(stored, since);
      // A batch that was accepted as a whole cannot be refused in part. A worker's single message can still be dead-lettered.
      const isWhole = options.allOrNothing === true;
      if (refusable.length === 0 || (isWhole && (messages.length > 1 || options.onlyAsLeader !== true)))
        return answer;
      return this.#withRefusals({ stored, answer }, refusable, options);
    } finally {
      addresses.refusable = undefined;
    }
  }

  /** Lets full and deleted queues on other partitions refuse these messages until the answer is given. */
  async #withRefusals(
    { stored, answer }: Record<'stored' | 'answer', Promise<readonly SendOutcome[]>>,
    refusable: readonly RemoteMessage[],
    { call }: SendOptions,
  ): Promise<readonly SendOutcome[]> {
    const refusals = new Map<SendOutcome, SendOutcome>();
    const refuse = (message: RemoteMessage, refusal: Refusal): void => {
      const { channel } = message;
      const error =
        refusal === 'queue-full'
          ? queueIsFull(channel)
          : new BrokerError('not-found', `Queue '${channel}' was deleted`);
      refusals.set(message, { ok: false, error });
    };
    let outcomes: readonly SendOutcome[] = [];
    const result = (): readonly SendOutcome[] => outcomes.map((outcome) => refusals.get(outcome) ?? outcome);
    // Store the changed result before the target learns of the refusal, because the target then drops the message.
    const onRefused = (): void => {
      if (call === undefined) return;
      this.#core.calls.record(this.#core.pipeline.deferred(0), call, result());
      for (const { queue } of refusable) this.#addresses.doubt(queue);
    };
    const waits = refusable.map((message) =>
      this.#outboxes.sendersOf(message.queue).wait(message.number, {
        state: message.mayBeRefused ? 'waits' : 'has-room',
        refuse: (refusal) => refuse(message, refusal),
        onRefused,
      }),
    );
    try {
      await Promise.all([stored.then((all) => (outcomes = all)), answer]);
      // The catalog shows a deletion even if the queue's partition has not answered.
      for (const message of refusable)
        if (
          !this.#outboxes.isDelivered(message.queue, message.number) &&
          this.#addresses.isDeleted(message.address)
        )
          refuse(message, 'queue-deleted');
      return result();
    } finally {
      for (const end of waits) end();
    }
  }

  append(events: readonly OutgoingMessage[], options: AppendOptions): Promise<readonly AppendResult[]> {
    const since = this.#outboxes.written;
    return this.#after(this.#logs.append(events, options), since);
  }

  /** Delays an answer until its outbox messages are delivered, so the caller sees them as on one node. */
  #after<T>(answer: Promise<T>, since: number): Promise<T> {
    const outboxes = this.#outboxes;
    if (outboxes.written === since) return answer;
    const outboxMessages = outboxes.awaited(since);
    return answer.then(async (result) => {
      await outboxes.delivered(outboxMessages);
      return result;
    });
  }

  settle(request: SettleRequest): Promise<SettleResult> {
    const { kind } = request.settlement;
    const outboxes = this.#outboxes;
    const since = outboxes.written;
    const answer = this.#queues.settle(request);
    if (request.durable !== true || kind === 'ack' || kind === 'extend') return answer;
    // Wait for the settlement first if its outbox messages may be written later: a body must be read, or a message is not
    // durable yet.
    if (!this.#queues.pendingDeadLetters.someLeaveLater && this.#core.queues.early.size === 0)
      return this.#after(answer, since);
    return answer.then((result) => this.#after(Promise.resolve(result), since));
  }

  async commit(commit: Commit): Promise<CommitResult> {
    const since = this.#outboxes.written;
    const answer = this.#queues.commits.commit(commit);
    // A dead letter enters its outbox later if its body must be read first.
    if (!this.#queues.pendingDeadLetters.someLeaveLater) return this.#after(answer, since);
    return this.#after(Promise.resolve(await answer), since);
  }

  async take(request: TakeRequest): Promise<readonly TakeOutcome[]> {
    const since = this.#outboxes.written;
    return this.#after(Promise.resolve(await this.#queues.browser.take(request)), since);
  }

  stop(): void {
    this.#outboxes.stop();
  }
}
