import type { Clock, Timer } from '../../../base/clock.ts';
import { AMQP_LIMITS } from '../config.ts';

/** What `Heartbeat` needs of a connection. */
export interface HeartbeatLine {
  /** Octets so far, in each direction. */
  readonly bytesRead: number;
  readonly bytesWritten: number;
  /** True while the broker is not reading, so that silence does not mean that the peer is dead. */
  readonly paused: boolean;
  /** Writes a heartbeat frame. `bytesWritten` includes it when this returns. */
  sendHeartbeat(): void;
  onDeadPeer(): void;
}

/**
 * Checks per interval. With only two, nearly a whole interval could pass without a frame, and some
 * clients wait no longer.
 */
const TICKS_PER_INTERVAL = 4;
const IDLE_TICKS = TICKS_PER_INTERVAL / 2;
const SILENT_TICKS_MAX = TICKS_PER_INTERVAL * 2;

/**
 * Sends a heartbeat when nothing was written for half an interval, and reports the peer as dead
 * when nothing was read for two intervals. It uses one timer per connection and compares the
 * socket's byte counters, so traffic causes no extra work.
 */
export class Heartbeat {
  readonly #clock: Clock;
  readonly #line: HeartbeatLine;
  readonly #tickMs: number;
  #timer: Timer | undefined;
  #read = 0;
  #written = 0;
  #silentTicks = 0;
  #idleTicks = 0;

  /** `intervalSeconds` as the client set it in tune-ok; 0 = none. */
  constructor(clock: Clock, line: HeartbeatLine, intervalSeconds: number) {
    this.#clock = clock;
    this.#line = line;
    this.#tickMs = Math.max((intervalSeconds * 1000) / TICKS_PER_INTERVAL, AMQP_LIMITS.heartbeatTickMsMin);
    if (intervalSeconds > 0) this.#arm();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #arm(): void {
    this.#read = this.#line.bytesRead;
    this.#written = this.#line.bytesWritten;
    this.#timer = this.#clock.after(this.#tickMs, () => this.#tick());
  }

  #tick(): void {
    const line = this.#line;
    if (line.bytesRead !== this.#read || line.paused) this.#silentTicks = 0;
    else this.#silentTicks++;
    if (this.#silentTicks >= SILENT_TICKS_MAX) {
      line.onDeadPeer();
      return;
    }
    if (line.bytesWritten === this.#written) this.#idleTicks++;
    else this.#idleTicks = 0;
    if (this.#idleTicks >= IDLE_TICKS) {
      this.#idleTicks = 0;
      line.sendHeartbeat();
    }
    this.#arm();
  }
}
