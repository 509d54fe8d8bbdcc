import { within } from '../../../../base/within.js';
import { channelName } from '../../../../core/channel-name.js';
import type { ChannelName } from '../../../../core/channel-name.js';
import { BrokerError } from '../../../../core/errors.js';
import type { Delivery } from '../../../../core/queue-types.js';
import { need } from '../../../kit/access/declarations.js';
import { MandateWatch, pauseReason } from '../../../kit/delivery/mandate.js';
import { SQS_ERRORS } from '../../shared/errors.js';
import { groupOfChannel, queueChannel } from '../../shared/names.js';
import { groupPlace } from '../messages/message-group-channel.js';
import { moveMandate } from './move-mandate.js';
import type { MoveTask, MoveTasksOptions, MoveTaskStatus } from './move-tasks.js';
import { noRoomText, roomForMove } from '../../../kit/delivery/room.js';

/** Limits on the messages and body bytes moved in one step. */
const STEP_MESSAGES_MAX = 100;
const STEP_BYTES_MAX = 4 * 1024 * 1024;
/** The lease on a step's messages, far longer than a step takes. */
const LEASE_MS = 60_000;
/** The pause between rate-limited steps, and the pause before a failed step is retried. */
const RATE_STEP_MS = 100;
const RETRY_MS = 1_000;
/** How often the count of moved messages is saved. */
const SAVE_MS = 1_000;

const NO_QUEUE = SQS_ERRORS.queueDoesNotExist.code;
const NO_SOURCE = 'CouldNotDetermineMessageSource';

interface Ending {
  readonly status: MoveTaskStatus;
  readonly reason?: string;
}

/** A running move task. It ends after moving as many messages as the queue held at the start, or all. */
export class MoveRun {
  readonly id: string;
  /** Resolves when the task has stopped. Never rejects. */
  readonly finished: Promise<void>;
  readonly #options: MoveTasksOptions;
  readonly #source: string;
  readonly #save: (task: MoveTask) => Promise<void>;
  readonly #mandate: MandateWatch;
  #task: MoveTask;
  #moved: number;
  /** The start of this run or the end of its last pause, from which the rate limit is measured. */
  #beganAt: number;
  #movedHere = 0;
  #savedAt: number;
  /** Messages that a failed step received but did not move. */
  #held: readonly Delivery[] = [];
  #cancelled = false;
  #interrupted = false;
  #wake: (() => void) | undefined;

