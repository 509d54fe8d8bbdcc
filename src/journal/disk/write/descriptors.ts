import type { Log } from '../../../base/log.ts';
import type { FileLayer } from '../files/file-layer.ts';

/** Whether the process, or the system, has as many open files and sockets as it may. */
export function lacksDescriptor(error: unknown): boolean {
  const code = (error as NodeJS.ErrnoException | undefined)?.code;
  return code === 'EMFILE' || code === 'ENFILE';
}

/** Remembers that the store could not open a file, until it can again. */
export class DescriptorWatch {
  isExhausted = false;
  readonly #files: Pick<FileLayer, 'list'>;
  readonly #directory: string;
  readonly #log: Log;

  constructor(files: Pick<FileLayer, 'list'>, directory: string, log: Log) {
    this.#files = files;
    this.#directory = directory;
    this.#log = log;
  }

  exhausted(): void {
    if (this.isExhausted) return;
    this.isExhausted = true;
    this.#log.warn(
      'The store cannot open a file, because no file descriptor is free; sends are refused until one is. Close connections, or raise the limit (ulimit -n)',
    );
  }

  /** Listing a directory needs a descriptor too. Never rejects. */
  async check(): Promise<void> {
    if (!this.isExhausted) return;
    if (await this.#files.list(this.#directory).then(() => false, lacksDescriptor)) return;
    this.isExhausted = false;
    this.#log.info('The store can open files again');
  }
}
