import { realTime, type Clock, type Timer } from '../../base/clock.ts';
import { HELD_MESSAGE_BYTES, type Holder } from '../../base/memory/holder.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { PublishLedger } from './publish-ledger.ts';

export const ROOM_WAIT_LIMITS = {
  /** How long a client's publish waits. That doubles each time that it has passed, so a relay also gets through a quota that frees slowly. */
  firstMs: 60_000,
  /** It is less than AMQP's default consumer timeout. */
  longestMs: 960_000,
  /** How long it waits if it holds up an acknowledgement that would make room. */
  inTheWayMs: 1000,
  checkMs: 50,
  /** If more publishes wait than this, the wait ends. */
  publishesMax: 10_000,
  bytesMax: 16 * 1024 * 1024,
} as const;

/** Why the broker has no room for a publish. */
export interface ReachedLimit {
  isOver(): boolean;
  /** Whether removing a message from this queue helps to end it. */
  isEasedBy(queue: ChannelName): boolean;
  /** Tells the operator that a publish waits for its end. A problem lasts as long as that is repeated. */
  report(): void;
}

/** Undefined if the publish may go on, which includes one that will be refused for another reason. */
export type FindLimit = () => ReachedLimit | undefined;

export interface WaitingPublish {
  /** The memory that its content holds. */
  readonly bytes: number;
  readonly findLimit: FindLimit;
  /** Publishes it as if it had arrived now, which refuses it if there is still no room. It must not throw. */
  run(): void;
}

/**
 * Lets the publishes of a client that holds messages wait for room, in their order (ADR-0100). A refusal would requeue those messages,
 * because no later publish can be trusted to be a retry. A relay that retries would then repeat them until there is room.
 */
export class RoomWait {
  readonly #ledger: PublishLedger;
  readonly #clock: Clock;
  readonly #memory: Holder;
  readonly #line: WaitingPublish[] = [];
  #bytes = 0;
  #limitMs: number = ROOM_WAIT_LIMITS.firstMs;
  /** When the first publish of the line began to wait. */
  #since: number | undefined;
  /** The limit that has outlasted a wait. Until there is room again nothing waits, so a client that gives up on its messages waits only once. */
  #lasting: ReachedLimit | undefined;
  #timer: Timer | undefined;
  #isRunning = false;
  #isEnding = false;

  constructor(ledger: PublishLedger, clock: Clock, memory: Holder) {
    this.#ledger = ledger;
    this.#clock = realTime(clock);
    this.#memory = memory;
  }

  get isWaiting(): boolean {
    return this.#line.length > 0;
  }

  /** Whether a publish that arrives now must be passed to `add`. */
  mustWait(findLimit: FindLimit): boolean {
    return this.isWaiting || this.#reachedLimitOf(findLimit) !== undefined;
  }

  add(publish: WaitingPublish): void {
    this.#line.push(publish);
    this.#bytes += publish.bytes;
    this.#memory.charge('unsettled', publish.bytes + HELD_MESSAGE_BYTES);
    if (this.#timer === undefined || this.#isOverfull()) this.#runWhatMayGo();
  }

  /** Runs all waiting publishes now. It is for a close, and for a command that cannot run before they have their outcomes. */
  end(): void {
    if (this.#line.length === 0) return;
    this.#isEnding = true;
    this.#runWhatMayGo();
  }

  #reachedLimitOf(findLimit: FindLimit): ReachedLimit | undefined {
    if (this.#lasting?.isOver() === false) return undefined;
    this.#lasting = undefined;
    const reached = findLimit();
    return reached !== undefined && this.#ledger.hasOriginals() ? reached : undefined;
  }

  /** One publish may always wait, however large it is. */
  #isOverfull(): boolean {
    const { publishesMax, bytesMax } = ROOM_WAIT_LIMITS;
    const { length } = this.#line;
    return length > publishesMax || (length > 1 && this.#bytes > this.#memory.bufferBytes(bytesMax));
  }

  #runWhatMayGo(): void {
    // A publish that fails can close its channel or connection, which calls `end`.
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#timer?.cancel();
    this.#timer = undefined;
    for (
      let first = this.#line[0];
      first !== undefined && !this.#goesOnWaiting(first);
      first = this.#line[0]
    ) {
      this.#line.shift();
      this.#bytes -= first.bytes;
      this.#memory.release('unsettled', first.bytes + HELD_MESSAGE_BYTES);
      this.#since = undefined;
      first.run();
    }
    this.#isRunning = false;
    this.#isEnding = false;
    if (this.#line.length > 0)
      this.#timer = this.#clock.after(ROOM_WAIT_LIMITS.checkMs, () => this.#runWhatMayGo());
  }

  #goesOnWaiting({ findLimit }: WaitingPublish): boolean {
    const reached = this.#isEnding ? undefined : this.#reachedLimitOf(findLimit);
    if (reached === undefined) return false;
    const now = this.#clock.now();
    reached.report();
    const waitedMs = now - (this.#since ??= now);
    const isInTheWay =
      waitedMs >= ROOM_WAIT_LIMITS.inTheWayMs &&
      this.#ledger.queuesOfWaitingRemovals().some((queue) => reached.isEasedBy(queue));
    if (waitedMs >= this.#limitMs) this.#limitMs = Math.min(2 * this.#limitMs, ROOM_WAIT_LIMITS.longestMs);
    else if (!isInTheWay && !this.#isOverfull()) return true;
    this.#lasting = reached;
    return false;
  }
}