  constructor(
    options: MoveTasksOptions,
    source: string,
    task: MoveTask,
    save: (task: MoveTask) => Promise<void>,
  ) {
    this.#options = options;
    this.#source = source;
    this.#task = task;
    this.#save = save;
    this.id = task.id;
    this.#moved = task.moved;
    this.#beganAt = options.clock.now();
    this.#savedAt = this.#beganAt;
    this.#mandate = new MandateWatch(options, {
      label: `move task of SQS queue ${source}`,
      mandate: () => moveMandate(options.broker.registry, source, task),
      onChange: () => this.#wake?.(),
    });
    this.finished = this.#run().finally(this.#mandate.close);
  }

  get moved(): number {
    return this.#moved;
  }

  get isInterrupted(): boolean {
    return this.#interrupted;
  }

  /** Cancels the task permanently. Returns false if it had already ended. */
  async cancel(): Promise<boolean> {
    this.#cancelled = true;
    this.#wake?.();
    await this.finished;
    return this.#task.status === 'CANCELLED';
  }

  /** Stops this run but leaves the task RUNNING in the registry, so that it can resume. */
  async interrupt(): Promise<void> {
    this.#interrupted = true;
    this.#wake?.();
    await this.finished;
  }

  async #run(): Promise<void> {
    const { log } = this.#options;
    // After a crash the count misses the moves since the last save, so as many newer messages may move too.
    let left = this.#task.toMove - this.#moved;
    while (!this.#interrupted) {
      try {
        const end = await this.#advance(left);
        if (typeof end === 'object') {
          await this.#end(end.status, end.reason);
          return;
        }
        left -= end;
      } catch (error) {
        const { kind, message } = BrokerError.from(error);
        if (kind === 'draining') return;
        log.warn('An SQS message move task step failed; retrying', { queue: this.#source, message });
        await this.#pause(RETRY_MS);
      }
    }
  }

  /** Runs one step or pause, moving at most `left` messages. Returns the count, or how the task ends. */
  async #advance(left: number): Promise<number | Ending> {
    if (this.#cancelled) return { status: 'CANCELLED' };
    if (left <= 0) return { status: 'COMPLETED' };
    // Other queues may have become origins.
    if (this.#task.owner !== undefined) this.#mandate.check();
    // A task whose queue was deleted goes on to fail.
    if (this.#mandate.reason !== undefined && this.#options.queues.find(this.#source) !== undefined) {
      await this.#pause(RETRY_MS);
      this.#beganAt = this.#options.clock.now();
      this.#movedHere = 0;
      return 0;
    }
    const allowed = Math.min(left, this.#allowance(), STEP_MESSAGES_MAX);
    if (allowed <= 0) {
      await this.#pause(RATE_STEP_MS);
      return 0;
    }
    const before = this.#moved;
    const step = await this.#step(allowed);
    // A right that ended during the step pauses the task, as it would have before it.
    if (typeof step === 'string' && step === this.#mandate.reason) return this.#moved - before;
    if (typeof step === 'string') return { status: 'FAILED', reason: step };
    if (step === 0) return { status: 'COMPLETED' };
    await this.#saveFigure();
    return step;
  }

  /** How many messages the rate limit allows now. */
  #allowance(): number {
    const { rate } = this.#task;
    if (rate === undefined) return STEP_MESSAGES_MAX;
    const elapsedMs = this.#options.clock.now() - this.#beganAt;
    return Math.floor((elapsedMs * rate) / 1000) - this.#movedHere;
  }

  /** Moves up to `max` messages. Returns the count, or the reason why the task must fail. */
  async #step(max: number): Promise<number | string> {
    const { broker } = this.#options;
    const channel = queueChannel(this.#source);
    if (broker.queueStats(channel) === undefined) return NO_QUEUE;
    // Requeue a failed step's messages, or the queue would look empty after a failover and end the task.
    await this.#requeue(this.#held);
    const deliveries = await broker.receive({
      channel,
      max,
      maxBytes: STEP_BYTES_MAX,
      waitMs: 0,
      isIntermediary: true,
      dispatchMode: { kind: 'lease', leaseMs: LEASE_MS },
    });
    this.#held = deliveries;
    const byTarget = new Map<ChannelName, Delivery[]>();
    const stuck: Delivery[] = [];
    let reason: string | undefined;
    for (const delivery of deliveries) {
      const target = this.#targetOf(delivery);
      if (typeof target !== 'object') {
        const list = byTarget.get(target);
        if (list === undefined) byTarget.set(target, [delivery]);
        else list.push(delivery);
      } else {
        reason ??= target.reason;
        stuck.push(delivery);
      }
    }
    await this.#requeue(stuck);
    let moved = 0;
    for (const [target, wanted] of byTarget) {
      const takeRoom = await roomForMove(broker, target);
      const tokens = wanted.filter(({ message }) => takeRoom(message.body));
      if (tokens.length < wanted.length) {
        reason ??= noRoomText(target);
        await this.#requeue(wanted.slice(tokens.length));
      }
      const settlement = { kind: 'move', channel: target } as const;
      const report = { reason: `moved by message move task ${this.id}` };
      const { refused } = await broker.settle({ tokens, settlement, durable: true, report });
      const count = tokens.length - refused.length;
      moved += count;
      this.#moved += count;
      this.#movedHere += count;
    }
    this.#held = [];
    return reason ?? moved;
  }

  async #requeue(tokens: readonly Delivery[]): Promise<void> {
    if (tokens.length === 0) return;
    await this.#options.broker.settle({
      tokens,
      settlement: { kind: 'nack', to: 'origin', uncounted: true },
    });
  }

  /** The channel to move a message to. It keeps its message group in the new queue. */
  #targetOf(delivery: Delivery): ChannelName | { readonly reason: string } {
    const { broker, clients, queues } = this.#options;
    const { destination, owner } = this.#task;
    if (destination === undefined) {
      if (delivery.reRoutedFrom === '') return { reason: NO_SOURCE };
      const source = channelName(delivery.reRoutedFrom);
      if (broker.queueStats(broker.baseOf(source)) === undefined) return { reason: NO_QUEUE };
      // The mandate does not cover a queue that no longer names this dead-letter queue.
      const reason = pauseReason(clients, { owner, needs: [need('write', 'queue', broker.baseOf(source))] });
      return reason === undefined ? source : { reason };
    }
    const queue = queues.find(destination);
    if (queue === undefined) return { reason: NO_QUEUE };
    const base = broker.resolve(queue.channel);
    const group = groupOfChannel(broker.resolve(queueChannel(this.#source)), delivery.channel);
    return groupPlace(broker, base, group);
  }

  async #saveFigure(): Promise<void> {
    const now = this.#options.clock.now();
    if (now - this.#savedAt < SAVE_MS) return;
    this.#savedAt = now;
    this.#task = { ...this.#task, moved: this.#moved };
    await this.#save(this.#task);
  }

  async #end(status: MoveTaskStatus, failureReason?: string): Promise<void> {
    const task = { ...this.#task, status, moved: this.#moved, failureReason };
    await this.#save(task);
    this.#task = task;
  }

  /** Waits for `ms`, or until the task is cancelled or interrupted. */
  async #pause(ms: number): Promise<void> {
    if (this.#cancelled || this.#interrupted) return;
    await within(this.#options.clock, ms, new Promise<void>((resolve) => (this.#wake = resolve)));
    this.#wake = undefined;
  }
}
