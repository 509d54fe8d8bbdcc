import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import type { FileLayer, StoreFile } from '../files/file-layer.ts';
import { STEP_BYTES, writeAt } from '../files/files.ts';
import { RECOVERY_RESERVE_FILE } from '../layout.ts';
import { isFull } from './reserve.ts';

/** The most disk space that is held back for recovering from a full disk. */
export const RECOVERY_RESERVE_BYTES_MAX = 32 << 20;

/**
 * A file that holds back disk space. A segment can be deleted only after the acknowledgements of its messages, and often a
 * checkpoint, are on the disk. When something else has filled the disk, this file is emptied to make room for them.
 */
export class RecoveryReserve {
  readonly #files: FileLayer;
  readonly #directory: string;
  /** Undefined until the file of an earlier run has been checked. */
  #bytes: number | undefined;
  #changing: Promise<void> = Promise.resolve();
  #pending = 0;

  constructor(files: FileLayer, directory: string) {
    this.#files = files;
    this.#directory = directory;
  }

  /** Grows the file towards `bytes`, by `roomBytes` at most. Does nothing while another change is under way. */
  grow(bytes: number, roomBytes: number): Promise<void> {
    if (this.#pending > 0 || roomBytes <= 0 || bytes <= (this.#bytes ?? 0)) return Promise.resolve();
    return this.#change(async (file, size) => {
      const end = Math.min(bytes, size + roomBytes);
      // Random, because some file systems compress.
      const filling = randomBytes(Math.max(0, Math.min(STEP_BYTES, end - size)));
      for (let at = size; at < end; at += STEP_BYTES) await writeAt(file, filling.subarray(0, end - at), at);
    });
  }

  /** Truncates the file to at most `bytes`. */
  async shrink(bytes: number): Promise<void> {
    await this.#changing;
    if (
      this.#bytes === undefined &&
      !(await this.#files.list(this.#directory)).includes(RECOVERY_RESERVE_FILE)
    )
      this.#bytes ??= 0;
    if (this.#bytes !== undefined && this.#bytes <= bytes) return;
    await this.#change(async (file, size) => {
      if (size > bytes) await file.truncate(bytes);
    });
  }

  /** Resolves when no change is under way. */
  idle(): Promise<void> {
    return this.#changing;
  }

  #change(act: (file: StoreFile, size: number) => Promise<void>): Promise<void> {
    this.#pending++;
    const change = this.#changing
      .then(async () => {
        const file = await this.#files.open(join(this.#directory, RECOVERY_RESERVE_FILE), 'create');
        try {
          this.#bytes = undefined;
          await act(file, await file.size());
          this.#bytes = await file.size();
        } finally {
          await file.close();
        }
      })
      .catch((error: unknown) => {
        if (!isFull(error)) throw error;
      })
      .finally(() => this.#pending--);
    this.#changing = change.catch(() => undefined);
    return change;
  }
}
