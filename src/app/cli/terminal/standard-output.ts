import { fstatSync, writeSync, type Stats } from 'node:fs';
import { syncInheritedFile } from '../../../base/files/durable.ts';

const STDOUT = 1;

/** Standard output that remembers its first failure. What is written after a failure is discarded. */
export class StandardOutput {
  /** Another program reads the output, and may stop at any time. */
  readonly isPipe: boolean;
  readonly #isFile: boolean;
  #failure: NodeJS.ErrnoException | undefined;
  #hasUnsyncedWrites = false;
  #pendingWrites = 0;
  readonly #flushes: (() => void)[] = [];

  constructor() {
    const stats = statsOfOutput();
    this.isPipe = stats === undefined || stats.isFIFO() || stats.isSocket();
    this.#isFile = stats?.isFile() === true;
    process.stdout.on('error', (error: Error) => this.#fail(error));
  }

  write(text: string): void {
    if (this.#failure !== undefined) return;
    if (this.#isFile) {
      this.#hasUnsyncedWrites = true;
      this.#writeToFile(Buffer.from(text));
      return;
    }
    this.#pendingWrites++;
    process.stdout.write(text, (error) => {
      if (error) this.#fail(error);
      if (--this.#pendingWrites === 0) this.#endFlushes();
    });
  }

  /** Waits until the operating system has taken everything so far. Returns the error if it has not. */
  async flush(): Promise<NodeJS.ErrnoException | undefined> {
    if (this.#pendingWrites > 0 && this.#failure === undefined)
      await new Promise<void>((resolve) => this.#flushes.push(resolve));
    return this.#failure;
  }

  /** If the output is a file, makes what was written to it survive a power cut. */
  async sync(): Promise<void> {
    if (!this.#hasUnsyncedWrites) return;
    this.#hasUnsyncedWrites = false;
    await syncInheritedFile(STDOUT);
  }

  /** Fails the writes that a reader is blocking, with the code `EINTR`. */
  abandon(): void {
    if (this.#pendingWrites > 0) this.#fail(Object.assign(new Error('interrupted'), { code: 'EINTR' }));
  }

  /** `process.stdout` reports success for a write of which only a part fitted on the disk. */
  #writeToFile(bytes: Buffer): void {
    try {
      for (let at = 0; at < bytes.length;) at += writeSync(STDOUT, bytes, at);
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#endFlushes();
  }

  #endFlushes(): void {
    for (const resolve of this.#flushes.splice(0)) resolve();
  }
}

/** Undefined if the system cannot describe the output, as with some pipes on Windows. It is then treated as a pipe, which is the careful choice. */
function statsOfOutput(): Stats | undefined {
  try {
    return fstatSync(STDOUT);
  } catch {
    return undefined;
  }
}
