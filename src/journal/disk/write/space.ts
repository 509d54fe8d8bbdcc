import type { Clock, Timer } from '../../../base/clock.ts';
import type { Log } from '../../../base/log.ts';
import { MOVE_FLOOR_SHARE } from '../../../core/ports/journal.ts';
import type { FileLayer } from '../files/file-layer.ts';

/** How often the free space is checked. */
const POLL_MS = 1000;

export interface SpaceWatchOptions {
  readonly files: FileLayer;
  readonly directory: string;
  /** Space is low below this many free bytes. */
  readonly minFreeBytes: number;
  readonly clock: Clock;
  readonly log: Log;
  /** The bytes appended so far, and how many of them are not written yet. */
  readonly appended: () => { readonly bytes: number; readonly pendingBytes: number } | undefined;
  /** Called when space becomes low or recovers. */
  readonly onChange: (low: boolean) => void;
  /** Called after each check that finds space low. */
  readonly onLow: () => void;
  /** Called after each periodic check. */
  readonly onPolled: () => void;
}

/** Watches the free space of the store's file system. */
export class SpaceWatch {
  readonly #options: SpaceWatchOptions;
  #timer: Timer | undefined;
  #running: Promise<void> | undefined;
  #stopped = false;
  /** The bytes that had been written when `freeBytes` was measured. */
  #writtenBytes = 0;
  freeBytes = 0;
  low = false;

  constructor(options: SpaceWatchOptions) {
    this.#options = options;
  }

  async start(): Promise<void> {
    await this.check();
    this.#arm();
  }

  /** Called when a write found the disk full. Space counts as low until a check finds enough. */
  full(): void {
    this.#set(true);
  }

  /** See `Journal.moveRoomBytes`. */
  get moveRoomBytes(): number {
    return this.#estimatedFreeBytes - this.#options.minFreeBytes * MOVE_FLOOR_SHARE;
  }

  get #estimatedFreeBytes(): number {
    return this.freeBytes - ((this.#options.appended()?.bytes ?? 0) - this.#writtenBytes);
  }

  /** Within one poll interval, fast senders could take all the room that moves need to end the alarm. */
  checkIfNearlyLow(): void {
    if (!this.low && this.#estimatedFreeBytes < this.#options.minFreeBytes) void this.check();
  }

  /** Checks the free space now. */
  check(): Promise<void> {
    this.#running ??= this.#ask().finally(() => (this.#running = undefined));
    return this.#running;
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    await this.#running;
  }

  async #ask(): Promise<void> {
    try {
      const { bytes = 0, pendingBytes = 0 } = this.#options.appended() ?? {};
      const { freeBytes } = await this.#options.files.space(this.#options.directory);
      this.freeBytes = freeBytes;
      this.#writtenBytes = bytes - pendingBytes;
      this.#set(freeBytes < this.#options.minFreeBytes);
      if (this.low && !this.#stopped) this.#options.onLow();
    } catch (error) {
      this.#options.log.warn("Failed to check the store's free disk space", { error: String(error) });
    }
  }

  #set(low: boolean): void {
    if (this.low === low || this.#stopped) return;
    this.low = low;
    const fields = { freeBytes: this.freeBytes, minFreeBytes: this.#options.minFreeBytes };
    if (low)
      this.#options.log.warn(
        'The store is low on disk space; sends are refused until free space reaches STORE_MIN_FREE_BYTES',
        fields,
      );
    else this.#options.log.info('The store has enough disk space again', fields);
    this.#options.onChange(low);
  }

  #arm(): void {
    if (this.#stopped) return;
    this.#timer = this.#options.clock.after(POLL_MS, () => {
      void this.check().then(() => {
        this.#arm();
        if (!this.#stopped) this.#options.onPolled();
      });
    });
  }
}
