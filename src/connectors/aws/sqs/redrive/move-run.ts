import { type PauseState, pauseReason } from '../../../kit/delivery/run-as-user.ts';
import { StepLoop } from '../../../kit/delivery/step-loop.ts';
import { channelName, type ChannelName } from '../../../../core/channel-name.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { Delivery } from '../../../../core/queue-types.ts';
import { need } from '../../../kit/access/declarations.ts';
import { SQS_ERRORS } from '../../shared/errors.ts';
import { groupOfChannel, queueChannel } from '../../shared/names.ts';
import { groupPlace } from '../messages/message-group-channel.ts';
import type { MoveTask, MoveTaskStatus, RunningMove } from './move-tasks.ts';
import { noRoomText, roomForMove, type TakeRoom } from '../../../kit/delivery/room.ts';
import type { QueueContext } from '../queues/queue-registry.ts';
import { requeue } from '../../../../core/lease-ends.ts';

/** Limits on the messages and body bytes moved in one step. */
const STEP_MESSAGES_MAX = 100;
const STEP_BYTES_MAX = 4 * 1024 * 1024;
/** The pause between rate-limited steps. */
const RATE_STEP_MS = 100;

const NO_QUEUE = SQS_ERRORS.queueDoesNotExist.code;
const NO_SOURCE = 'CouldNotDetermineMessageSource';

/** A running move task. It ends after moving as many messages as the queue held at the start, or all. */
export class MoveRun {
  readonly id: string;
  readonly #services: QueueContext;
  readonly #source: string;
  readonly #save: (task: MoveTask) => Promise<void>;
  readonly #pause: PauseState;
  readonly #loop: StepLoop;
  #task: MoveTask;
  #moved: number;
  /** The start of this run or the end of its last pause, from which the rate limit is measured. */
  #beganAt: number;
  #movedHere = 0;
  /** Messages that a failed step received but did not move. Their leases have no end, because one that expired would count as a delivery. */
  #held: readonly Delivery[] = [];
  #cancelled = false;
  #isPaused: boolean;

  constructor(
    services: QueueContext,
    { source, task }: RunningMove,
    pause: PauseState,
    save: (task: MoveTask) => Promise<void>,
  ) {
    this.#services = services;
    this.#source = source;
    this.#task = task;
    this.#save = save;
    this.id = task.id;
    this.#moved = task.moved;
    this.#beganAt = services.clock.now();
    this.#pause = pause;
    this.#isPaused = pause.reason !== undefined;
    const isCancelled = (): boolean => this.#cancelled;
    this.#loop = new StepLoop({
      clock: services.clock,
      // A paused task that is cancelled takes one more step, in which it ends.
      pause: {
        get reason() {
          return isCancelled() ? undefined : pause.reason;
        },
      },
      step: (stopping) => this.#advance(stopping),
      onFailure(error) {
        const { kind, message } = BrokerError.from(error);
        if (kind !== 'draining')
          services.log.warn('An SQS message move task step failed; retrying', { queue: source, message });
      },
    });
  }

  get moved(): number {
    return this.#moved;
  }

  update(): void {
    if (this.#isPaused) {
      this.#beganAt = this.#services.clock.now();
      this.#movedHere = 0;
    }
    this.#isPaused = this.#pause.reason !== undefined;
    this.#loop.update();
  }

  /** Cancels the task permanently. Returns false if it had already ended. */
  async cancel(): Promise<boolean> {
    this.#cancelled = true;
    this.#loop.update();
    await this.#loop.finished;
    return this.#task.status === 'CANCELLED';
  }

  /** Stops after the current step. The task stays RUNNING in the registry, so that it can resume. */
  async stop(): Promise<void> {
    await this.#loop.stop();
    // If this fails, the queue's broker has stopped, and its next one requeues them.
    await this.#requeue(this.#held).catch(() => undefined);
  }

  /** Runs one step. Returns whether more is left, or how long to wait for the rate limit. */
  async #advance(stopping: AbortSignal): Promise<boolean | { readonly waitMs: number }> {
    if (this.#cancelled) return this.#end('CANCELLED');
    // After a crash the count may miss the last step, so as many newer messages may move too.
    const left = this.#task.toMove - this.#moved;
    if (left <= 0) return this.#end('COMPLETED');
    const allowed = Math.min(left, this.#allowance(), STEP_MESSAGES_MAX);
    if (allowed <= 0) return { waitMs: RATE_STEP_MS };
    const step = await this.#step(allowed, stopping);
    // A right that ended during the step pauses the task, as it would have before it.
    if (typeof step === 'string') return step === this.#pause.reason || this.#end('FAILED', step);
    return step > 0 || stopping.aborted || this.#end('COMPLETED');
  }

  /** How many messages the rate limit allows now. */
  #allowance(): number {
    const { rate } = this.#task;
    if (rate === undefined) return STEP_MESSAGES_MAX;
    const elapsedMs = this.#services.clock.now() - this.#beganAt;
    return Math.floor((elapsedMs * rate) / 1000) - this.#movedHere;
  }

  /** Moves up to `max` messages. Returns the count, or the reason why the task must fail. */
  async #step(max: number, stopping: AbortSignal): Promise<number | string> {
    const { broker } = this.#services;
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
      isMove: true,
      dispatchMode: { kind: 'lease', leaseMs: 0 },
    });
    this.#held = deliveries;
    const byTarget = new Map<ChannelName, Delivery[]>();
    const rooms = new Map<ChannelName, TakeRoom>();
    const stuck: Delivery[] = [];
    let reason: string | undefined;
    for (const delivery of deliveries) {
      const target = this.#targetOf(delivery);
      if (typeof target !== 'object') {
        const queue = broker.baseOf(target);
        const takeRoom = rooms.get(queue) ?? (await roomForMove(broker, target));
        rooms.set(queue, takeRoom);
        if (takeRoom(delivery.message.body)) {
          byTarget.getOrInsert(target, []).push(delivery);
          continue;
        }
      }
      reason ??= typeof target === 'object' ? target.reason : noRoomText(target);
      stuck.push(delivery);
    }
    await this.#requeue(stuck);
    const before = this.#moved;
    if (stopping.aborted) await this.#requeue([...byTarget.values()].flat());
    else if (byTarget.size > 0) await this.#move(byTarget, deliveries.length - stuck.length);
    this.#held = [];
    return reason ?? this.#moved - before;
  }

  /** The count is saved right behind the moves, without waiting for them, because a broker that has begun to stop refuses to save it. */
  async #move(byTarget: ReadonlyMap<ChannelName, readonly Delivery[]>, count: number): Promise<void> {
    const { broker } = this.#services;
    const report = { reason: `moved by message move task ${this.id}` };
    const moves = Array.from(byTarget, async ([channel, tokens]) => {
      const { refused } = await broker.settle({
        tokens,
        settlement: { kind: 'move', channel },
        durable: true,
        report,
      });
      this.#moved += tokens.length - refused.length;
      this.#movedHere += tokens.length - refused.length;
    });
    const results = await Promise.allSettled([
      ...moves,
      this.#save({ ...this.#task, moved: this.#moved + count }),
    ]);
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  async #requeue(tokens: readonly Delivery[]): Promise<void> {
    if (tokens.length === 0) return;
    await this.#services.broker.settle({
      tokens,
      settlement: requeue('recalled'),
    });
  }

  /** The channel to move a message to. It keeps its message group in the new queue. */
  #targetOf(delivery: Delivery): ChannelName | { readonly reason: string } {
    const { broker, clients, queues } = this.#services;
    const { destination, owner } = this.#task;
    if (destination === undefined) {
      if (delivery.reRoutedFrom === '') return { reason: NO_SOURCE };
      const source = channelName(delivery.reRoutedFrom);
      if (broker.queueStats(broker.baseOf(source)) === undefined) return { reason: NO_QUEUE };
      // The rights that pause the task do not cover a queue that no longer names this dead-letter queue.
      const reason = pauseReason(clients, { owner, needs: [need('write', 'queue', broker.baseOf(source))] });
      return reason === undefined ? source : { reason };
    }
    const queue = queues.find(destination);
    if (queue === undefined) return { reason: NO_QUEUE };
    const base = broker.resolve(queue.channel);
    const group = groupOfChannel(broker.resolve(queueChannel(this.#source)), delivery.channel);
    return groupPlace(broker, base, group);
  }

  async #end(status: MoveTaskStatus, failureReason?: string): Promise<false> {
    await this.#requeue(this.#held);
    const task = { ...this.#task, status, moved: this.#moved, failureReason };
    await this.#save(task);
    this.#task = task;
    return false;
  }
}
